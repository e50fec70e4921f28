#pragma once

#include "server/management/api/call.h"
#include "server/management/api/clients/logins.h"

namespace leveret::server {

// Opens and closes the sessions of the management UI. Any thread that may block.
class LoginPage {
 public:
  LoginPage(Management& management, HttpLogins& logins)
      : management_(management), logins_(logins) {}

  // Answers all methods of /api/login.
  HttpResponse answer(const HttpRequest& request);
  // Takes the token that a portal has made the browser post. REQUIRES: is_portal_login().
  HttpResponse accept_portal(const HttpRequest& request);

 private:
  HttpResponse log_out(const HttpRequest& request, SignOn* sign_on);
  HttpResponse sign_on_with_code(const HttpRequest& request, SignOn& sign_on, const Query& form);
  HttpResponse log_in(const HttpRequest& request, const Claim& claim,
                      const SignOn::Grant& grant = {});

  Management& management_;
  HttpLogins& logins_;
};

bool is_portal_login(const HttpRequest& request);

HttpResponse login_failed(const HttpRequest& request);
// REQUIRES: the login has no user.
HttpResponse refuse_login(const HttpRequest& request, const HttpLogins::Result& login);
// Logs what was found and what was wanted, if the user has no tag that admits it to the API.
void log_missing_tag(const Call& call);

}  // namespace leveret::server
