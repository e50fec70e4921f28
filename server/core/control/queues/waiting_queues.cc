#include "server/core/control/queues/waiting_queues.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/queues/queues.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// `store_id`: 0 for a new queue.
QueueId put_waiting_queue(Control& control, Vhost& vhost, const std::string& target,
                          std::uint64_t store_id) {
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = waiting_queue_name(target);
  wanted.loop = vhost.queues.at(target).id.loop;
  const bool target_is_stored = vhost.queues.at(target).store_id != 0;
  wanted.durable = target_is_stored && vhost.queues.at(target).durable;
  config::QueueSettings settings;
  // Like a delay queue, it has no routes and no policy, and clients cannot delete it.
  settings.delays = true;
  settings.ignores_expiration = true;
  settings.dead_letter_exchange.emplace();
  settings.dead_letter_routing_key = target;
  QueueRecord record;
  record.from_arguments = std::move(settings);
  record.store_id = store_id == 0 && target_is_stored ? control.turn.take_store_id() : store_id;
  put_queue(control, vhost, wanted, std::move(record));
  // It is locked like its target. It is deleted with the target, so the owner does not list it.
  QueueRecord& waiting = vhost.queues.at(wanted.name);
  waiting.exclusive = vhost.queues.at(target).exclusive;
  waiting.owner = vhost.queues.at(target).owner;
  return waiting.id;
}

void attach_waiting_queue(Control& control, const QueueId& target, std::optional<QueueId> waiting) {
  control.loop.send(target.loop, Task([target, waiting](Loop& home) {
                      queues_of(home).waiting_queues().attach(target, waiting);
                    }));
}

}  // namespace

void create_waiting_queue(Control& control, const QueueIdentity& target) {
  Vhost* vhost = control.vhosts.find(target.vhost);
  if (vhost == nullptr || vhost->leaving || vhost->find_queue(target.name, target.id) == nullptr)
    return attach_waiting_queue(control, target.id, std::nullopt);
  const auto refused = [&control, target](const protocol::AmqpError& error) {
    log_of(LogArea::kQueue)
        .warn(
            "messages exceed the length limit of queue '{}' in vhost '{}', because their "
            "waiting queue could not be created: {}",
            target.name, target.vhost, error.text);
    attach_waiting_queue(control, target.id, std::nullopt);
  };
  const std::string name = waiting_queue_name(target.name);
  if (vhost->queues.contains(name)) {
    // It is left from an earlier queue of the same name.
    return delete_queues(control, *vhost, {name},
                         [&control, target, refused](const ErrorResult& error) {
                           error ? refused(*error) : create_waiting_queue(control, target);
                         });
  }
  log_of(LogArea::kQueue)
      .info("queue '{}' in vhost '{}' is full; delayed and forwarded messages wait in '{}'",
            target.name, target.vhost, name);
  const QueueId waiting = put_waiting_queue(control, *vhost, target.name, 0);
  control.turn.wait_here(
      [&control, id = target.id, waiting] { attach_waiting_queue(control, id, waiting); }, refused);
}

void load_waiting_queues(Control& control, const config::StoredDefinitions& stored) {
  for (const config::StoredQueue& queue : stored.queues) {
    const std::string& name = queue.definition.name;
    if (!is_waiting_queue(name)) continue;
    Vhost& vhost = *control.vhosts.find(queue.definition.vhost);
    const std::string target = name.substr(kWaitingQueuePrefix.size());
    const QueueRecord* record = vhost.find_queue(target);
    if (record != nullptr && record->durable == queue.definition.durable) {
      attach_waiting_queue(control, record->id,
                           put_waiting_queue(control, vhost, target, queue.store_id));
      continue;
    }
    // The broker stopped between the two deletions.
    log_of(LogArea::kQueue)
        .warn("queue '{}' in vhost '{}' is deleted, because queue '{}' no longer exists", name,
              vhost.name, target);
    QueueRecord orphan;
    orphan.durable = true;
    orphan.store_id = queue.store_id;
    control.turn.record_always(config::removal(put_change(vhost, name, orphan)));
  }
}

void drop_waiting_queue(Control& control, Vhost& vhost, const std::string& target) {
  const std::string name = waiting_queue_name(target);
  if (vhost.queues.contains(name)) delete_queues(control, vhost, {name}, [](const ErrorResult&) {});
}

}  // namespace leveret::server
