#pragma once

#include <cstddef>
#include <cstdint>

namespace leveret::server {

// The steps of a loop's turn, in their order. Parts say with Loop::at() what they do in each.
enum class Step : std::uint8_t {
  kBegin,    // the journal notes which file it writes to
  kRead,     // follows the handlers of the sockets that are ready
  kMail,     // the loop hands out its mail and runs the timers that are due
  kConfirm,  // the journal answers for what has become durable
  kPageOut,  // queues move to the disk what memory cannot hold
  kDeliver,  // queues feed their consumers
  kWrite,    // the turn's records are written, before anything that relies on them leaves
  kAnswer,   // sessions write to their clients
  kSend,     // the loop sends the mail that it has collected
  kEnd,      // the journal has the last records synced; sessions that have ended go

  // Twice a second, and soon after LargeScratch::note(). No message is being handled.
  kShrink,  // parts free the working memory that a large message or a burst has left

  // Once, after the last turn.
  kCloseQueues,
  kCloseJournal,
};
inline constexpr std::size_t kSteps = static_cast<std::size_t>(Step::kCloseJournal) + 1;

// What has come to a loop in the current turn.
struct Traffic {
  int sockets = 0;
  std::size_t bytes = 0;
  bool mail = false;
  bool awaits_sync = false;   // some socket has brought a publish that waits for the disk
  bool only_confirms = true;  // each socket has brought a publish that waits for the disk

  // The turn serves clients that send little.
  bool is_small() const { return bytes < std::size_t{64} * 1024; }
};

}  // namespace leveret::server
