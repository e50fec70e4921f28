#include "queue/store/queue_state.h"

#include <algorithm>
#include <array>
#include <utility>

#include "queue/store/records/record.h"

namespace leveret::queue::store {
namespace {

// In the word that has a page's level.
constexpr std::uint32_t kTopLevel = 1u << 31;
constexpr std::uint32_t kImplicitPriorities = 1u << 30;
constexpr std::uint32_t kHasSharedRecords = 1u << 29;
constexpr std::uint32_t kHasSeqList = 1u << 28;
constexpr std::uint32_t kHasReturns = 1U << 27;
// No queue gets that far; sums below it do not overflow.
constexpr std::uint64_t kSeqMax = std::uint64_t{1} << 62;

class Writer {
 public:
  explicit Writer(std::string* into) : into_(into) {}
  void u32(std::uint32_t value) {
    std::array<char, 4> bytes;
    put_u32(bytes.data(), value);
    into_->append(bytes.data(), bytes.size());
  }
  void u64(std::uint64_t value) {
    std::array<char, 8> bytes;
    put_u64(bytes.data(), value);
    into_->append(bytes.data(), bytes.size());
  }

 private:
  std::string* into_;
};

class Reader {
 public:
  explicit Reader(std::string_view bytes) : bytes_(bytes) {}
  bool empty() const { return bytes_.empty(); }
  bool failed() const { return failed_; }
  std::uint64_t left() const { return bytes_.size(); }
  std::uint32_t u32() { return take(4) ? get_u32(last_) : 0; }
  std::uint64_t u64() { return take(8) ? get_u64(last_) : 0; }

 private:
  bool take(std::size_t size) {
    if (bytes_.size() < size) {
      failed_ = true;
      return false;
    }
    last_ = bytes_.data();
    bytes_.remove_prefix(size);
    return true;
  }

