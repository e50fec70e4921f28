#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

namespace leveret::protocol::stomp {

// The receipts of one connection that are not sent yet. A receipt also acknowledges all earlier
// frames, so they leave in order, whatever the order of their outcomes.
class Receipts {
 public:
  // With so many, the connection reads no further frame.
  static constexpr std::size_t kPendingMax = 1024;

  struct Entry {
    std::optional<std::string> id = {};  // the header `receipt`
    // Only a refusal is reported. That is also so without an id.
    bool silent = false;
    bool refused = false;
    std::uint32_t messages = 0;  // that it confirms
    std::uint32_t outcomes = 1;  // that are still to come
  };

  // Returns the number of the entry, which is never 0.
  std::uint64_t add(Entry entry);
  // REQUIRES: the entry still waits for an outcome.
  void expect_more(std::uint64_t number, std::uint32_t outcomes);
  // One outcome has come. An unknown number is ignored.
  void settle(std::uint64_t number, bool accepted);
  // Removes the oldest entry if it has all of its outcomes.
  std::optional<Entry> take_ready();

  std::size_t size() const { return entries_.size(); }
  std::uint64_t unconfirmed_messages() const;

 private:
  std::deque<Entry> entries_;  // entries_[i] has the number first_ + i
  std::uint64_t first_ = 1;
};

}  // namespace leveret::protocol::stomp
