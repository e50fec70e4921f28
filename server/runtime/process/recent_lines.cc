#include "server/runtime/process/recent_lines.h"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace leveret::server {

std::deque<LogLine> RecentLines::lines() {
  const Lock lock(guard_);
  return lines_;
}

void RecentLines::sink_it_(const spdlog::details::log_msg& message) {
  constexpr std::size_t kLinesKept = 500;
  constexpr std::size_t kBytesKept = 1000;
  next_->log(message);
  const Lock lock(guard_);
  if (lines_.size() == kLinesKept) lines_.pop_back();
  lines_.push_front({message.time.time_since_epoch() / std::chrono::milliseconds(1),
                     fmt::to_string(spdlog::level::to_string_view(message.level)),
                     fmt::to_string(message.logger_name),
                     {message.payload.data(), std::min(message.payload.size(), kBytesKept)}});
}

}  // namespace leveret::server
