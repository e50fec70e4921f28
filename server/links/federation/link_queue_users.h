#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "protocol/base/mutex.h"

namespace leveret::server {

// Which upstream queue each exchange link of this broker uses. Two upstreams with different URIs
// may lead to the same queue, and that is not a clash with another broker. Any thread.
class LinkQueueUsers {
 public:
  // `link` is a LinkWaker::id. `queue` includes the upstream's cluster name and vhost.
  void set(std::uint64_t link, const std::string& queue) {
    const Lock lock(mutex_);
    queues_[link] = queue;
  }
  void remove(std::uint64_t link) {
    const Lock lock(mutex_);
    queues_.erase(link);
  }
  // The number of other links with the same queue. It visits all links. REQUIRES: `link` is set.
  std::size_t count_others(std::uint64_t link) const {
    const Lock lock(mutex_);
    const std::string& queue = queues_.at(link);
    const auto is_same = [&queue](const auto& entry) { return entry.second == queue; };
    return static_cast<std::size_t>(std::count_if(queues_.begin(), queues_.end(), is_same)) - 1;
  }

 private:
  mutable Mutex mutex_;
  std::map<std::uint64_t, std::string> queues_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server
