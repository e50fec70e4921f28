#include "queue/store/pages/page_jobs.h"

#include <algorithm>
#include <optional>

#include "queue/message_queue.h"

namespace leveret::queue::store {
namespace {

// How many messages the queue would lose if the page had only these.
std::uint64_t count_missing(const Page& page, const std::vector<LoadedMessage>& loaded) {
  if (!page.has_unread()) return 0;
  SeqSet missing = page.alive;
  for (const LoadedMessage& message : loaded) missing.erase(message.seq.value);
  return missing.size();
}

std::vector<LoadedMessage> to_loaded(std::vector<PageMessage> messages, const PageLocation& where) {
  std::vector<LoadedMessage> loaded;
  loaded.reserve(messages.size());
  for (PageMessage& message : messages) {
    loaded.push_back({message.seq, std::move(message.message),
                      message.published_wall_ms - where.wall_minus_monotonic,
                      message.delivery_count, message.redelivered});
  }
  return loaded;
}

// As Segments::write(), but it writes only the pages that the journal does not have already.
DiskResult<std::vector<PageLocation>> store_pages(const StoreParts& parts,
                                                  const std::vector<PageWrite>& pages,
                                                  std::int64_t wall) {
  std::vector<PageLocation> locations;
  std::vector<PageWrite> to_write;
  for (const PageWrite& page : pages) {
    const auto file = page.hint ? parts.journal->find_file(page.hint->file) : std::nullopt;
    const auto kept =
        file ? parts.segments->keep_in_journal(page, file->name, file->bytes, wall) : std::nullopt;
    locations.push_back(kept.value_or(PageLocation()));
    if (!kept) to_write.push_back(page);
  }
  if (to_write.empty()) return locations;
  auto written = parts.segments->write(to_write, wall);
  if (!written) {
    for (const PageLocation& where : locations) parts.segments->release(where);
    return written;
  }
  auto next = written->begin();
  for (PageLocation& where : locations) {
    if (where.segment == 0) where = std::move(*next++);
  }
  return locations;
}

}  // namespace

void PageJobs::page_out(QueueKey key, PageNumber number) {
  StoredQueue* queue = queues_.find(key);
  const Page* page = queue == nullptr ? nullptr : queue->core().pages().find_page(number);
  if (page == nullptr || page->run == nullptr) return;
  page_writes_.push_back({key, number, page->run});
}

void PageJobs::write_pages(std::int64_t wall, const std::function<void()>& then) {
  std::vector<PageWrite> segment;
  std::uint64_t bytes = 0;
  for (PageWrite& page : std::exchange(page_writes_, {})) {
    std::uint64_t page_bytes = 0;
    for (const Entry& entry : *page.run) page_bytes += memory_of(*entry.message);
    if (!segment.empty() && bytes + page_bytes > parts_.segment_bytes) {
      write_segment(std::exchange(segment, {}), wall, then);
      bytes = 0;
    }
    bytes += page_bytes;
    // On a nearly full disk, consumers free small files sooner.
    if (!parts_.budget->is_short()) page.hint = index_.locate(page.queue, *page.run);
    segment.push_back(std::move(page));
  }
  write_segment(std::move(segment), wall, then);
}

void PageJobs::write_segment(std::vector<PageWrite> writes, std::int64_t wall,
                             const std::function<void()>& then) {
  ++jobs_;
  parts_.budget->count_page_write(1);
  parts_.worker->post(
      [this, pages = std::move(writes), wall, then, alive = std::weak_ptr<int>(alive_)] {
        auto written = store_pages(parts_, pages, wall);
        parts_.post([this, pages, written = std::move(written), then, alive] {
          if (alive.expired()) return;
          pages_written(pages, written);
          then();
        });
      });
}

void PageJobs::pages_written(const std::vector<PageWrite>& pages,
                             const DiskResult<std::vector<PageLocation>>& written) {
  --jobs_;
  parts_.budget->count_page_write(-1);
  if (!written) parts_.on_disk_error(written.error());
  for (std::size_t i = 0; i < pages.size(); ++i) {
    const bool found = queues_.tell(pages[i].queue, [&](MessageQueue& core, Effects* effects) {
      if (!written) return core.storage().page_failed(pages[i].page, effects);
      queues_.note_pages(pages[i].queue);
      PagedMessages::Released released;
      core.pages().page_stored(pages[i].page, (*written)[i], &released, effects);
      for (const auto& [file, count] : released) queues_.unneed(file, count);
    });
    if (!found && written) gone_.push_back((*written)[i]);
  }
}

void PageJobs::page_in(QueueKey key, PageNumber number, const OnReadOutcome& then,
                       const Claim& claim, IfUnreadable if_unreadable) {
  StoredQueue* queue = queues_.find(key);
  const Page* page = queue == nullptr ? nullptr : queue->core().pages().find_page(number);
  if (page == nullptr || !page->stored) return then({});
  const auto load = [this, key, number, then, if_unreadable](Read read) {
    ReadOutcome outcome;
    // A skip reports no damage, for which the only node that can lead would step down.
    if (if_unreadable == IfUnreadable::kWait) std::ranges::for_each(read.damages, parts_.on_damage);
    queues_.tell(key, [&](MessageQueue& core, Effects* effects) {
      const MonotonicMs now = parts_.clock->now_ms();
      const Page* same = core.pages().find_page(number);
      if (!read.error || same == nullptr) {
        core.page_loaded(number, std::move(read.messages), now, effects);
      } else if (if_unreadable == IfUnreadable::kWait || read.error->used_up()) {
        outcome = {read.error, same->count};
      } else {
        outcome.messages = count_missing(*same, read.messages);
        core.page_loaded(number, std::move(read.messages), now, effects, kSkippedUnreadable);
      }
    });
    then(outcome);
  };
  post_read(key, page->location, !page->survey_only, load, claim, if_unreadable);
}

void PageJobs::read_page(QueueKey key, const PageLocation& where, const OnRead& then) {
  post_read(key, where, /*urgent=*/true, [this, key, where, then](Read read) {
    const Page* page = read.damages.empty() ? nullptr : page_at(key, where);
    if (page != nullptr && !page->loading && count_missing(*page, read.messages) > 0)
      page_in(key, page->number, [](const ReadOutcome&) {});
    then(std::move(read));
  });
}

const Page* PageJobs::page_at(QueueKey key, const PageLocation& where) const {
  const Page* found = nullptr;
  if (StoredQueue* queue = queues_.find(key)) {
    queue->core().pages().for_each_page([&](const Page& page) {
      if (page.location.segment == where.segment && page.location.offset == where.offset)
        found = &page;
    });
  }
  return found;
}

// Damage and errors are reported when the queue loads the page.
std::optional<std::vector<LoadedMessage>> PageJobs::read_now(const PageLocation& where) {
  // A queue that deduplicates asks again with each publish, and the read blocks the loop.
  constexpr MonotonicMs kPauseMs = 1000;
  const MonotonicMs begin = parts_.clock->now_ms();
  if (begin >= unreadable_until_) unreadable_.clear();
  if (unreadable_.contains({where.segment, where.offset})) return std::nullopt;
  PageRead read = parts_.segments->try_read(where.queue, where, [](const Damage&) {});
  if (!read.error) return to_loaded(std::move(read.messages), where);
  unreadable_.emplace(where.segment, where.offset);
  unreadable_until_ =
      std::max(unreadable_until_, begin + kPauseMs) + 10 * (parts_.clock->now_ms() - begin);
  return std::nullopt;
}

void PageJobs::post_read(QueueKey key, const PageLocation& where, bool urgent, const OnRead& then,
                         const Claim& claim, IfUnreadable if_unreadable) {
  reading_.emplace(where.segment, where.offset);
  auto job = [this, key, then, where, claim, if_unreadable, alive = std::weak_ptr<int>(alive_)] {
    const auto read = std::make_shared<Read>();
    const auto note = [&read](const Damage& damage) { read->damages.push_back(damage); };
    PageRead found = if_unreadable == IfUnreadable::kSkip
                         ? parts_.segments->salvage(key, where, note)
                         : parts_.segments->try_read(key, where, note);
    if (claim) {
      for (const PageMessage& one : found.messages) one.message->charge_to(claim->pool());
    }
    read->messages = to_loaded(std::move(found.messages), where);
    read->error = std::move(found.error);
    parts_.post([this, key, then, where, claim, read, alive] {
      if (alive.expired()) return;
      reading_.erase(reading_.find({where.segment, where.offset}));
      const Page* page = read->error ? page_at(key, where) : nullptr;
      if (page != nullptr && count_missing(*page, read->messages) == 0) read->error.reset();
      then(std::move(*read));
    });
  };
  if (urgent) return parts_.worker->post_first(std::move(job));
  parts_.worker->post(std::move(job));
}

std::vector<PageLocation> PageJobs::take_gone() {
  std::vector<PageLocation> taken;
  for (PageLocation& where : std::exchange(gone_, {})) {
    auto& list = reading_.contains({where.segment, where.offset}) ? gone_ : taken;
    list.push_back(std::move(where));
  }
  return taken;
}

void PageJobs::page_gone(QueueKey key) {
  if (StoredQueue* queue = queues_.find(key)) {
    for (const PageLocation& where : queue->core().pages().take_gone_pages())
      gone_.push_back(where);
  }
}

}  // namespace leveret::queue::store
