#pragma once

#include <algorithm>
#include <cstdint>

#include "queue/effects.h"
#include "queue/entry.h"

namespace leveret::queue {

// Up to which seq the store takes a queue's messages for delivered, so that they have the
// redelivered flag after a crash. A stored message goes to a client only when a mark covers it; see
// Effect::Kind::kMark.
class DeliveryMark {
 public:
  // A queue without a store needs no marks.
  explicit DeliveryMark(bool has_store) : has_store_(has_store) {}

  // `stored`: the mark as the store has it from an earlier process.
  void restore(std::uint64_t stored, std::uint64_t last_seq, Effects* effects);
  // `gate`: messages above this seq are appended behind the mark. They need not wait until it is
  // durable, since their own records mark them, too.
  void request(std::uint64_t up_to, std::uint64_t gate, Effects* effects);
  // Takes the mark back to what was really delivered.
  void withdraw(std::uint64_t last_seq, Effects* effects);
  // The kMark effect with this count is durable.
  void note_durable(std::uint32_t count);
  void note_delivered(std::uint64_t seq) { delivered_ = std::max(delivered_, seq); }

  // As last given to the store.
  std::uint64_t requested() const { return requested_; }
  bool allows(std::uint64_t seq) const {
    return !has_store_ || seq <= durable_ || (seq <= requested_ && seq > gate_);
  }
  // Only a mark that is not durable yet covers the message.
  bool is_pending(std::uint64_t seq) const { return seq <= requested_ && seq > durable_; }
  bool maybe_delivered(std::uint64_t seq) const { return seq <= delivered_; }
  bool maybe_delivered_before_start(std::uint64_t seq) const { return seq <= restored_; }

 private:
  std::uint64_t restored_ = 0;
  std::uint64_t delivered_ = 0;
  std::uint64_t requested_ = 0;
  std::uint64_t gate_ = 0;
  std::uint64_t durable_ = 0;
  std::uint32_t requests_ = 0;
  const bool has_store_;
};

}  // namespace leveret::queue
