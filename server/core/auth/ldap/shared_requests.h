#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "server/core/auth/ldap/user.h"
#include "server/core/auth/waiting.h"

namespace leveret::server {

// The result of a request to the directory.
struct LdapAnswer {
  std::shared_ptr<LdapUser> user = {};  // null: refused, or not answered
  std::string reason = {};
  bool is_unanswered = false;
  config::LdapFacts facts = {};  // that a request for facts has read
};

// Runs requests to the directory on their own workers, so that a caller can stop waiting. Callers
// with the same key share one request. Any thread that may block.
class SharedLdapRequests {
 public:
  struct Terms {
    std::string key;
    std::string user;  // who has a share of the waiting callers
    std::chrono::milliseconds patience;
  };

  SharedLdapRequests(const char* thread_name, std::size_t threads)
      : workers_(thread_name, threads) {}

  // The request continues when the patience ends. Throws LoginBusy if too many callers wait.
  LdapAnswer await(const Terms& terms, const Requester& requester, std::function<LdapAnswer()> job);

 private:
  struct Request {
    std::chrono::steady_clock::time_point posted_at = std::chrono::steady_clock::now();
    std::size_t waiters = 0;
    std::optional<LdapAnswer> answer;
  };

  void run(const std::string& key, Request& request, const std::function<LdapAnswer()>& job);

  WaitLimit waiters_{128, 48, "too many requests are waiting for the LDAP directory", true};
  Mutex mutex_;
  std::condition_variable answered_;
  std::map<std::string, std::shared_ptr<Request>> running_ LV_GUARDED_BY(mutex_);
  Workers workers_;  // last, because its jobs use the other members
};

}  // namespace leveret::server
