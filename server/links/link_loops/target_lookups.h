#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "protocol/base/url.h"
#include "server/links/link_loops/link_task.h"
#include "server/runtime/loop/workers.h"
#include "server/runtime/net/connector.h"

namespace leveret::server {

// Does the blocking part of connecting on workers: the DNS lookup, and reading the files for TLS.
// Links to one target share a lookup, so a name that hangs occupies one worker. Any thread.
class TargetLookups {
 public:
  struct Result {
    std::atomic<bool> done{false};  // the other fields are valid and fixed from then on
    ConnectTarget target;
    std::string error;  // empty: success
  };

  // Wakes `waker` when the result is done, unless it is so already.
  std::shared_ptr<const Result> find(const Url& uri, const LinkWaker& waker);
  void stop() { workers_.stop(); }

 private:
  struct Lookup {
    std::shared_ptr<Result> result;
    std::vector<LinkWaker> waiting;
  };

  Mutex mutex_;
  std::map<std::string, Lookup> running_ LV_GUARDED_BY(mutex_);
  Workers workers_{"link-lookup", 64};
};

}  // namespace leveret::server
