#pragma once

#include <cstddef>
#include <cstdint>

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/base/ids.h"

namespace leveret::protocol::mqtt {

// The unfinished QoS 1 and 2 deliveries to one client, by packet id.
//
// The lower half of the ids is derived from a message's place in its queue. Such an id is the same
// after a reconnect or a restart, although it is never stored. The upper half is given out in turn.
class InFlight {
 public:
  enum class Step : std::uint8_t {
    kReserved,  // by an earlier connection; the message is back in its queue
    kUnsent,
    kAwaitsPuback,
    kAwaitsPubrec,
    kReleasing,  // PUBREC has come, and PUBREL waits for the disk
    kAwaitsPubcomp,
  };
  struct Entry {
    Step step = Step::kUnsent;
    std::uint64_t tag = 0;  // of the delivery, once it is sent
    MessageSeq seq = {};
    MessageSeq marker = {};  // the entry's stored copy; 0: none
  };

  // The most entries that there can be.
  static constexpr std::size_t kMax = 32767;

  // Adds the entry under a free id. With `derive`, that is the id for entry.seq if possible.
  // REQUIRES: !is_exhausted().
  std::uint16_t add(const Entry& entry, bool derive) {
    auto id = static_cast<std::uint16_t>((entry.seq.value - 1) % kMax + 1);
    if (!derive || entries_.contains(id)) id = next_free_id();
    put(id, entry);
    return id;
  }
  // REQUIRES: the id is free.
  void put(std::uint16_t id, const Entry& entry) {
    entries_.emplace(id, entry);
    if (entry.step == Step::kReserved) ++reserved_;
  }
  // Null: the id is free. Valid until the next add() or put().
  const Entry* find(std::uint16_t id) const {
    const auto at = entries_.find(id);
    return at == entries_.end() ? nullptr : &at->second;
  }
  // These three require an id that is in use. No entry returns to kReserved.
  Entry& advance(std::uint16_t id, Step step) {
    Entry& entry = entries_.at(id);
    if (entry.step == Step::kReserved) --reserved_;
    entry.step = step;
    return entry;
  }
  void set_marker(std::uint16_t id, MessageSeq marker) { entries_.at(id).marker = marker; }
  void remove(std::uint16_t id) {
    advance(id, Step::kUnsent);
    entries_.erase(id);
  }

  // The entries that count against the client's Receive Maximum.
  std::size_t active() const { return entries_.size() - reserved_; }
  bool is_exhausted() const { return entries_.size() >= kMax; }
  const auto& entries() const { return entries_; }

 private:
  std::uint16_t next_free_id() {
    do {
      last_id_ = static_cast<std::uint16_t>(last_id_ == UINT16_MAX ? kMax + 1 : last_id_ + 1U);
    } while (entries_.contains(last_id_));
    return last_id_;
  }

  boost::unordered_flat_map<std::uint16_t, Entry> entries_;
  std::uint32_t reserved_ = 0;
  std::uint16_t last_id_ = kMax;
};

}  // namespace leveret::protocol::mqtt
