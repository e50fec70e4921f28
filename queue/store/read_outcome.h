#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "queue/store/disk/disk.h"

// What pages and streams have in common when the disk does not return their data.
namespace leveret::queue::store {

// Only an operator's command chooses kSkip.
enum class IfUnreadable : std::uint8_t { kWait, kSkip };

struct ReadOutcome {
  DiskFailure error = std::nullopt;  // If it is set, the read must be repeated.
  // With an error: how many messages wait for the read. Without: how many were skipped.
  std::uint64_t messages = 0;
};
using OnReadOutcome = std::function<void(const ReadOutcome&)>;

// For Discard::because.
inline constexpr std::string_view kSkippedUnreadable =
    "their file could not be read, and an operator skipped them";

// The message with which a start ends instead of dropping what it cannot read.
inline std::string unreadable_at_start(const DiskError& error) {
  if (error.shut_out() || error.no_space()) return error.what;
  return error.what +
         "; check the disk and start again, or give up the unreadable data with `leveret --repair`";
}

}  // namespace leveret::queue::store
