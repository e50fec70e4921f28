#pragma once

#include <string>
#include <string_view>

// Only its stored name ties a waiting queue to its target; see
// queues/dead_letters/waiting_queues.h.
namespace leveret::server {

inline constexpr std::string_view kWaitingQueuePrefix = "amq.waiting-";
inline std::string waiting_queue_name(std::string_view target) {
  return std::string(kWaitingQueuePrefix) + std::string(target);
}
inline bool is_waiting_queue(std::string_view name) {
  return name.starts_with(kWaitingQueuePrefix);
}
// The name for a permission check. A waiting queue needs the same permissions as its target.
inline std::string_view name_for_permissions(std::string_view kind, std::string_view name) {
  return is_waiting_queue(name) && kind == "queue" ? name.substr(kWaitingQueuePrefix.size()) : name;
}

}  // namespace leveret::server
