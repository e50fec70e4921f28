#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "protocol/mqtt/packets.h"

namespace leveret::protocol::mqtt {

// The PUBACK, PUBREC and PUBCOMP packets that a server owes one client. MQTT demands them in the
// order of the requests, although queues and the disk report their outcomes in any order.
class AckQueue {
 public:
  struct Entry {
    PacketType type = PacketType::kPuback;
    Ack ack;
    std::uint32_t waits = 0;  // outcomes that are still to come
  };

  // Returns the entry's number, from 1. The entry waits for one outcome.
  std::uint64_t add(PacketType type, std::uint16_t id) {
    entries_.push_back({type, {id}, 1});
    return first_ + entries_.size() - 1;
  }
  // These two require an entry that has not been popped.
  void expect(std::uint64_t number, std::uint32_t outcomes) {
    entries_[number - first_].waits += outcomes;
  }
  // The first failure is reported. Without one, any other reason replaces plain success.
  void settle(std::uint64_t number, Reason reason) {
    Entry& entry = entries_[number - first_];
    --entry.waits;
    if (!is_failure(entry.ack.reason) && reason != Reason::kSuccess) entry.ack.reason = reason;
  }

  // The next entry to send, valid until add() or pop(). Null: there is none, or it still waits.
  const Entry* ready() const {
    return head_ < entries_.size() && entries_[head_].waits == 0 ? &entries_[head_] : nullptr;
  }
  std::uint64_t front_number() const { return first_ + head_; }
  void pop() {
    if (++head_ * 2 < entries_.size()) return;
    entries_.erase(entries_.begin(), entries_.begin() + static_cast<std::ptrdiff_t>(head_));
    first_ += head_;
    head_ = 0;
  }
  std::size_t size() const { return entries_.size() - head_; }

 private:
  std::vector<Entry> entries_;
  std::size_t head_ = 0;     // the entries before it are popped
  std::uint64_t first_ = 1;  // the number of entries_[0]
};

}  // namespace leveret::protocol::mqtt
