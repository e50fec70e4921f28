#include "server/core/queues/inspection/browser.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <thread>
#include <utility>

#include "protocol/base/words.h"
#include "queue/message/message_headers.h"
#include "queue/message/message_view.h"
#include "queue/store/open_record.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"
#include "server/core/queues/stream_host.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

constexpr std::size_t kBrowseBatch = 1000;

// Runs command(QueueHost&, done) there. done(false) says that the store has failed.
void with_queue(Loop& home, const QueueId& id,
                const std::function<void(QueueHost&, const std::function<void(bool)>&)>& command) {
  const bool worked = await_reply<bool>(home, [command, id](Loop& there, const Reply<bool>& reply) {
    QueueHost* host = queues_of(there).find(id);
    if (host == nullptr || host->is_leaving()) return reply(there, false);
    command(*host, [&there, reply](bool sound) { reply(there, sound); });
  });
  if (!worked)
    throw std::runtime_error("the queue was deleted meanwhile, or its messages cannot be stored");
}

void end_move(QueueHost& host) {
  host.core().set_moving({});
  host.count_drain(-1);
}

// A stream keeps only the image, and a copy in a queue needs what its properties mean.
queue::MessageRef as_published(const queue::Message& message) {
  const queue::MessageView properties(message);
  return queue::Message::restore_around(
      message, std::string(message.before_body()).append(message.after_body()),
      properties.delivery_mode == 2, properties.priority.value_or(0),
      whole_number<std::int64_t>(properties.expiration.value_or("")).value_or(-1));
}

// A queue that is full might drop its oldest message instead of refusing this one.
bool has_room_for(const QueueHost& host, const queue::Message& message) {
  const queue::QueueCounts depth = host.counts();
  return !host.would_refuse(message) &&
         std::cmp_less(depth.ready, host.settings().max_length.value_or(INT64_MAX)) &&
         std::cmp_less_equal(depth.ready_bytes + message.body_size(),
                             host.settings().max_length_bytes.value_or(INT64_MAX));
}

}  // namespace

void browse_batch(Loop& home, const QueueId& queue, queue::Cursor cursor, std::size_t most,
                  const std::function<void(std::optional<BrowsedBatch>)>& then) {
  QueueHost* host = queues_of(home).find(queue);
  if (host == nullptr) return then(std::nullopt);
  queue::Look seen = host->core().view().look(&cursor, most);
  const bool is_end = seen.page == nullptr && seen.entries.empty();
  const auto answer = [then, cursor, is_end](std::vector<queue::Entry> entries) {
    queue::Cursor next = cursor;
    if (!entries.empty()) next.after = std::max(next.after, entries.back().seq);
    std::erase_if(entries, [&](const queue::Entry& entry) { return entry.seq > *cursor.last; });
    then(BrowsedBatch{std::move(entries), next, is_end});
  };
  if (seen.page == nullptr) return answer(std::move(seen.entries));
  const auto read = [&home, queue, then, answer, cursor, page = seen.page->number,
                     after = seen.after](queue::store::PageJobs::Read found) {
    QueueHost* same = queues_of(home).find(queue);
    if (same == nullptr) return then(std::nullopt);
    // If the page is no longer the next thing, its messages may have moved during the read.
    const queue::Cursor before{cursor.levels_done, after, cursor.last};
    queue::Cursor again = before;
    const queue::Page* next = same->core().view().look(&again, 1).page;
    if (next == nullptr || next->number != page) return then(BrowsedBatch{{}, before});
    if (found.error) return then(BrowsedBatch{{}, before, false, found.error->what});
    answer(same->core().view().still_ready(page, after, std::move(found.messages)));
  };
  store_of(home).read_page(host->store_key(), seen.page->location, read);
}

