#include "server/reload/backlogs.h"

#include <algorithm>
#include <memory>
#include <stdexcept>

#include "server/core/control/queues/discarded_queues.h"
#include "server/core/durability/waiting_queue_names.h"
#include "server/core/queues/discards/discarded_format.h"
#include "server/core/queues/inspection/browser.h"

namespace leveret::server {
namespace {

std::int64_t age_of_backlog(Loops& loops, const QueueRow& queue) try {
  const MonotonicMs oldest = oldest_published_at(loops, queue.listed.id);
  return oldest == queue::kNever ? 0 : loops.control().clock().now_ms() - oldest;
} catch (const std::runtime_error&) {
  return 0;  // The queue is gone.
}

bool read_backlog(Loops& loops, const QueueRow& queue, const Backlog::Visit& visit,
                  std::int64_t* bytes_left) try {
  if (std::cmp_greater(queue.state.depth.ready_bytes, *bytes_left)) return false;
  for (QueueBrowser browser(loops, queue.listed.id); *bytes_left > 0;) {
    const std::vector<queue::Entry> batch = browser.next();
    if (batch.empty()) return true;
    for (const queue::Entry& entry : batch) {
      *bytes_left -= static_cast<std::int64_t>(entry.message->footprint());
      visit(*entry.message);
    }
  }
  return false;
} catch (const std::runtime_error&) {
  // A queue that cannot be read, such as on a full disk, must not prevent a reload.
  return false;
}

}  // namespace

Backlogs backlogs_of(const QueueRows& queues, const History& history) {
  Loops& loops = history.node().loops;
  // For all queues together.
  const auto bytes_left = std::make_shared<std::int64_t>(64 << 20);
  Backlogs all;
  for (const QueueRow& queue : queues) {
    const auto& depth = queue.state.depth;
    const std::uint64_t messages = queue.state.messages() + depth.dead + depth.waiting;
    if (messages == 0 && depth.consumers == 0) continue;
    Backlog& backlog = all[{queue.vhost(), queue.name()}];
    backlog.all = {messages, queue.state.bytes() + depth.waiting_bytes};
    backlog.ready = depth.ready;
    backlog.kept_dead_letters = depth.dead;
    backlog.consumers = depth.consumers;
    backlog.is_flowing = depth.consumers > 0 && queue.state.balance.acknowledged > messages;
    if (messages == 0 || queue.state.stream) continue;
    if (queue.listed.settings.holds_discards)
      backlog.stored_bytes = stored_bytes_in(loops, queue.listed.id);
    const double rate = depth.consumers == 0 ? 0 : history.of(queue).rate(Count::kAck, 60'000);
    if (rate > 0)
      backlog.drain_ms = static_cast<std::int64_t>(static_cast<double>(depth.ready) * 1000 / rate);
    backlog.age_ms = [&loops, &queue] { return age_of_backlog(loops, queue); };
    backlog.read = [&loops, &queue, bytes_left](const Backlog::Visit& visit) {
      return read_backlog(loops, queue, visit, bytes_left.get());
    };
  }
  return all;
}

Backlogs stored_backlogs(const config::StoredDefinitions& stored, RunningStore& store,
                         MonotonicMs now) {
  Backlogs all;
  for (const config::StoredQueue& queue : stored.queues) {
    auto found = store.store().look_at_unclaimed(queue.store_id);
    const auto [in_stream, stream_bytes] = store.streams().size_of_unclaimed(queue.store_id);
    if (found.messages + in_stream == 0) continue;
    std::string name = queue.definition.name;
    if (name == kStoredDiscardedQueue) name = kDiscardedQueue;
    if (is_waiting_queue(name)) {
      all[{queue.definition.vhost, name.substr(waiting_queue_name("").size())}].all +=
          {found.messages, found.body_bytes};
      continue;
    }
    Backlog& backlog = all[{queue.definition.vhost, name}];
    backlog.all += {found.messages + in_stream, found.body_bytes + stream_bytes};
    backlog.ready = found.messages;
    backlog.stored_bytes = found.stored_bytes;
    backlog.age_ms = [age = now - std::min(found.oldest_published_at, now)] { return age; };
    if (found.in_memory.size() < found.messages) continue;
    backlog.read = [messages = std::move(found.in_memory)](const Backlog::Visit& visit) {
      for (const queue::MessageRef& message : messages) visit(*message);
      return true;
    };
  }
  return all;
}

}  // namespace leveret::server
