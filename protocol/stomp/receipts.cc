#include "protocol/stomp/receipts.h"

#include <utility>

namespace leveret::protocol::stomp {

std::uint64_t Receipts::add(Entry entry) {
  entries_.push_back(std::move(entry));
  return first_ + entries_.size() - 1;
}

void Receipts::expect_more(std::uint64_t number, std::uint32_t outcomes) {
  entries_[number - first_].outcomes += outcomes;
}

void Receipts::settle(std::uint64_t number, bool accepted) {
  if (number < first_ || number - first_ >= entries_.size()) return;
  Entry& entry = entries_[number - first_];
  if (entry.outcomes == 0) return;
  --entry.outcomes;
  entry.refused |= !accepted;
}

std::optional<Receipts::Entry> Receipts::take_ready() {
  if (entries_.empty() || entries_.front().outcomes > 0) return std::nullopt;
  Entry entry = std::move(entries_.front());
  entries_.pop_front();
  ++first_;
  return entry;
}

std::uint64_t Receipts::unconfirmed_messages() const {
  std::uint64_t sum = 0;
  for (const Entry& entry : entries_) sum += entry.messages;
  return sum;
}

}  // namespace leveret::protocol::stomp
