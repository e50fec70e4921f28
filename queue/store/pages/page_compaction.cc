#include "queue/store/pages/page_compaction.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "queue/message_queue.h"

namespace leveret::queue::store {
namespace {

// The limits of one job. Consumers that need a page wait for it, and its messages are in memory.
constexpr std::uint64_t kCopyReadBytes = 32U << 20;
constexpr std::uint64_t kCopyLiveBytes = 4U << 20;
constexpr MonotonicMs kCopyRetryMs = 2000;

std::uint64_t live_bytes_of(const Page& page) {
  // What a record has besides the image, with the average padding.
  constexpr std::uint64_t kRecordOverhead = 80;
  const std::uint64_t total = page.location.total_bytes();
  if (page.unmeasured) return total;
  return std::min(total, page.body_bytes + page.header_bytes + page.count * kRecordOverhead);
}

}  // namespace

struct PageCompaction::Copy {
  Candidate candidate;
  Page page;  // as it was when the job was posted
  // The results.
  std::uint64_t header_bytes = 0;  // 0: the page could not be read completely
  std::optional<PageLocation> moved_to = std::nullopt;
};

struct PageCompaction::Batch {
  std::vector<Copy> copies;
  std::uint64_t space_needed = 0;
  std::vector<Damage> damages;
  DiskFailure error;
};

// Only the disk knows which file has the image of which message, so all parts of a page count as
// equally alive. The sum over all files is right nevertheless.
void PageCompaction::Measurement::add(const Page& page) {
  const std::uint64_t total = std::max<std::uint64_t>(page.location.total_bytes(), 1);
  const std::uint64_t live = live_bytes_of(page);
  dead_bytes += total - live;
  const double density = static_cast<double>(live) / static_cast<double>(total);
  page.location.for_each_part([&](std::uint32_t segment, std::uint64_t bytes) {
    use[segment] += static_cast<std::uint64_t>(density * static_cast<double>(bytes));
  });
}

void PageCompaction::note_measured(const Measurement& measurement) {
  measured_dead_bytes_ = measurement.dead_bytes;
  was_misjudged_ = false;
}

bool PageCompaction::needs_new_plan() {
  // A plan allows three times the live bytes. With this much error, that is still less than four.
  constexpr std::uint64_t kErrorPart = 8;
  if (!is_relevant()) return false;
  std::uint64_t total = 0;
  std::uint64_t live = 0;
  queues_.for_each_stored_page([&](QueueKey, const Page& page) {
    total += page.location.total_bytes();
    live += live_bytes_of(page);
  });
  return was_misjudged_ || total - live > measured_dead_bytes_ + live / kErrorPart;
}

void PageCompaction::follow(Plan plan) {
  plan_ = std::move(plan);
  is_stopped_ = false;
  to_move_.clear();
  proceed();
}

void PageCompaction::list_pages() {
  std::map<std::uint32_t, std::size_t> ranks;
  for (const std::uint32_t segment : std::exchange(plan_.segments, {}))
    ranks.emplace(segment, ranks.size());
  queues_.for_each_stored_page([&](QueueKey key, const Page& page) {
    std::size_t rank = ranks.size();
    page.location.for_each_part([&](std::uint32_t segment, std::uint64_t) {
      if (const auto at = ranks.find(segment); at != ranks.end()) rank = std::min(rank, at->second);
    });
    if (rank < ranks.size()) to_move_.push_back({rank, key, page.number});
  });
  std::ranges::sort(to_move_, std::greater(), &Candidate::rank);
}

PageCompaction::Batch PageCompaction::take_batch() {
  // Small steps still fit on a nearly full disk, and each frees the space for several more.
  const std::uint64_t divisor = parts_.budget->is_short() ? 8 : 1;
  Batch batch;
  std::uint64_t read = 0;
  std::uint64_t live = 0;
  for (; !to_move_.empty() && read < kCopyReadBytes; to_move_.pop_back()) {
    const Candidate& next = to_move_.back();
    StoredQueue* queue = queues_.find(next.queue);
    const Page* page = queue == nullptr ? nullptr : queue->core().pages().find_page(next.page);
    if (page == nullptr) continue;
    const std::uint64_t bytes = live_bytes_of(*page);
    if (live > 0 && live + bytes > std::min(kCopyLiveBytes / divisor, parts_.segment_bytes)) break;
    live += bytes;
    read += page->location.bytes;
    batch.copies.push_back({next, *page});
  }
  // The last free space is for acknowledgements, and for the state without which no file can go.
  batch.space_needed = 2 * live + parts_.compaction_slack_bytes / 2 / divisor;
  return batch;
}

void PageCompaction::proceed() {
  if (is_copying_ || !has_work() || parts_.clock->now_ms() < std::max(plan_.start_at, retry_at_))
    return;
  if (!plan_.segments.empty()) list_pages();
  const auto batch = std::make_shared<Batch>(take_batch());
  if (batch->copies.empty()) return;
  is_copying_ = true;
  parts_.worker->post([this, batch, alive = std::weak_ptr<int>(alive_)] {
    const bool is_done = copy_pages(*parts_.segments, batch.get());
    parts_.post([this, batch, is_done, alive] {
      if (!alive.expired()) finish(*batch, is_done);
    });
  });
}

bool PageCompaction::copy_pages(Segments& segments, Batch* batch) {
  if (!segments.has_free_space(batch->space_needed)) return false;
  const auto note = [batch](const Damage& damage) { batch->damages.push_back(damage); };
  std::vector<PageWrite> writes;
  std::vector<Copy*> written;
  for (Copy& copy : batch->copies) {
    const Page& page = copy.page;
    // Such a page stays where it is. A later read may succeed, or else its queue counts the loss.
    if (segments.needs_damaged_file(page.location)) continue;
    PageRead read = segments.try_read(copy.candidate.queue, page.location, note, &page.alive);
    if (read.error && read.error->used_up()) return false;
    // An unreadable page must not hold up the others. The next plan has it again.
    if (read.messages.size() != page.alive.size()) continue;
    auto run = std::make_shared<std::vector<Entry>>();
    for (PageMessage& message : read.messages) {
      copy.header_bytes += header_bytes_of(*message.message);
      run->push_back(std::move(message).to_entry());
    }
    // After a restart, a full page of messages with large headers looks sparse.
    if (page.header_bytes == 0 && 2 * copy.header_bytes > live_bytes_of(page)) continue;
    writes.push_back({copy.candidate.queue, page.number, std::move(run)});
    written.push_back(&copy);
  }
  if (writes.empty()) return true;
  auto locations = segments.write(writes, 0);
  if (!locations) {
    batch->error = locations.error();
    return false;
  }
  for (std::size_t i = 0; i < written.size(); ++i) {
    (*locations)[i].wall_minus_monotonic = written[i]->page.location.wall_minus_monotonic;
    written[i]->moved_to = std::move((*locations)[i]);
  }
  return true;
}

void PageCompaction::finish(const Batch& batch, bool is_done) {
  is_copying_ = false;
  for (const Damage& damage : batch.damages) parts_.on_damage(damage);
  if (batch.error) parts_.on_disk_error(*batch.error);
  if (is_done) {
    for (const Copy& copy : batch.copies) apply(copy);
    return proceed();
  }
  retry_at_ = parts_.clock->now_ms() + kCopyRetryMs;
  for (const Copy& copy : batch.copies) to_move_.push_back(copy.candidate);
}

void PageCompaction::apply(const Copy& copy) {
  StoredQueue* queue = queues_.find(copy.candidate.queue);
  const Page* page =
      queue == nullptr ? nullptr : queue->core().pages().find_page(copy.candidate.page);
  if (copy.moved_to) jobs_.add_gone(page == nullptr ? *copy.moved_to : page->location);
  if (page == nullptr || copy.header_bytes == 0) return;
  pages_moved_ += copy.moved_to ? 1 : 0;
  was_misjudged_ |= !copy.moved_to;
  // Messages may have been settled during the copy.
  queue->core().pages().page_moved(page->number, copy.moved_to.value_or(page->location),
                                   copy.header_bytes * page->count / copy.page.count);
}

}  // namespace leveret::queue::store
