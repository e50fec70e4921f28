#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/endpoints.h"
#include "server/api/logins.h"

namespace leveret::server {

// The way of every request to the management API: origin, login, endpoint, audit log. Any thread
// that may block.
class Api {
 public:
  Api(Management management, std::vector<std::string> allowed_origins)
      : management_(std::move(management)),
        allowed_origins_(std::move(allowed_origins)),
        logins_(management_.node) {}

  HttpResponse answer(const HttpRequest& request);
  // For who has shown the key of a local socket, which stands for a login.
  HttpResponse answer_locally(const HttpRequest& request);

 private:
  // `user`: empty if the request has to say who it is.
  HttpResponse dispatch(const HttpRequest& request, const std::optional<Identity>& user);
  HttpResponse log_in_or_out(const HttpRequest& request);

  Management management_;
  const std::vector<std::string> allowed_origins_;
  HttpLogins logins_;
};

// Empty: the request has the key.
std::optional<HttpResponse> refuse_without_key(const HttpRequest& request, const std::string& key);

}  // namespace leveret::server
