#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/management/api/clients/login_page.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/lanes.h"

namespace leveret::server {

// Takes each request to the management API through the origin check, the login, the endpoint and
// the audit log.
class Api {
 public:
  Api(Management management, std::vector<std::string> allowed_origins)
      : management_(std::move(management)),
        allowed_origins_(std::move(allowed_origins)),
        logins_(management_.node) {}

  // Decides how a request on the management port is handled. See HttpService.
  HttpPlan plan(const HttpRequest& request);
  // Waits for the requests of plan() that have begun, and begins no further ones.
  void stop() { lanes_.stop(); }
  // Answers a request on the local socket with all permissions. The caller must have checked the
  // socket's key, which replaces the login. Any thread that may block.
  HttpResponse answer_locally(const HttpRequest& request);

 private:
  HttpCheck login_check(const HttpRequest& request, const Match& match);
  HttpTask task_of(const Match& match, const HttpLogins::Result& login, std::string owner);
  HttpResponse answer(const HttpRequest& request, const Match& match, Identity user);
  bool is_origin_allowed(const HttpRequest& request) const;
  HttpResponse with_api_headers(const HttpRequest& request, HttpResponse response) const;

  Management management_;
  const std::vector<std::string> allowed_origins_;
  HttpLogins logins_;
  LoginPage login_page_{management_, logins_};
  ApiLanes lanes_;
};

// Returns a 401 response unless the request carries `key` as its bearer token.
std::optional<HttpResponse> refuse_without_key(const HttpRequest& request, const std::string& key);

}  // namespace leveret::server
