#pragma once

#include <algorithm>
#include <cstdint>

#include "queue/removal/departures.h"

namespace leveret::queue {

// Drops the messages that were ready when it was created. It can work in steps, so that the queue's
// owner can keep the messages. It never dead-letters.
//
// Lifetime: only reason() and count() may be called after the queue has gone.
class Purge {
 public:
  enum class State : std::uint8_t { kFinished, kUnfinished, kAwaitsPage };

  Purge(QueueParts& parts, Departures& departures, DiscardReason reason)
      : parts_(parts), departures_(departures), reason_(reason), last_(parts.last_seq) {}

  // Drops all ready messages at once, even newer ones, and returns their number.
  std::uint64_t drop_all(Effects* effects);
  // Drops about `bytes` of messages, in the order of delivery. A queue with groups drops the oldest
  // first.
  State drop_some(std::uint64_t bytes, Effects* effects);
  // Drops pages without reading them, but not the newest ones that hold `spared_bytes`.
  void drop_pages(std::uint64_t spared_bytes, Effects* effects);
  // Drops its messages in a page that cannot be read.
  void drop_unreadable(PageNumber page, Effects* effects);
  // Drops the unacked messages and the kept dead letters, ahead of the queue's deletion.
  // `with_held`: also those that HeldDeaths::flush() has left. Otherwise offloaded messages that
  // are to be kept become ready, for drop_some().
  void drop_unsettled(Effects* effects, bool with_held = false);
  // Adds the messages that have arrived since.
  void extend() { last_ = MessageSeq(parts_.last_seq); }

  DiscardReason reason() const { return reason_; }
  // The ready messages that were dropped in steps.
  std::uint64_t count() const { return count_ - std::min(count_, returned_); }

 private:
  void count_unread(std::uint64_t dropped);
  void drop_offloaded(Effects* effects, bool with_held);

  QueueParts& parts_;
  Departures& departures_;
  DiscardReason reason_;
  MessageSeq last_;
  std::uint64_t count_ = 0;
  std::uint64_t returned_ = 0;  // by drop_unsettled()
};

}  // namespace leveret::queue