void QueueBrowser::claim_memory() {
  constexpr std::uint64_t kLargeBytes = std::uint64_t{1} << 20;
  // The previous message, the next one, and their text.
  constexpr std::uint64_t kCopies = 4;
  // An operator must be able to inspect a broker that is short of memory.
  constexpr MonotonicMs kWaitMaxMs = 5000;
  for (const MonotonicMs end = home_.clock().now_ms() + kWaitMaxMs;;) {
    with_queue(home_, queue_, [&](QueueHost& host, const auto& done) {
      const std::uint64_t size = host.counts().ready_bytes / (host.counts().ready + 1);
      Paging& paging = paging_of(home_);
      paging.meter().measure();
      if (size < kLargeBytes || home_.now() >= end) {
        claim_.emplace();
      } else if (auto claim = paging.meter().claim(
                     MemoryUse::kCongestedRead, std::min(kCopies * size, 2 * paging.plan().step))) {
        claim_ = std::move(claim);
      }
      done(true);
    });
    if (claim_) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

std::vector<queue::Entry> QueueBrowser::next() {
  if (!claim_) claim_memory();
  std::vector<queue::Entry> entries;
  int retries_left = 10;
  for (bool more = !held_after_; more && entries.empty();) {
    std::string read_error;
    with_queue(home_, queue_, [&](QueueHost& host, const auto& done) {
      if (host.stream() != nullptr) {
        const std::uint64_t end = host.stream()->log().frontier().end;
        if (!stream_end_) stream_end_ = cursor_.last ? std::min(cursor_.last->value, end) : end;
        return done(true);
      }
      browse_batch(home_, queue_, cursor_, kBrowseBatch,
                   [&, done](std::optional<BrowsedBatch> batch) {
                     if (!batch) return done(false);
                     entries = std::move(batch->entries);
                     cursor_ = batch->next;
                     more = !batch->is_end;
                     read_error = batch->read_error;
                     done(true);
                   });
    });
    if (stream_end_) return next_of_stream();
    if (read_error.empty()) continue;
    if (retries_left-- == 0) throw std::runtime_error("cannot " + read_error);
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return entries;
}

// This thread reads the file itself, so a search through a long stream holds up no consumer.
std::vector<queue::Entry> QueueBrowser::next_of_stream() {
  using namespace queue::stream;
  std::vector<queue::Entry> entries;
  for (std::optional<std::uint64_t> failed_salt; entries.empty() && offset_ < *stream_end_;) {
    DiskResult<ChunksRead> read = ChunksRead();
    std::optional<Segment> segment;
    Disk* disk = nullptr;
    with_queue(home_, queue_, [&](QueueHost& host, const auto& done) {
      const Log& log = host.stream()->log();
      disk = &streams_of(home_).store.disk;
      if (const Segment* stored = log.segment_for({offset_})) {
        segment = *stored;
      } else {
        read->chunks.push_back(std::make_shared<Chunk>(*log.find(offset_)));
      }
      done(true);
    });
    if (segment) read = read_chunks(*disk, *segment, {offset_});
    // The first failure may only mean that retention has taken the file.
    if (!read && std::exchange(failed_salt, segment->salt) == segment->salt)
      throw std::runtime_error(read.error().what);
    if (!read) continue;
    const std::int64_t shift = home_.clock().now_ms() - home_.clock().wall_ms();
    for (const ChunkRef& chunk : read->chunks) {
      for (std::size_t at = 0; at < chunk->items.size();) {
        const Chunk::Item item = chunk->next(&at);
        queue::MessageRef message =
            item.offset >= offset_ && item.offset < *stream_end_ ? item.message() : nullptr;
        if (message)
          entries.push_back(
              {MessageSeq(item.offset), as_published(*message), item.time_ms + shift});
      }
    }
    offset_ = read->chunks.empty() ? read->from : read->chunks.back()->frontier.end;
  }
  return entries;
}

std::vector<queue::HeldEntry> QueueBrowser::next_held() {
  // The unacked messages of a stream are still in its log.
  if (stream_end_) return {};
  if (!held_after_) held_after_ = MessageSeq();
  if (!held_left_) {
    with_queue(home_, queue_, [this](QueueHost& host, const auto& done) {
      held_left_ = host.core().view().held_seqs();
      done(true);
    });
    std::erase_if(*held_left_,
                  [this](MessageSeq seq) { return seq <= *held_after_ || seq > *cursor_.last; });
    std::sort(held_left_->rbegin(), held_left_->rend());
  }
  std::vector<queue::HeldEntry> entries;
  // Takes the next messages, as long as they are in memory or in the page that was read.
  const auto take = [&](QueueHost& host, queue::PageNumber read, const auto& messages) {
    const queue::QueueView view = host.core().view();
    for (std::size_t i = 0; i < kBrowseBatch + messages.size() && !held_left_->empty(); ++i) {
      const queue::Page* page = view.page_of_held(held_left_->back());
      if (page != nullptr && page->number != read) break;
      if (auto held = view.look_at_held(held_left_->back(), messages))
        entries.push_back(std::move(*held));
      held_left_->pop_back();
    }
  };
  while (entries.empty() && !held_left_->empty()) {
    std::string read_error;
    with_queue(home_, queue_, [&](QueueHost& host, const auto& done) {
      const queue::Page* page = host.core().view().page_of_held(held_left_->back());
      if (page == nullptr) {
        take(host, 0, std::vector<queue::LoadedMessage>());
        return done(true);
      }
      store_of(home_).read_page(host.store_key(), page->location,
                                [&, done, number = page->number](const auto& found) {
                                  QueueHost* same = queues_of(home_).find(queue_);
                                  if (found.error) read_error = found.error->what;
                                  if (same && !found.error) take(*same, number, found.messages);
                                  done(same != nullptr);
                                });
    });
    if (!read_error.empty()) throw std::runtime_error("cannot " + read_error);
  }
  return entries;
}

QueueBrowser::Bookmark QueueBrowser::bookmark_after(const queue::Entry& shown) const {
  return {held_after_.has_value(), cursor_.levels_done, shown.seq.value,
          stream_end_ ? *stream_end_ : cursor_.last->value};
}

void QueueBrowser::continue_at(const Bookmark& bookmark) {
  cursor_ = {bookmark.levels_done, MessageSeq(bookmark.after), MessageSeq(bookmark.end)};
  offset_ = bookmark.after + 1;
  if (bookmark.in_held) held_after_ = cursor_.after;
}

// Ends the move if an exception has skipped remove().
struct QueueBrowser::Move {
  Move(Loop& loop, const QueueId& id) : home(loop), queue(id) {}
  Move(const Move&) = delete;
  Move& operator=(const Move&) = delete;
  ~Move() {
    if (has_ended) return;
    home.post([id = queue](Loop& loop) {
      if (QueueHost* host = queues_of(loop).find(id)) end_move(*host);
    });
  }

  Loop& home;
  const QueueId queue;
  bool has_ended = false;
};

std::vector<std::size_t> QueueBrowser::begin_move(std::span<const queue::Entry> shown) {
  std::vector<std::size_t> ready;
  while (true) {
    with_queue(home_, queue_, [&](QueueHost& host, const auto& done) {
      if (host.is_draining()) return done(true);
      std::vector<MessageSeq> seqs;
      for (std::size_t i = 0; i < shown.size(); ++i) {
        if (!host.core().view().is_ready(shown[i])) continue;
        ready.push_back(i);
        seqs.push_back(shown[i].seq);
      }
      host.core().set_moving(std::move(seqs));
      host.count_drain(1);
      move_ = std::make_shared<Move>(home_, queue_);
      done(true);
    });
    if (move_) return ready;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
}

std::uint64_t QueueBrowser::remove(const std::vector<queue::Entry>& shown, bool moved,
                                   const std::string& user) {
  std::uint64_t removed = 0;
  with_queue(home_, queue_, [&](QueueHost& host, const auto& done) {
    if (const auto move = std::exchange(move_, nullptr)) {
      move->has_ended = true;
      end_move(host);
    }
    removed = host.remove(shown, moved, user);
    queue::store::QueueStore& store = store_of(home_);
    // Messages that are kept are settled when they arrive in the queue leveret.discarded.
    queues_of(home_).dead_letters().when_gone(
        host.store_key(), [&store, key = host.store_key(), done] {
          store.when_settled(key, [&store, done] { store.when_durable(done); });
        });
  });
  return removed;
}

std::size_t put_into_queue(Loops& loops, const QueueId& queue,
                           const std::vector<queue::MessageRef>& messages,
                           std::vector<std::size_t>* duplicates) {
  Loop& home = loops.at(queue.loop);
  std::size_t taken = 0;
  with_queue(home, queue, [&](QueueHost& host, const auto& done) {
    for (; taken < messages.size() && has_room_for(host, *messages[taken]); ++taken) {
      queue::MessageRef message = queue::without_verified_sender(messages[taken]);
      // Whoever moves a message publishes it again, so its earlier deaths form no cycle.
      if (message->own_deaths() > 0) message = rebuilt(*message, {.own_deaths = 0});
      queue::store::OpenRecord record(store_of(home), message);
      const std::uint64_t last_seq = host.core().last_seq();
      const bool accepted = host.publish(message);
      record.close();
      if (!accepted) break;
      if (duplicates != nullptr && host.settings().deduplicates &&
          host.core().last_seq() == last_seq)
        duplicates->push_back(taken);
    }
    store_of(home).when_durable(done);
  });
  return taken;
}

SpareCapacity spare_capacity_of(Loops& loops, const QueueId& queue) {
  const auto left = [](std::optional<std::int64_t> limit, std::uint64_t used) {
    return limit.value_or(INT64_MAX) - static_cast<std::int64_t>(used);
  };
  SpareCapacity room;
  with_queue(loops.at(queue.loop), queue, [&](QueueHost& host, const auto& done) {
    const queue::QueueCounts depth = host.counts();
    const config::QueueSettings& settings = host.settings();
    room = {host.identity().name, depth.consumers,
            left(settings.max_length, depth.ready + depth.dead + depth.waiting),
            left(settings.max_length_bytes, depth.ready_bytes + depth.waiting_bytes),
            settings.message_ttl_ms == 0};
    done(true);
  });
  return room;
}

MonotonicMs oldest_published_at(Loops& loops, const QueueId& queue) {
  MonotonicMs at = queue::kNever;
  with_queue(loops.at(queue.loop), queue, [&at](QueueHost& host, const auto& done) {
    at = host.core().view().oldest_published_at();
    done(true);
  });
  return at;
}

std::uint64_t stored_bytes_in(Loops& loops, const QueueId& queue) {
  std::uint64_t bytes = 0;
  with_queue(loops.at(queue.loop), queue, [&bytes](QueueHost& host, const auto& done) {
    queue::QueueView view = host.core().view();
    bytes = view.stored_bytes() + view.stored_bytes_of_held();
    done(true);
  });
  return bytes;
}

std::uint64_t stream_would_drop(Loops& loops, const QueueId& stream,
                                const config::QueueSettings& settings) {
  std::function<std::uint64_t()> count;
  with_queue(loops.at(stream.loop), stream, [&](QueueHost& host, const auto& done) {
    count = host.stream()->log().would_drop(settings);
    done(true);
  });
  return count();
}

}  // namespace leveret::server
