#include "queue/store/pages/page_jobs.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>

#include "queue/message_queue.h"

namespace leveret::queue::store {
namespace {

// A page that no descriptor is left for is tried again after this long.
constexpr std::chrono::milliseconds kDescriptorRetry{20};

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

void PageJobs::page_in(QueueKey key, PageNumber number, const Claim& claim) {
  StoredQueue* queue = queues_.find(key);
  const Page* page = queue == nullptr ? nullptr : queue->core().pages().find_page(number);
  if (page == nullptr || !page->stored) return;
  post_read(
      key, page->location, !page->survey_only,
      [this, key, number](std::vector<LoadedMessage> loaded, const auto& damages) {
        for (const Damage& damage : damages) parts_.on_damage(damage);
        queues_.tell(key, [&](MessageQueue& core, Effects* effects) {
          core.page_loaded(number, std::move(loaded), parts_.clock->now_ms(), effects);
        });
      },
      claim);
}

void PageJobs::read_page(QueueKey key, const PageLocation& where, const OnRead& then) {
  post_read(key, where, /*urgent=*/true,
            [this, key, where, then](std::vector<LoadedMessage> loaded, const auto& damages) {
              if (!damages.empty()) recount(key, where, loaded);
              then(std::move(loaded), damages);
            });
}

void PageJobs::recount(QueueKey key, const PageLocation& where,
                       const std::vector<LoadedMessage>& loaded) {
  StoredQueue* queue = queues_.find(key);
  if (queue == nullptr) return;
  queue->core().pages().for_each_page([&](const Page& page) {
    if (page.location.segment != where.segment || page.location.offset != where.offset) return;
    const auto readable = std::ranges::count_if(loaded, [&](const LoadedMessage& message) {
      return page.alive.contains(message.seq.value);
    });
    if (!page.resident && !page.loading && std::cmp_less(readable, page.count))
      page_in(key, page.number);
  });
}

// Damage is reported when the queue loads the page.
std::optional<std::vector<LoadedMessage>> PageJobs::read_now(const PageLocation& where) {
  auto messages = parts_.segments->try_read(where.queue, where, [](const Damage&) {});
  if (!messages) return std::nullopt;
  return to_loaded(std::move(*messages), where);
}

// The worker tries until there is a descriptor to read the page with.
void PageJobs::post_read(QueueKey key, const PageLocation& where, bool urgent, const OnRead& then,
                         const Claim& claim) {
  reading_.emplace(where.segment, where.offset);
  auto job = [this, key, then, where, urgent, claim, alive = std::weak_ptr<int>(alive_)] {
    auto damages = std::make_shared<std::vector<Damage>>();
    auto messages =
        std::make_shared<std::optional<std::vector<PageMessage>>>(parts_.segments->try_read(
            key, where, [&](const Damage& damage) { damages->push_back(damage); }));
    if (!*messages) std::this_thread::sleep_for(kDescriptorRetry);
    if (*messages && claim) {
      for (const PageMessage& read : **messages) read.message->charge_to(claim->pool());
    }
    parts_.post([this, key, then, where, urgent, claim, messages, damages, alive] {
      if (alive.expired()) return;
      reading_.erase(reading_.find({where.segment, where.offset}));
      if (!*messages) return post_read(key, where, urgent, then, claim);
      then(to_loaded(std::move(**messages), where), *damages);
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
