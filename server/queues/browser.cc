#include "server/queues/browser.h"

#include <functional>
#include <utility>

#include "queue/store/open_record.h"
#include "server/durability/turn_journal.h"
#include "server/loop/call.h"
#include "server/queues/home_queues.h"

namespace leveret::server {
namespace {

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

// A queue that is full might drop its oldest message instead of refusing this one.
bool has_room_for(const QueueHost& host, const queue::Message& message) {
  const queue::QueueCounts depth = host.counts();
  return !host.would_refuse(message) &&
         std::cmp_less(depth.ready, host.settings().max_length.value_or(INT64_MAX)) &&
         std::cmp_less_equal(depth.ready_bytes + message.body_size(),
                             host.settings().max_length_bytes.value_or(INT64_MAX));
}

}  // namespace

std::vector<queue::Entry> QueueBrowser::next() {
  constexpr std::size_t kBatch = 1000;
  std::vector<queue::Entry> entries;
  for (bool more = true; more && entries.empty();) {
    with_queue(home_, queue_, [&](QueueHost& host, const auto& done) {
      queue::MessageQueue::Look seen = host.core().look(&cursor_, kBatch);
      entries = std::move(seen.entries);
      more = seen.page != nullptr || !entries.empty();
      if (seen.page == nullptr) return done(true);
      const auto read = [&, done, page = seen.page->number, after = seen.after](
                            std::vector<queue::LoadedMessage> loaded, const auto&) {
        QueueHost* same = queues_of(home_).find(queue_);
        if (same != nullptr) entries = same->core().still_ready(page, after, std::move(loaded));
        done(same != nullptr);
      };
      store_of(home_).read_page(host.store_key(), seen.page->location, read);
    });
    std::erase_if(entries, [this](const queue::Entry& entry) { return entry.seq > *cursor_.last; });
  }
  return entries;
}

std::uint64_t QueueBrowser::remove(const std::vector<queue::Entry>& shown) {
  std::uint64_t removed = 0;
  with_queue(home_, queue_, [&](QueueHost& host, const auto& done) {
    removed = host.remove(shown);
    queue::store::QueueStore& store = store_of(home_);
    store.when_settled(host.store_key(), [&store, done] { store.when_durable(done); });
  });
  return removed;
}

std::size_t put_into_queue(Loops& loops, const QueueId& queue,
                           const std::vector<queue::MessageRef>& messages) {
  Loop& home = loops.at(queue.loop);
  std::size_t taken = 0;
  with_queue(home, queue, [&](QueueHost& host, const auto& done) {
    for (; taken < messages.size() && has_room_for(host, *messages[taken]); ++taken) {
      queue::store::OpenRecord record(store_of(home), messages[taken]);
      const bool accepted = host.publish(messages[taken]);
      record.close();
      if (!accepted) break;
    }
    store_of(home).when_durable(done);
  });
  return taken;
}

}  // namespace leveret::server
