#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/management/api/endpoints.h"
#include "server/management/api/lanes.h"
#include "server/management/api/logins.h"

namespace leveret::server {

// The way of every request to the management API: origin, login, endpoint, audit log.
class Api {
 public:
  Api(Management management, std::vector<std::string> allowed_origins)
      : management_(std::move(management)),
        allowed_origins_(std::move(allowed_origins)),
        logins_(management_.node) {}

  // For the management port; see HttpService.
  HttpPlan plan(const HttpRequest& request);
  // Waits for the requests of plan() that have begun, and begins no further ones.
  void stop() { lanes_.stop(); }
  // For who has shown the key of a local socket, which stands for a login. Any thread that may
  // block.
  HttpResponse answer_locally(const HttpRequest& request);

 private:
  HttpCheck login_check(const HttpRequest& request, const Match& match);
  HttpTask task_of(const Match& match, const HttpLogins::Verdict& login, std::string owner);
  HttpResponse answer(const HttpRequest& request, const Match& match, Identity user);
  bool is_invited(const HttpRequest& request) const;
  HttpResponse with_api_headers(const HttpRequest& request, HttpResponse response) const;
  HttpResponse log_in_or_out(const HttpRequest& request);

  Management management_;
  const std::vector<std::string> allowed_origins_;
  HttpLogins logins_;
  ApiLanes lanes_;
};

// Empty: the request has the key.
std::optional<HttpResponse> refuse_without_key(const HttpRequest& request, const std::string& key);

}  // namespace leveret::server
