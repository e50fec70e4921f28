#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/ids.h"

namespace leveret::server {

// The last few kinds of messages with reply_to that a connection has published. A planned stop
// keeps their queues open, because a worker may be waiting for the reply.
class RecentRequests {
 public:
  struct Request {
    std::string reply_to;
    QueueId queue;
  };

  void note(std::string_view reply_to, const QueueId& queue) {
    constexpr std::size_t kKeptMax = 8;
    if (std::ranges::any_of(
            all_, [&](const Request& it) { return it.queue == queue && it.reply_to == reply_to; }))
      return;
    if (all_.size() < kKeptMax) all_.emplace_back();
    std::rotate(all_.begin(), all_.end() - 1, all_.end());
    all_.front().reply_to = reply_to;
    all_.front().queue = queue;
  }
  const std::vector<Request>& all() const { return all_; }

 private:
  std::vector<Request> all_;  // newest first
};

}  // namespace leveret::server
