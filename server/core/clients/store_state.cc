#include "server/core/clients/store_state.h"

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

bool may_store_trailers(const Loop& loop) {
  return journal_of(loop).commit_point().store().allow_trailers();
}

bool outcomes_are_stalled(const Loop& loop) {
  return store_is_full(loop);
}

bool disk_can_spare(const Loop& loop, std::uint64_t bytes) {
  // Paging and streams write a message a second time.
  return disk_budget_of(loop).has_room(queue::store::DiskUse::kPublish, 2 * bytes);
}

void after_confirms(Loop& loop, const QueueId& queue, const Task& then) {
  const auto wait = [from = loop.index(), then](Loop& home) {
    if (!journal_of(home).has_pending_confirms()) return home.tell(from, then);
    store_of(home).when_durable([&home, from, then](bool durable) {
      if (durable) home.send(from, then);
    });
  };
  // Not at once: a queue delivers a new message before its confirm is registered.
  loop.send(queue.loop, Task(wait));
}

void warn_unless_durable(Loop& loop, const QueueId& queue) {
  tell_queue(loop, queue, [](QueueHost& host) {
    const QueueIdentity& it = host.identity();
    if (it.durable || it.auto_delete || it.exclusive_owner != ConnectionId() ||
        !host.note_durable_publisher())
      return;
    log_of(LogArea::kQueue)
        .warn(
            "queue '{}' in vhost '{}' gets durable messages, but is not durable itself, so a "
            "restart loses them. Delete it when it is empty, and declare it as durable",
            it.name, it.vhost);
  });
}

void explain_refusal(Loop& loop, const std::optional<QueueId>& queue,
                     const std::function<void(Loop&, const PublishRefusal&)>& then) {
  // After such a failure, loops exchange nothing but outcomes.
  if (journal_of(loop).commit_point().store().journal().failure() || store_of(loop).failed())
    return then(loop, {.is_store_failure = true});
  if (!queue) return then(loop, {});
  const auto look = [id = *queue, from = loop.index(), then](Loop& home) {
    const QueueHost* host = queues_of(home).find(id);
    const PublishRefusal refusal{.queue = host == nullptr ? "" : host->identity().name};
    home.tell(from, Task([then, refusal](Loop& back) { then(back, refusal); }));
  };
  loop.tell(queue->loop, Task(look));
}

}  // namespace leveret::server
