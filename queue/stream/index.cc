#include "queue/stream/index.h"

#include <cstring>

#include "queue/store/records/record.h"

namespace leveret::queue::stream {
namespace {

constexpr std::size_t kEntrySumAt = IndexEntry::kBytes - 8;
constexpr std::size_t kEntryFilterAt = kEntrySumAt - sizeof(FilterBits);

std::uint64_t entry_sum(const char* entry, std::uint64_t salt) {
  return store::payload_crc({entry, kEntrySumAt}) ^ salt;
}

}  // namespace

void IndexEntry::append_to(std::string& bytes, std::uint64_t salt) const {
  std::array<char, kBytes> entry{};
  char* at = entry.data();
  for (const std::uint64_t number : {from, to, messages, frontier.end, frontier.seq,
                                     static_cast<std::uint64_t>(frontier.time_ms)}) {
    store::put_u64(at, number);
    at += sizeof number;
  }
  std::memcpy(&entry[kEntryFilterAt], filter.bytes.data(), sizeof filter);
  store::put_u64(&entry[kEntrySumAt], entry_sum(entry.data(), salt));
  bytes.append(entry.data(), entry.size());
}

std::optional<IndexEntry> Index::at(std::uint64_t number) {
  const std::uint64_t within = number * IndexEntry::kBytes % block_.size();
  const std::uint64_t start = number * IndexEntry::kBytes - within;
  if (block_at_ != start) {
    block_at_ = start;
    const auto got = file_->read_at(start, block_);
    std::fill(block_.begin() + (got ? *got : 0), block_.end(), '\0');
  }
  const char* bytes = &block_[within];
  const auto field = [bytes](std::size_t i) { return store::get_u64(bytes + 8 * i); };
  if (store::get_u64(bytes + kEntrySumAt) != entry_sum(bytes, salt_) || field(0) >= field(1))
    return std::nullopt;
  IndexEntry entry{
      field(0), field(1), field(2), {field(3), field(4), static_cast<std::int64_t>(field(5))}};
  std::memcpy(entry.filter.bytes.data(), bytes + kEntryFilterAt, sizeof entry.filter);
  return entry;
}

std::pair<IndexEntry, std::uint64_t> Index::last_where(
    const std::function<bool(const IndexEntry&)>& passed) {
  std::pair<IndexEntry, std::uint64_t> best;
  // This binary search tries the last entry first, because startup asks for that one.
  for (std::uint64_t low = 0, high = entries_, middle = high - 1; low < high;
       middle = (low + high) / 2) {
    std::uint64_t number = middle;
    std::optional<IndexEntry> entry = at(number);
    while (!entry && number > low) entry = at(--number);
    if (entry && !passed(*entry)) {
      high = number;
      continue;
    }
    if (entry) best = {*entry, number + 1};
    low = middle + 1;
  }
  return best;
}

}  // namespace leveret::queue::stream
