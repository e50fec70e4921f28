#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace leveret::server {

// The pending answers of a protocol that answers in the order of the requests, although queues and
// the disk report their outcomes in any order. Used by one thread at a time.
template <typename Answer>
class OutcomeQueue {
 public:
  struct Entry : Answer {
    std::uint32_t waits = 0;  // outcomes that are still to come
  };

  // Returns the entry's number, from 1.
  std::uint64_t add(Answer answer, std::uint32_t outcomes = 1) {
    entries_.push_back({std::move(answer), outcomes});
    return first_ + entries_.size() - 1;
  }
  // These two require an entry that has not been popped.
  void expect(std::uint64_t number, std::uint32_t outcomes) {
    entries_[number - first_].waits += outcomes;
  }
  // One outcome has come, which the caller records in the result.
  Answer& settle(std::uint64_t number) {
    Entry& entry = entries_[number - first_];
    --entry.waits;
    return entry;
  }

  // The next answer to send, valid until add() or pop(). Null: there is none, or it still waits.
  const Answer* ready() const {
    return size() > 0 && entries_[head_].waits == 0 ? &entries_[head_] : nullptr;
  }
  std::uint64_t front_number() const { return first_ + head_; }
  void pop() {
    if (++head_ * 2 < entries_.size()) return;
    entries_.erase(entries_.begin(), entries_.begin() + static_cast<std::ptrdiff_t>(head_));
    first_ += std::exchange(head_, 0);
  }
  std::size_t size() const { return entries_.size() - head_; }
  std::span<const Entry> entries() const { return std::span(entries_).subspan(head_); }

 private:
  std::vector<Entry> entries_;
  std::size_t head_ = 0;     // the entries before it are popped
  std::uint64_t first_ = 1;  // the number of entries_[0]
};

}  // namespace leveret::server
