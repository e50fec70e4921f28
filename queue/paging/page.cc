#include "queue/paging/page.h"

#include <algorithm>
#include <bit>
#include <iterator>

#include "queue/selection/retry_waits.h"

namespace leveret::queue {

void PageLocation::add_shared(std::uint32_t in_segment, std::uint64_t record_bytes) {
  auto records = std::ranges::find(shared, in_segment, &SharedRecords::segment);
  if (records == shared.end()) records = shared.insert(records, SharedRecords{in_segment, 0});
  records->bytes += record_bytes;
}

std::uint64_t PageLocation::total_bytes() const {
  std::uint64_t total = 0;
  for_each_part([&total](std::uint32_t, std::uint64_t part) { total += part; });
  return total;
}

SeqSet::SeqSet(std::uint64_t first, std::uint64_t last)
    : first_(first), last_(last), words_((last - first) / 64 + 1) {}

SeqSet SeqSet::from_list(std::uint64_t first, std::uint64_t last,
                         std::vector<std::uint32_t> distances) {
  SeqSet set(first, last, {});
  set.list_ = std::move(distances);
  return set;
}

std::vector<std::uint64_t> SeqSet::words() const {
  if (!words_.empty()) return words_;
  SeqSet bits(first_, last_);
  for (const std::uint32_t distance : list_) bits.insert(first_ + distance);
  return std::move(bits.words_);
}

void SeqSet::shrink() {
  constexpr std::size_t kWordsMin = 32;
  if (words_.size() < kWordsMin || last_ - first_ >= kPageSeqsMax || size() > words_.size()) return;
  std::vector<std::uint32_t> distances;
  distances.reserve(size());
  for (auto seq = first_from(first_); seq; seq = first_from(*seq + 1))
    distances.push_back(static_cast<std::uint32_t>(*seq - first_));
  *this = from_list(first_, last_, std::move(distances));
}

bool SeqSet::contains(std::uint64_t seq) const {
  if (seq < first_ || seq > last_) return false;
  const std::uint64_t bit = seq - first_;
  if (words_.empty()) return std::ranges::binary_search(list_, bit);
  return (words_[bit / 64] >> (bit % 64) & 1) != 0;
}

std::optional<std::uint64_t> SeqSet::first_from(std::uint64_t seq) const {
  const auto listed = std::ranges::lower_bound(list_, std::max(seq, first_) - first_);
  if (listed != list_.end()) return first_ + *listed;
  for (std::uint64_t bit = std::max(seq, first_) - first_; bit / 64 < words_.size();
       bit += 64 - bit % 64) {
    const std::uint64_t rest = words_[bit / 64] >> (bit % 64);
    if (rest != 0) return first_ + bit + static_cast<std::uint64_t>(std::countr_zero(rest));
  }
  return std::nullopt;
}

std::uint64_t SeqSet::size() const {
  std::uint64_t size = list_.size();
  for (std::uint64_t word : words_) size += static_cast<std::uint64_t>(std::popcount(word));
  return size;
}

void SeqSet::insert(std::uint64_t seq) {
  const std::uint64_t bit = seq - first_;
  if (!words_.empty()) {
    words_[bit / 64] |= std::uint64_t{1} << (bit % 64);
  } else if (!contains(seq)) {
    list_.insert(std::ranges::lower_bound(list_, bit), static_cast<std::uint32_t>(bit));
  }
}

bool SeqSet::erase(std::uint64_t seq) {
  if (!contains(seq)) return false;
  const std::uint64_t bit = seq - first_;
  if (words_.empty()) {
    list_.erase(std::ranges::lower_bound(list_, bit));
  } else {
    words_[bit / 64] &= ~(std::uint64_t{1} << (bit % 64));
  }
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
  set.shrink();
  return set;
}

SeqSet SeqSet::common(const SeqSet& other) const {
  SeqSet both = *this;
  if (first_ == other.first_ && words_.size() == other.words_.size()) {
    for (std::size_t i = 0; i < words_.size(); ++i) both.words_[i] &= other.words_[i];
    both.list_.clear();
    std::ranges::set_intersection(list_, other.list_, std::back_inserter(both.list_));
    return both;
  }
  for_each_run([&](std::uint64_t begin, std::uint64_t length) {
    for (std::uint64_t seq = begin; seq < begin + length; ++seq) {
      if (!other.contains(seq)) both.erase(seq);
    }
  });
  return both;
}

PageReturn& Page::note_return(const Entry& entry) {
  PageReturn& noted = returns[entry.seq.value];
  noted.delivery_count = entry.delivery_count;
  const std::optional<MonotonicMs> due = read_retry_time(entry);
  noted.retry_after_ms = due ? *due - entry.published_at : -1;
  return noted;
}

void Page::apply_return(Entry& entry) const {
  if (returns.empty()) return;
  const auto at = returns.find(entry.seq.value);
  if (at == returns.end()) return;
  const PageReturn& noted = at->second;
  entry.redelivered = true;
  entry.delivery_count = std::max(entry.delivery_count, noted.delivery_count);
  entry.message = without_retry_time(entry.message);
  if (noted.retry_after_ms >= 0) write_retry_time(entry, entry.published_at + noted.retry_after_ms);
}

void Page::measure(const std::vector<Entry>& entries) {
  count = entries.size();
  body_bytes = transient_bytes = header_bytes = 0;
  for (const Entry& entry : entries) {
    body_bytes += entry.message->body_size();
    header_bytes += header_bytes_of(*entry.message);
    if (!entry.appended) transient_bytes += entry.message->body_size();
  }
  unmeasured = false;
}

}  // namespace leveret::queue
