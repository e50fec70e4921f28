#include <algorithm>
#include <map>
#include <spdlog/spdlog.h>
#include <string>
#include <utility>
#include <vector>

#include "config/refusals.h"
#include "server/queues/dead_letter.h"
#include "server/queues/queue_host.h"
#include "server/routers/routers.h"
#include "server/vhosts/control.h"

// Deletion of queues. One that is stored goes in three steps: its home loop says whether the
// conditions hold, the store forgets it, and only then its home loop empties it. Whoever wants to
// consume in between waits. A queue that was to go only if it is empty stays if a message has come
// in between, and is stored again before that is confirmed.
namespace leveret::server {

using protocol::AmqpError;

namespace {

// How long after the store has refused something it is tried again.
constexpr MonotonicMs kRetry = 1000;

}  // namespace

void Control::delete_queue(const QueueDeletion& wanted, const Reply<QueueDeleted>& reply) {
  Vhost* vhost = find_vhost(wanted.vhost);
  const auto at =
      vhost == nullptr ? decltype(vhost->queues.end()){} : vhost->queues.find(wanted.name);
  if (vhost == nullptr || at == vhost->queues.end()) {
    // It may be gone only since a moment ago.
    return wait([reply](Loop& loop) { reply(loop, {}); },
                [this, wanted, reply](const AmqpError&) { delete_queue(wanted, reply); });
  }
  QueueRecord& record = at->second;
  if (record.deleting) {
    record.after_delete.push_back([this, wanted, reply] { delete_queue(wanted, reply); });
    return;
  }
  if (record.from_arguments.delays) {
    return reply(loop_, {config::delay_queue_error(wanted.name, wanted.vhost), 0});
  }
  if (record.exclusive && record.owner != wanted.connection) {
    return reply(loop_, {config::locked_error(wanted.name, wanted.vhost), 0});
  }
  start_delete(*vhost, wanted.name, wanted.if_unused, wanted.if_empty, reply);
}

void Control::delete_idle_queue(const std::string& vhost_name, const std::string& name,
                                const QueueId& id, bool expired) {
  // Consumers that leave because the broker does are no reason to delete anything.
  if (broker_.stopping()) return;
  Vhost* vhost = find_vhost(vhost_name);
  if (vhost == nullptr) return;
  const auto at = vhost->queues.find(name);
  if (at == vhost->queues.end() || at->second.id != id) return;
  if (at->second.deleting) {
    // That may be refused, for its own conditions, and nobody says again that the queue is idle.
    at->second.after_delete.push_back([this, vhost_name, name, id, expired] {
      delete_idle_queue(vhost_name, name, id, expired);
    });
    return;
  }
  if (expired) spdlog::info("queue '{}' in vhost '{}' expired", name, vhost_name);
  const auto again = [this, vhost_name, name, id] {
    delete_idle_queue(vhost_name, name, id, /*expired=*/false);
  };
  // A consumer may have come in the meantime: then the queue stays.
  start_delete(*vhost, name, true, false, [again](Loop& loop, const QueueDeleted& result) {
    // Nobody else would notice that the store could not do it.
    if (!result.error || result.error->code != protocol::ReplyCode::kInternalError) return;
    send_to_control(loop, [again](Control& control) { control.try_later(again); });
  });
}

void Control::try_later(const std::function<void()>& call) {
  loop_.send(0, Task([call](Loop& loop) {
               loop.call_at(loop.now() + kRetry, [call](Loop& then) {
                 send_to_control(then, [call](Control&) { call(); });
               });
             }));
}

void Control::start_delete(Vhost& vhost, const std::string& name, bool if_unused, bool if_empty,
                           const Reply<QueueDeleted>& reply) {
  const auto at = vhost.queues.find(name);
  if (at == vhost.queues.end()) return reply(loop_, {});
  QueueRecord& record = at->second;
  if (record.deleting) {
    record.after_delete.push_back([this, &vhost, name, id = record.id, if_unused, if_empty, reply] {
      // The name may be that of somebody else's queue by then.
      const auto now = vhost.queues.find(name);
      if (now == vhost.queues.end() || now->second.id != id) return reply(loop_, {});
      start_delete(vhost, name, if_unused, if_empty, reply);
    });
    return;
  }
  record.deleting = true;
  const QueueRemoval removal{vhost.name, name, record.id, if_unused, if_empty, reply};
  if (record.store_id == 0) {
    loop_.send(record.id.loop, Task([removal](Loop& home) { carry_out_delete(home, removal); }));
    return;
  }
  loop_.send(record.id.loop, Task([removal](Loop& home) {
               const QueueHost* host = home.find_queue(removal.id);
               // What has died in it is still its own until it is durable elsewhere. A full disk
               // may take hours.
               if (host == nullptr || home.store_is_full()) return check_delete(home, removal);
               home.dead_letters().when_gone(host->store_key(),
                                             [&home, removal] { check_delete(home, removal); });
             }));
}

void Control::check_delete(Loop& home, const QueueRemoval& removal) {
  QueueDeleted checked;
  if (QueueHost* host = home.find_queue(removal.id)) {
    checked.error = host->refuse_delete(removal.if_unused, removal.if_empty);
    if (!checked.error) host->begin_deletion(removal.if_empty);
  }
  send_to_control(home,
                  [removal, checked](Control& control) { control.store_delete(removal, checked); });
}

void Control::end_delete(Loop& from, const QueueId& id) {
  from.send(id.loop, Task([id](Loop& home) {
              if (QueueHost* host = home.find_queue(id)) host->end_deletion(/*stays=*/true);
            }));
}

Control::QueueRecord* Control::find_deleting(const QueueRemoval& removal) {
  Vhost* vhost = find_vhost(removal.vhost);
  if (vhost == nullptr) return nullptr;
  const auto at = vhost->queues.find(removal.name);
  const bool found = at != vhost->queues.end() && at->second.id == removal.id;
  return found && at->second.deleting ? &at->second : nullptr;
}

void Control::store_delete(QueueRemoval removal, const QueueDeleted& checked) {
  QueueRecord* queue = find_deleting(removal);
  // Its creation has been taken back.
  if (queue == nullptr) return removal.reply(loop_, {});
  if (checked.error) return finish_delete(removal, checked);
  Vhost& vhost = *find_vhost(removal.vhost);
  removal.forgotten = true;
  find_what_goes(vhost, &removal);
  for (const std::string& name : removal.exchanges) {
    vhost.exchanges.at(name).leaving_with = removal.name;
  }
  record_what_goes(vhost, removal, /*stored=*/false);
  record_undo([this, removal] {
    QueueRecord* kept = find_deleting(removal);
    if (kept == nullptr) return;
    kept->deleting = false;
    let_bind(*find_vhost(removal.vhost), removal);
    // That of an exchange that is gone keeps its messages until there is one of that name again.
    kept->leaving = false;
    for (auto& again : std::exchange(kept->after_delete, {})) {
      after_roll_back_.push_back(std::move(again));
    }
  });
  wait(
      [removal](Loop& loop) {
        loop.send(removal.id.loop,
                  Task([removal](Loop& home) { carry_out_delete(home, removal); }));
      },
      [this, removal](const AmqpError& error) {
        end_delete(loop_, removal.id);
        removal.reply(loop_, {error, 0});
      });
}

void Control::carry_out_delete(Loop& home, const QueueRemoval& removal) {
  QueueDeleted result;
  if (QueueHost* host = home.find_queue(removal.id)) {
    const auto prepared = host->prepare_delete(removal.if_unused, removal.if_empty);
    result = {prepared.error, prepared.ready};
    if (!result.error) home.remove_queue(removal.id);
  }
  send_to_control(home,
                  [removal, result](Control& control) { control.finish_delete(removal, result); });
}

void Control::find_what_goes(const Vhost& vhost, QueueRemoval* removal) {
  std::vector<exchange::Binding>& bindings = removal->bindings;
  bindings = vhost.routes.bindings_to(removal->name, /*to_exchange=*/false);
  std::map<std::string, std::size_t> lost;
  // Grows as it goes.
  for (std::size_t i = 0; i < bindings.size(); ++i) {
    const std::string source = bindings[i].source;
    const auto at = vhost.exchanges.find(source);
    if (at == vhost.exchanges.end() || !at->second.auto_delete ||
        ++lost[source] < vhost.routes.source_count(source)) {
      continue;
    }
    removal->exchanges.push_back(source);
    for (exchange::Binding& to_it : vhost.routes.bindings_to(source, /*to_exchange=*/true)) {
      bindings.push_back(std::move(to_it));
    }
  }
}

void Control::record_what_goes(const Vhost& vhost, const QueueRemoval& removal, bool stored) {
  const auto note = [this, stored](config::Change put) {
    record(stored ? std::move(put) : config::removal(std::move(put)));
  };
  const auto queue = vhost.queues.find(removal.name);
  const bool there = queue != vhost.queues.end() && queue->second.id == removal.id;
  if (there) note(put_change(vhost, removal.name, queue->second));
  for (const std::string& name : removal.exchanges) {
    const auto at = vhost.exchanges.find(name);
    if (at != vhost.exchanges.end() && is_stored(at->second)) note(put_change(vhost, at->second));
  }
  for (const exchange::Binding& binding : removal.bindings) {
    if (vhost.routes.contains(binding) && is_stored(vhost, binding)) {
      note(put_change(vhost, binding));
    }
  }
}

void Control::let_bind(Vhost& vhost, const QueueRemoval& removal) {
  for (const std::string& name : removal.exchanges) {
    const auto at = vhost.exchanges.find(name);
    if (at != vhost.exchanges.end()) at->second.leaving_with.clear();
  }
}

void Control::store_again(const QueueRemoval& removal, const std::function<void(Loop&)>& then) {
  Vhost* vhost = find_vhost(removal.vhost);
  const auto queue =
      vhost == nullptr ? decltype(vhost->queues.end()){} : vhost->queues.find(removal.name);
  if (vhost == nullptr || queue == vhost->queues.end() || queue->second.id != removal.id) return;
  const auto again = [this, removal] { store_again(removal, [](Loop&) {}); };
  if (queue->second.deleting) {
    queue->second.after_delete.push_back(again);
    return;
  }
  record_what_goes(*vhost, removal, /*stored=*/true);
  wait(
      [removal, then](Loop& loop) {
        end_delete(loop, removal.id);
        then(loop);
      },
      [this, removal, then, again](const AmqpError&) {
        spdlog::error(
            "queue '{}' in vhost '{}', which is not deleted after all, could not be stored again; "
            "confirms wait until it is",
            removal.name, removal.vhost);
        then(loop_);
        try_later(again);
      });
}

void Control::finish_delete(const QueueRemoval& removal, const QueueDeleted& result) {
  QueueRecord* queue = find_deleting(removal);
  if (queue == nullptr) return removal.reply(loop_, result);
  Vhost& vhost = *find_vhost(removal.vhost);
  const auto waiting = std::exchange(queue->after_delete, {});
  let_bind(vhost, removal);
  const auto reply = [reply = removal.reply, result](Loop& loop) { reply(loop, result); };
  if (result.error) {
    queue->deleting = false;
    if (removal.forgotten) {
      store_again(removal, reply);
    } else {
      wait(reply, [this, reply](const AmqpError&) { reply(loop_); });
    }
  } else {
    if (queue->exclusive) {
      const auto owner = connections_.find(queue->owner);
      if (owner != connections_.end()) owner->second.exclusive_queues.erase(removal.name);
    }
    slots_[removal.id.loop].free.push_back(removal.id.index);
    // The store has forgotten them before, or never had them.
    Removal with_it;
    with_it.bindings = vhost.routes.remove_queue(removal.name);
    vhost.queues.erase(removal.name);
    routers_->note_queue_gone(removal.id);
    take_unbound(vhost, &with_it);
    // An exchange may have got another binding since the store forgot it.
    if (removal.forgotten) record_what_goes(vhost, removal, /*stored=*/true);
    // What the store has forgotten stays away.
    std::erase_if(with_it.exchanges, [&removal](const ExchangeRecord& exchange) {
      const auto& gone = removal.exchanges;
      return std::find(gone.begin(), gone.end(), exchange.spec.name) != gone.end();
    });
    record_undo([this, &vhost, removal, with_it] {
      restore(vhost, with_it);
      if (!removal.forgotten) return;
      after_roll_back_.emplace_back(
          [this, &vhost, removal] { record_what_goes(vhost, removal, /*stored=*/true); });
    });
    changed(vhost);
    // The routes are right by the time of the answer.
    wait(reply, [this, reply](const AmqpError&) { reply(loop_); });
  }
  for (const auto& again : waiting) again();
}

}  // namespace leveret::server