  std::string_view bytes_;
  const char* last_ = nullptr;
  bool failed_ = false;
};

// Returns the format version that it has used.
std::uint32_t write_page(const Page& page, std::uint32_t format_limit, Writer* out) {
  const bool has_list = format_limit >= kCompactFormat && !page.alive.list().empty();
  const bool has_shared = !page.location.shared.empty();
  std::vector<std::uint64_t> returned;
  for (const auto& [seq, noted] : page.returns) {
    if (format_limit >= kSharedBodyFormat && noted.is_durable && page.alive.contains(seq))
      returned.push_back(seq);
  }
  out->u32(page.location.segment);
  out->u32(static_cast<std::uint32_t>(page.level) | (page.top_level ? kTopLevel : 0) |
           (page.implicit_priorities ? kImplicitPriorities : 0) |
           (has_shared ? kHasSharedRecords : 0) | (has_list ? kHasSeqList : 0) |
           (returned.empty() ? 0 : kHasReturns));
  out->u64(page.location.offset);
  out->u64(page.location.bytes);
  out->u64(page.body_bytes);
  out->u64(static_cast<std::uint64_t>(page.published_min));
  out->u64(static_cast<std::uint64_t>(page.own_expiry_min));
  out->u64(page.alive.first());
  out->u64(page.alive.last());
  if (has_list) {
    out->u32(static_cast<std::uint32_t>(page.alive.list().size()));
    for (std::uint32_t distance : page.alive.list()) out->u32(distance);
  } else {
    for (std::uint64_t word : page.alive.words()) out->u64(word);
  }
  if (has_shared) out->u32(static_cast<std::uint32_t>(page.location.shared.size()));
  for (const SharedRecords& records : page.location.shared) {
    out->u32(records.segment);
    out->u64(records.bytes);
  }
  if (returned.empty()) return has_list || has_shared ? kCompactFormat : kFirstFormat;
  std::ranges::sort(returned);
  out->u32(static_cast<std::uint32_t>(returned.size()));
  for (const std::uint64_t seq : returned) {
    const PageReturn& noted = page.returns.at(seq);
    out->u32(static_cast<std::uint32_t>(seq - page.alive.first()));
    out->u32(noted.delivery_count);
    out->u64(static_cast<std::uint64_t>(noted.retry_after_ms + 1));
  }
  return kSharedBodyFormat;
}

bool read_returns(Reader* in, Page* page) {
  // Thousands of years. Sums of such times do not overflow.
  constexpr std::uint64_t kRetryMax = std::uint64_t{1} << 48;
  for (std::uint32_t left = in->u32(); left > 0; --left) {
    const std::uint64_t seq = page->alive.first() + in->u32();
    const std::uint32_t count = in->u32();
    const std::uint64_t retry = in->u64();
    if (in->failed() || count > INT32_MAX || retry > kRetryMax) return false;
    page->returns[seq] = {static_cast<std::int64_t>(retry) - 1, count, /*is_durable=*/true};
  }
  return true;
}

bool read_seq_bits(Reader* in, std::uint64_t first, std::uint64_t last, SeqSet* seqs) {
  const std::uint64_t count = (last - first) / 64 + 1;
  if (in->left() / 8 < count) return false;
  std::vector<std::uint64_t> words(count);
  for (std::uint64_t& word : words) word = in->u64();
  // Bits beyond the last seq are nobody's.
  const std::uint64_t used = (last - first) % 64 + 1;
  if (used < 64) words.back() &= (std::uint64_t{1} << used) - 1;
  *seqs = SeqSet(first, last, std::move(words));
  seqs->shrink();
  return true;
}

bool read_seq_list(Reader* in, std::uint64_t first, std::uint64_t last, SeqSet* seqs) {
  const std::uint32_t count = in->u32();
  if (in->left() / 4 < count || last - first >= kPageSeqsMax) return false;
  std::vector<std::uint32_t> distances(count);
  std::uint32_t least = 0;
  for (std::uint32_t& distance : distances) {
    distance = in->u32();
    if (distance < least || distance > last - first) return false;
    least = distance + 1;
  }
  *seqs = SeqSet::from_list(first, last, std::move(distances));
  return true;
}

bool read_page(Reader* in, Page* page) {
  page->location.segment = in->u32();
  const std::uint32_t level = in->u32();
  page->level =
      level & ~(kTopLevel | kImplicitPriorities | kHasSharedRecords | kHasSeqList | kHasReturns);
  page->implicit_priorities = (level & kImplicitPriorities) != 0;
  page->top_level = (level & kTopLevel) != 0;
  page->location.offset = in->u64();
  page->location.bytes = in->u64();
  page->body_bytes = in->u64();
  page->unmeasured = page->body_bytes == 0;
  page->published_min = static_cast<MonotonicMs>(in->u64());
  page->own_expiry_min = static_cast<MonotonicMs>(in->u64());
  const std::uint64_t first = in->u64();
  const std::uint64_t last = in->u64();
  if (in->failed() || last < first || last >= kSeqMax) return false;
  const auto read_seqs = (level & kHasSeqList) != 0 ? read_seq_list : read_seq_bits;
  if (!read_seqs(in, first, last, &page->alive)) return false;
  if ((level & kHasSharedRecords) != 0) {
    for (std::uint32_t left = in->u32(); left > 0 && !in->failed(); --left) {
      const std::uint32_t segment = in->u32();
      page->location.shared.push_back({segment, in->u64()});
    }
  }
  if ((level & kHasReturns) != 0 && !read_returns(in, page)) return false;
  page->appended = page->alive;
  page->count = page->alive.size();
  page->stored = true;
  return true;
}

}  // namespace

std::uint32_t append_queue_state(const QueueState& state, std::string* payload,
                                 std::uint32_t format_limit) {
  Writer out(payload);
  out.u64(state.queue);
  out.u64(state.last_seq);
  out.u64(state.delivered_up_to);
  out.u32(static_cast<std::uint32_t>(state.pages.size()));
  std::uint32_t format = kFirstFormat;
  for (const Page& page : state.pages)
    format = std::max(format, write_page(page, format_limit, &out));
  return format;
}

bool parse_queue_states(std::string_view payload, std::vector<QueueState>* states) {
  Reader in(payload);
  while (!in.empty()) {
    QueueState& state = states->emplace_back();
    state.queue = in.u64();
    state.last_seq = in.u64();
    state.delivered_up_to = in.u64();
    const std::uint32_t pages = in.u32();
    for (std::uint32_t i = 0; i < pages; ++i) {
      Page& page = state.pages.emplace_back();
      if (!read_page(&in, &page)) return false;
      if (is_journal_segment(page.location.segment)) page.location.queue = state.queue;
    }
    if (in.failed()) return false;
  }
  return true;
}

}  // namespace leveret::queue::store
