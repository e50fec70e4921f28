#include "queue/page.h"

#include <algorithm>
#include <bit>

namespace leveret::queue {

SeqSet::SeqSet(std::uint64_t first, std::uint64_t last)
    : first_(first), last_(last), words_((last - first) / 64 + 1) {}

bool SeqSet::contains(std::uint64_t seq) const {
  if (words_.empty() || seq < first_ || seq > last_) return false;
  const std::uint64_t bit = seq - first_;
  return (words_[bit / 64] >> (bit % 64) & 1) != 0;
}

std::optional<std::uint64_t> SeqSet::first_from(std::uint64_t seq) const {
  for (std::uint64_t bit = std::max(seq, first_) - first_; bit / 64 < words_.size();
       bit += 64 - bit % 64) {
    const std::uint64_t rest = words_[bit / 64] >> (bit % 64);
    if (rest != 0) return first_ + bit + static_cast<std::uint64_t>(std::countr_zero(rest));
  }
  return std::nullopt;
}

std::uint64_t SeqSet::size() const {
  std::uint64_t size = 0;
  for (std::uint64_t word : words_) size += static_cast<std::uint64_t>(std::popcount(word));
  return size;
}

void SeqSet::insert(std::uint64_t seq) {
  const std::uint64_t bit = seq - first_;
  words_[bit / 64] |= std::uint64_t{1} << (bit % 64);
}

bool SeqSet::erase(std::uint64_t seq) {
  if (!contains(seq)) return false;
  const std::uint64_t bit = seq - first_;
  words_[bit / 64] &= ~(std::uint64_t{1} << (bit % 64));
  return true;
}

SeqSet SeqSet::trimmed() const {
  std::uint64_t first = last_;
  std::uint64_t last = first_;
  for_each_run([&](std::uint64_t begin, std::uint64_t length) {
    first = std::min(first, begin);
    last = begin + length - 1;
  });
  if (first > last) return {};
  if (first == first_ && last == last_) return *this;
  SeqSet set(first, last);
  for_each_run([&](std::uint64_t begin, std::uint64_t length) {
    for (std::uint64_t seq = begin; seq < begin + length; ++seq) set.insert(seq);
  });
  return set;
}

SeqSet SeqSet::common(const SeqSet& other) const {
  SeqSet both = *this;
  if (first_ == other.first_ && words_.size() == other.words_.size()) {
    for (std::size_t i = 0; i < words_.size(); ++i) both.words_[i] &= other.words_[i];
    return both;
  }
  for_each_run([&](std::uint64_t begin, std::uint64_t length) {
    for (std::uint64_t seq = begin; seq < begin + length; ++seq) {
      if (!other.contains(seq)) both.erase(seq);
    }
  });
  return both;
}

void Page::measure(const std::vector<Entry>& entries) {
  count = entries.size();
  body_bytes = transient_bytes = 0;
  for (const Entry& entry : entries) {
    body_bytes += entry.message->body_size();
    if (!entry.appended) transient_bytes += entry.message->body_size();
  }
  unmeasured = false;
}

}  // namespace leveret::queue
