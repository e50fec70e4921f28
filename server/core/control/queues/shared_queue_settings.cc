#include "server/core/control/queues/shared_queue_settings.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

namespace leveret::server {

SharedQueueSettings& SharedQueueSettings::operator=(config::QueueSettings settings) {
  // Only recent values are searched, so the cost stays constant even if all queues differ.
  thread_local std::array<std::shared_ptr<const config::QueueSettings>, 16> recent;
  thread_local std::size_t added = 0;
  const auto found =
      std::ranges::find_if(recent, [&](const auto& one) { return one && *one == settings; });
  if (found != recent.end()) {
    value_ = *found;
  } else {
    value_ = std::make_shared<const config::QueueSettings>(std::move(settings));
    recent[added++ % recent.size()] = value_;
  }
  return *this;
}

}  // namespace leveret::server
