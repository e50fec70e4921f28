#include "queue/paging/page_expiry.h"

#include <algorithm>

namespace leveret::queue {

namespace {

// Leftovers among the deadlines below this number are not worth a rebuild.
constexpr std::size_t kDeadlinesSlack = 1024;
// Messages of a queue's pages that stay in memory because they are due next; each page has its
// share, within bounds.
constexpr std::uint64_t kSoonBytes = 32 * 1024 * 1024;
constexpr std::uint64_t kSoonOfPageMin = 16 * 1024;
constexpr std::uint64_t kSoonOfPageMax = 256 * 1024;
// After a page of which less than one message in so many was due, the next waits for a moment.
constexpr std::size_t kFewDue = 16;
constexpr MonotonicMs kReadGapMs = 2;

}  // namespace

void PageExpiry::add_deadline(const Entry& entry) {
  if (entry.expires_at == kNever) return;
  prune_deadlines();
  deadlines_.add_entry(entry);
}

void PageExpiry::prune_deadlines() {
  if (deadlines_.size() <= kDeadlinesSlack + 2 * (ready_.size() - table_.count + soon_.size()))
    return;
  deadlines_.clear();
  for (const auto& [seq, soon] : soon_) {
    deadlines_.add_entry(soon);
  }
  ready_.for_each([this](Entry& ready) { deadlines_.add_entry(ready); });
}

MonotonicMs PageExpiry::page_deadline(const Page& page) const {
  if (!page.has_unread_ready() || page.count == 0 || settings_.type == config::QueueType::kStream)
    return kNever;
  if (settings_.ignores_expiration) return kNever;
  if (page.unread_due) return *page.unread_due;
  MonotonicMs at = page.own_expiry_min;
  if (page.published_min == kNever) return at;
  at = std::min(at, end_of_ttl(settings_, page.published_min));
  // Later messages of the page may have a shorter TTL than its first.
  for (std::size_t i = 0; i < settings_.earlier_ttls.size(); ++i) {
    const MonotonicMs until = settings_.earlier_ttls[i].published_until_ms;
    const bool ends_before = i < earlier_seqs_.size() && page.alive.last() < earlier_seqs_[i];
    if (ends_before) break;
    if (page.published_min <= until) at = std::min(at, end_of_ttl(settings_, until + 1));
  }
  return at;
}

void PageExpiry::note_deadline(const Page& page) {
  const MonotonicMs at = page_deadline(page);
  pages_deadline_ = std::min(pages_deadline_, at);
  // Expired messages that wait for room can be paged out while a later page is being read.
  if (due_page_ != 0) unread_due_ = std::min(unread_due_, DuePoint{at, page.alive.first()});
}

void PageExpiry::look_at_due_pages(MonotonicMs now, Effects* effects) {
  if (reading_due_page_) return;
  if (due_page_ != 0) {
    if (now < read_due_at_) return;
    const auto at = table_.pages.find(due_page_);
    if (at != table_.pages.end() && at->second->has_unread_ready() && at->second->run == nullptr) {
      reading_due_page_ = true;
      return request_read(*at->second, effects);
    }
    note_read(due_page_);
  }
  pages_deadline_ = kNever;
  for (const auto& [number, page] : table_.pages) {
    MonotonicMs at = page_deadline(*page);
    if (at <= now && page->run != nullptr) {
      std::vector<Entry> entries;
      for (const Entry& entry : *page->run) {
        if (!page->alive.contains(entry.seq.value)) continue;
        entries.push_back(entry);
        entries.back().page = number;
        entries.back().expires_at = expiry(settings_, *entry.message, entry.published_at);
      }
      keep_soon(*page, std::move(entries), now);
      at = page_deadline(*page);
    }
    pages_deadline_ = std::min(pages_deadline_, at);
    const DuePoint due{at, page->alive.first()};
    if (at > now || unread_due_ <= due) continue;
    unread_due_ = due;
    due_page_ = number;
  }
  if (due_page_ != 0) look_at_due_pages(now, effects);
}

bool PageExpiry::note_read(PageNumber number) {
  if (number != due_page_) return false;
  due_page_ = 0;
  reading_due_page_ = false;
  unread_due_ = {};
  return true;
}

void PageExpiry::keep_soon(Page& page, std::vector<Entry> entries, MonotonicMs now) {
  page.own_expiry_min = kNever;
  page.published_min = kNever;
  for (const Entry& entry : entries) {
    page.published_min = std::min(page.published_min, entry.published_at);
    if (entry.message->expiration_ms() >= 0) {
      page.own_expiry_min =
          std::min(page.own_expiry_min, entry.published_at + entry.message->expiration_ms());
    }
  }
  std::sort(entries.begin(), entries.end(), [](const Entry& a, const Entry& b) {
    return a.expires_at != b.expires_at ? a.expires_at < b.expires_at : a.seq < b.seq;
  });
  const bool has_memory = !page.stored || budget_.may_read_ahead(page.memory_to_read());
  const std::uint64_t share = !has_memory
                                  ? kSoonOfPageMin
                                  : std::clamp<std::uint64_t>(kSoonBytes / table_.pages.size(),
                                                              kSoonOfPageMin, kSoonOfPageMax);
  std::size_t due = 0;
  std::uint64_t bytes = 0;
  page.unread_due = kNever;
  for (Entry& entry : entries) {
    const bool exceeds_share = bytes + (has_memory ? 0 : entry.message->footprint()) >= share;
    if (entry.expires_at > now && (exceeds_share || entry.expires_at == kNever)) {
      page.unread_due = entry.expires_at;
      break;
    }
    if (entry.expires_at <= now) ++due;
    bytes += entry.message->footprint();
    const std::uint64_t seq = entry.seq.value;
    deadlines_.add_entry(entry);
    soon_.try_emplace(seq, std::move(entry));
  }
  // Where reading brings little, there is time for others in between.
  if (due < page.count / kFewDue) read_due_at_ = now + kReadGapMs;
}

std::optional<Entry> PageExpiry::take_soon(std::uint64_t seq) {
  const auto at = soon_.find(seq);
  if (at == soon_.end()) return std::nullopt;
  Entry entry = std::move(at->second);
  soon_.erase(at);
  if (soon_.empty()) soon_.rehash(0);
  return entry;
}

void PageExpiry::forget_soon() {
  soon_.clear();
  soon_.rehash(0);
  for (const auto& [number, page] : table_.pages) page->unread_due.reset();
}

void PageExpiry::review_deadlines() {
  forget_soon();
  earlier_seqs_.assign(settings_.earlier_ttls.size(), 0);
  for (std::size_t i = 0; i < earlier_seqs_.size(); ++i) {
    for (const auto& [number, page] : table_.pages) {
      if (page->published_min <= settings_.earlier_ttls[i].published_until_ms)
        earlier_seqs_[i] = std::max(earlier_seqs_[i], page->alive.first());
    }
  }
  pages_deadline_ = kNever;
  for (const auto& [number, page] : table_.pages) note_deadline(*page);
}

std::optional<MonotonicMs> PageExpiry::next_look(std::optional<MonotonicMs> in_memory) const {
  // Nothing expires before a due page has been read.
  if (due_page_ != 0) return reading_due_page_ ? std::nullopt : std::optional(read_due_at_);
  if (pages_deadline_ == kNever) return in_memory;
  return std::min(in_memory.value_or(kNever), pages_deadline_);
}

}  // namespace leveret::queue
