#include "server/core/alarms/idle_memory.h"

#include <algorithm>
#include <utility>

namespace leveret::server {
namespace {

// A broker that uses more than this part of a core is at work.
constexpr int kBusyPart = 20;

}  // namespace

std::uint64_t IdleMemory::beside_messages(const Look& look) {
  return look.resident - std::min(look.resident, look.messages);
}

bool IdleMemory::should_go(const Look& look) {
  const std::uint64_t held = beside_messages(look);
  const std::optional<Look> last = std::exchange(last_, look);
  if (!last) {
    needed_ = held;
    quiet_since_ = look.at;
    return false;
  }
  needed_ = std::min(needed_, held);
  const bool busy = (look.cpu - last->cpu) * kBusyPart > look.at - last->at;
  if (busy || held < needed_ + kMuch) quiet_since_ = look.at;
  return look.at - quiet_since_ >= kQuiet;
}

void IdleMemory::released(const Look& look) {
  needed_ = beside_messages(look);
  quiet_since_ = look.at;
  last_ = look;
}

}  // namespace leveret::server
