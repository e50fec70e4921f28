#include "queue/selection/eviction.h"

#include <algorithm>
#include <utility>

namespace leveret::queue {
namespace {

// A run is written if it has at least this part of a full page.
constexpr std::uint64_t kRunPartMin = 8;
// A page is read and written again if that frees at least this part of a full page.
constexpr std::uint64_t kMergePartMin = 32;
constexpr std::size_t kMergesAtOnce = 4;

}  // namespace

Eviction::Eviction(ReadyList& ready, PagedMessages& paged, std::size_t level, std::vector<Pin> pins)
    : ready_(ready), paged_(paged), level_(level), pins_(std::move(pins)) {
  std::ranges::sort(pins_, {}, &Pin::seq);
}

std::uint64_t Eviction::unload_pages(std::uint64_t bytes, bool or_restorable) {
  std::uint64_t freed = 0;
  for (const Page* page : paged_.unchanged_pages(level_, or_restorable)) {
    if (freed >= bytes) break;
    const auto pin = std::ranges::lower_bound(pins_, page->alive.first(), {}, &Pin::seq);
    if (pin == pins_.end() || pin->seq > page->alive.last()) freed += paged_.unload(page->number);
  }
  return freed;
}

std::uint64_t Eviction::page_out(std::uint64_t bytes, const PageSizes& sizes, Effects* effects) {
  if (!sizes.may_write) return unload_pages(bytes, /*or_restorable=*/true);
  std::uint64_t freed = unload_pages();
  if (freed < bytes) freed += paged_.page_out_newest(level_, bytes - freed, sizes, effects);
  if (freed >= bytes) return freed;
  ready_.loosen(level_);
  const Plan found = plan(bytes - freed, sizes.page_bytes);
  for (const Run& run : found.runs) {
    paged_.page_out_loose(level_, run.first, run.last, effects);
    freed += run.bytes;
  }
  if (freed >= bytes) return freed;
  // The next call writes these pages together with their neighbours in memory.
  for (const PageNumber number : found.obstacles) paged_.fetch_to_merge(number, effects);
  return freed;
}

Eviction::Plan Eviction::plan(std::uint64_t bytes, std::uint64_t page_bytes) const {
  Plan found;
  Run run;
  std::uint64_t planned = 0;
  std::uint64_t stuck = 0;  // The bytes before or inside `page` that cannot be written.
  const auto end_run = [&] {
    const Run ended = std::exchange(run, {});
    if (ended.bytes == 0 || ended.bytes < page_bytes / kRunPartMin) return ended.bytes;
    found.runs.push_back(ended);
    planned += ended.bytes;
    return std::uint64_t{0};
  };
  const Page* page = paged_.page_reaching(level_, 0);
  const auto leave_page = [&] {
    const std::uint64_t freed_by_merge = std::exchange(stuck, 0) + end_run();
    if (freed_by_merge > page_bytes / kMergePartMin && found.obstacles.size() < kMergesAtOnce)
      found.obstacles.push_back(page->number);
  };
  auto pin = pins_.begin();
  std::uint64_t pinned = 0;  // The bytes that the last pin has yet to cover.
  for (const Entry& entry : ready_.loose(level_)) {
    const std::uint64_t seq = entry.seq.value;
    if (planned >= bytes) return found;
    if (page != nullptr && seq > page->alive.last()) {
      leave_page();
      page = paged_.page_reaching(level_, seq);
    }
    for (; pin != pins_.end() && pin->seq <= seq; ++pin) pinned = std::max(pinned, pin->bytes);
    const std::uint64_t size = entry.message->footprint();
    if (pinned > 0) {
      pinned -= std::min(pinned, size);
      end_run();
    } else if (page != nullptr && seq >= page->alive.first()) {
      stuck += end_run() + size;
    } else {
      if (run.bytes >= page_bytes || seq - run.first >= kPageSeqsMax) end_run();
      if (run.bytes == 0) run.first = seq;
      run.last = seq;
      run.bytes += size;
    }
  }
  if (page != nullptr) leave_page();
  end_run();
  return found;
}

}  // namespace leveret::queue
