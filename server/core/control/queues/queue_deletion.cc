#include "server/core/control/queues/queue_deletion.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "config/model/refusals.h"
#include "server/core/control/loading/rows.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/control/queues/queues.h"
#include "server/core/control/queues/waiting_queues.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/discards/discard_keeper.h"
#include "server/core/queues/discards/discarded_format.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/publish/stored_keys.h"
#include "server/runtime/loop/ask.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// Runs call() a while after the database has refused something.
void try_later(Control& control, const std::function<void()>& call) {
  constexpr MonotonicMs kRetryMs = 1000;
  control.loop.call_at(control.loop.now() + kRetryMs, [call](Loop&) { call(); });
}

QueueRecord* find_queue(Control& control, const std::string& vhost_name, const std::string& name) {
  Vhost* vhost = control.vhosts.find(vhost_name);
  return vhost == nullptr ? nullptr : vhost->find_queue(name);
}

// One deletion, from its first look at the queue to its answer. It lives as long as a step of it is
// under way. Steps run on the control loop, but for those that are given the queue's home.
class QueueDeletion : public std::enable_shared_from_this<QueueDeletion> {
 public:
  QueueDeletion(Control& control, DeleteQueue wanted, const QueueId& id, Reply<QueueDeleted> reply)
      : control_(control), wanted_(std::move(wanted)), id_(id), reply_(std::move(reply)) {}

  // Waits for a deletion that has begun before.
  void start();

 private:
  using AtHome = void (QueueDeletion::*)(Loop&, const Reply<QueueDeleted>&);
  using Back = void (QueueDeletion::*)(const QueueDeleted&);
  void ask_home(AtHome question, Back then);

  // The steps in their order; a queue that is not stored has only the last three.
  void check(Loop& home, const Reply<QueueDeleted>& reply);
  void forget(const QueueDeleted& checked);
  void await_arrivals(Loop& home, const Reply<QueueDeleted>& reply);
  void carry_out(Loop& home, const Reply<QueueDeleted>& reply);
  void finish(const QueueDeleted& result);

  // Whether the messages go to the queue leveret.discarded.
  bool keeps_messages(Loop& home, QueueHost& host) const;
  // See RouteTables::leaving_queues. REQUIRES: find().
  void set_leaving(bool is_leaving) const;
  void undo_forget();
  void erase(Vhost& vhost);
  // The database has forgotten a queue that stays. Tries until it has it again; then() runs after
  // the first try.
  void store_again(const Task& then);
  void tell_home_it_stays(Loop& from) const;
  // Null: the queue is gone, and its name may be another's.
  QueueRecord* find() const;
  // REQUIRES: find().
  Vhost& own_vhost() const { return *control_.vhosts.find(wanted_.vhost); }
  // Finds the queue's bindings, auto-delete exchanges that have no others, and so on.
  void find_what_goes(const Vhost& vhost);
  // Has what is left of these stored, or else forgotten.
  void record_what_goes(const Vhost& vhost, bool stored);
  // The exchanges may get other bindings again, if they are still there.
  void let_bind(Vhost& vhost);

  Control& control_;
  const DeleteQueue wanted_;
  const QueueId id_;
  const Reply<QueueDeleted> reply_;
  const std::string actor_ = control_.turn.actor();
  bool with_vhost_ = false;    // The vhost is deleted, too.
  std::uint64_t drained_ = 0;  // ready messages that check() has taken; used on the queue's loop
  bool forgotten_ = false;     // by the database, with these:
  std::vector<std::string> exchanges_;
  std::vector<exchange::Binding> bindings_;
};

QueueRecord* QueueDeletion::find() const {
  QueueRecord* queue = find_queue(control_, wanted_.vhost, wanted_.name);
  return queue != nullptr && queue->id == id_ ? queue : nullptr;
}

void QueueDeletion::ask_home(AtHome question, Back then) {
  const auto self = shared_from_this();
  ask<QueueDeleted>(
      control_.loop, id_.loop, std::bind_front(question, self),
      [self, then](Loop&, const QueueDeleted& result) { std::invoke(then, self, result); });
}

void QueueDeletion::start() {
  QueueRecord* queue = find();
  if (queue == nullptr) return reply_(control_.loop, {});
  if (std::exchange(queue->deleting, true)) {
    return queue->after_delete.push_back([self = shared_from_this()] { self->start(); });
  }
  with_vhost_ = own_vhost().leaving;
  if (queue->store_id != 0) return ask_home(&QueueDeletion::check, &QueueDeletion::forget);
  set_leaving(true);
  const auto next = [self = shared_from_this()] {
    self->ask_home(&QueueDeletion::await_arrivals, &QueueDeletion::finish);
  };
  control_.turn.wait_here(next, [next](const protocol::AmqpError&) { next(); });
}

void QueueDeletion::set_leaving(bool is_leaving) const {
  if (!is_routable(wanted_.name, *find())) return;
  own_vhost().routes.set_leaving(id_, is_leaving);
  control_.turn.changed(own_vhost());
}

bool QueueDeletion::keeps_messages(Loop& home, QueueHost& host) const {
  constexpr DiscardReason kReason = DiscardReason::kQueueDeleted;
  return host.core().departures().keeps(kReason) && !with_vhost_ &&
         !queues_of(home).waiting_queues().target_intends(id_, {kReason});
}

void QueueDeletion::check(Loop& home, const Reply<QueueDeleted>& reply) {
  const auto look = [this, self = shared_from_this(), &home, reply] {
    QueueHost* host = queues_of(home).find(id_);
    if (host == nullptr) return reply(home, {});
    if (auto error = host->refuse_delete(wanted_.if_unused, wanted_.if_empty))
      return reply(home, {std::move(error)});
    host->begin_deletion(wanted_.if_empty);
    const auto drained = [self, &home, reply](std::uint64_t ready) {
      self->drained_ = ready;
      reply(home, {});
    };
    // With if-empty the deletion may still be refused, so the unacked messages must stay.
    const bool is_draining = !wanted_.if_empty && keeps_messages(home, *host) &&
                             queues_of(home).keeper()->drains().start(
                                 *host, DiscardReason::kQueueDeleted, actor_, drained);
    if (!is_draining) reply(home, {});
  };
  // What has died in the queue is still its own until it is durable elsewhere. On a full disk that
  // may take hours, and the deletion may be what frees the disk.
  const QueueHost* host = queues_of(home).find(id_);
  if (host == nullptr || store_is_full(home)) return look();
  queues_of(home).dead_letters().when_gone(host->store_key(), look);
}

void QueueDeletion::forget(const QueueDeleted& checked) {
  const QueueRecord* queue = find();
  // The queue's creation has been taken back.
  if (queue == nullptr || !queue->deleting) return reply_(control_.loop, {});
  if (checked.error) return finish(checked);
  Vhost& vhost = own_vhost();
  forgotten_ = true;
  find_what_goes(vhost);
  for (const std::string& name : exchanges_) vhost.exchanges.at(name).leaving_with = wanted_.name;
  record_what_goes(vhost, /*stored=*/false);
  set_leaving(true);
  const auto self = shared_from_this();
  control_.turn.record_undo([self] { self->undo_forget(); });
  control_.turn.wait_here(
      [self] { self->ask_home(&QueueDeletion::await_arrivals, &QueueDeletion::finish); },
      [this, self](const protocol::AmqpError& error) {
        tell_home_it_stays(control_.loop);
        reply_(control_.loop, {error, 0});
      });
}

void QueueDeletion::undo_forget() {
  QueueRecord* queue = find();
  if (queue == nullptr || !std::exchange(queue->deleting, false)) return;
  set_leaving(false);
  let_bind(own_vhost());
  // The delay queue of an exchange that is gone keeps its messages for the next one of that name.
  queue->leaving = false;
  for (auto& again : std::exchange(queue->after_delete, {})) {
    control_.turn.after_roll_back(std::move(again));
  }
}

// No loop sends another message for this queue alone. An answer comes behind those that it has
// routed already.
void QueueDeletion::await_arrivals(Loop& home, const Reply<QueueDeleted>& reply) {
  // On a full disk a loop may not answer, and the deletion may be what frees the disk.
  constexpr MonotonicMs kPatienceMs = 1000;
  if (home.loops().count() == 1 || store_is_full(home)) return carry_out(home, reply);
  const auto timer = std::make_shared<TimerId>();
  const auto go_on = [self = shared_from_this(), reply, timer](Loop& same) {
    if (std::exchange(*timer, {})) self->carry_out(same, reply);
  };
  *timer = home.call_at(home.now() + kPatienceMs, go_on);
  std::set<std::uint16_t> loops;
  for (std::uint16_t i = 0; i < home.loops().count(); ++i) loops.insert(i);
  const auto question = [](Loop& asked, const Reply<Done>& back) {
    queues_of(asked).reserving_commits().when_ended([&asked, back] { back(asked, {}); });
  };
  ask_each<Done>(home, loops, question, [go_on, timer](Loop& same, const auto&) {
    same.cancel_timer(*timer);
    go_on(same);
  });
}

void QueueDeletion::carry_out(Loop& home, const Reply<QueueDeleted>& reply) {
  QueueHost* host = queues_of(home).find(id_);
  if (host == nullptr) return reply(home, {});
  if (auto error = host->refuse_delete(wanted_.if_unused, wanted_.if_empty))
    return reply(home, {std::move(error)});
  const bool keeps = keeps_messages(home, *host);
  if (!keeps) host->core().departures().set_kept_reasons({});
  const std::uint64_t ready = drained_ + host->prepare_delete(false, false, actor_).ready;
  const queue::store::QueueKey key = host->store_key();
  queues_of(home).remove(id_);
  const auto answer = [&home, reply, ready] { reply(home, {std::nullopt, ready}); };
  if (!keeps || store_is_full(home)) return answer();
  queues_of(home).dead_letters().when_gone(key, answer);
}

void QueueDeletion::finish(const QueueDeleted& result) {
  QueueRecord* queue = find();
  if (queue == nullptr || !std::exchange(queue->deleting, false)) {
    return reply_(control_.loop, result);
  }
  const auto waiting = std::exchange(queue->after_delete, {});
  set_leaving(false);
  let_bind(own_vhost());
  if (!result.error) erase(own_vhost());
  if (!result.error && wanted_.name == kDiscardedQueue)
    review_discarded_queue(control_, own_vhost());
  const auto answer = [reply = reply_, result](Loop& loop) { reply(loop, result); };
  if (result.error && forgotten_) {
    store_again(answer);
  } else {
    // The routes are right by the time of the answer.
    control_.turn.wait(answer, [&here = control_.loop, answer](const auto&) { answer(here); });
  }
  for (const auto& again : waiting) again();
}

void QueueDeletion::erase(Vhost& vhost) {
  const Turn::Acting acting(control_.turn, actor_);
  // The database has forgotten these bindings before, or never had them.
  Removal with_it{{}, erase_queue(control_, vhost, wanted_.name)};
  control_.watcher->note_queue_gone(id_);
  drop_waiting_queue(control_, vhost, wanted_.name);
  take_unbound(control_, vhost, &with_it);
  // An exchange may have got another binding since the database forgot it.
  if (forgotten_) record_what_goes(vhost, /*stored=*/true);
  // What the database has forgotten stays away.
  std::erase_if(with_it.exchanges, [this](const ExchangeRecord& exchange) {
    return std::find(exchanges_.begin(), exchanges_.end(), exchange.spec.name) != exchanges_.end();
  });
  control_.turn.record_undo(vhost, [this, self = shared_from_this(), with_it](Vhost& same) {
    restore(control_, same, with_it);
    if (!forgotten_) return;
    control_.turn.after_roll_back([this, self] {
      if (const Vhost* still = control_.vhosts.find(wanted_.vhost)) {
        record_what_goes(*still, /*stored=*/true);
      }
    });
  });
}

void QueueDeletion::store_again(const Task& then) {
  QueueRecord* queue = find();
  if (queue == nullptr) return;
  const auto self = shared_from_this();
  const auto again = [self] { self->store_again([](Loop&) {}); };
  if (queue->deleting) return queue->after_delete.push_back(again);
  record_what_goes(own_vhost(), /*stored=*/true);
  control_.turn.wait(
      [self, then](Loop& loop) {
        self->tell_home_it_stays(loop);
        then(loop);
      },
      [this, self, then, again](const protocol::AmqpError&) {
        log_of(LogArea::kDefinitions)
            .error(
                "queue '{}' in vhost '{}', whose deletion was cancelled, could not be stored "
                "again; confirms wait until it is",
                wanted_.name, wanted_.vhost);
        then(control_.loop);
        try_later(control_, again);
      });
}

void QueueDeletion::tell_home_it_stays(Loop& from) const {
  tell_queue(from, id_, [](QueueHost& host) { host.end_deletion(/*stays=*/true); });
}

void QueueDeletion::find_what_goes(const Vhost& vhost) {
  bindings_ = vhost.routes.bindings_to(wanted_.name, /*to_exchange=*/false);
  std::map<std::string, std::size_t> lost;
  // The list grows while it is walked.
  for (std::size_t i = 0; i < bindings_.size(); ++i) {
    const std::string source = bindings_[i].source;
    const auto at = vhost.exchanges.find(source);
    if (at == vhost.exchanges.end() || !at->second.auto_delete ||
        ++lost[source] < vhost.routes.source_count(source)) {
      continue;
    }
    exchanges_.push_back(source);
    for (exchange::Binding& to_it : vhost.routes.bindings_to(source, /*to_exchange=*/true)) {
      bindings_.push_back(std::move(to_it));
    }
  }
}

void QueueDeletion::record_what_goes(const Vhost& vhost, bool stored) {
  const auto note = [this, stored](config::Change put) {
    control_.turn.record(stored ? std::move(put) : config::removal(std::move(put)));
  };
  const auto queue = vhost.queues.find(wanted_.name);
  const bool there = queue != vhost.queues.end() && queue->second.id == id_;
  if (there) note(put_change(vhost, wanted_.name, queue->second));
  for (const std::string& name : exchanges_) {
    const auto at = vhost.exchanges.find(name);
    if (at != vhost.exchanges.end() && is_stored(at->second)) note(put_change(vhost, at->second));
  }
  for (const exchange::Binding& binding : bindings_) {
    if (vhost.routes.contains(binding) && is_stored(vhost, binding)) {
      note(put_change(vhost, binding));
    }
  }
}

void QueueDeletion::let_bind(Vhost& vhost) {
  for (const std::string& name : exchanges_) {
    const auto at = vhost.exchanges.find(name);
    if (at != vhost.exchanges.end()) at->second.leaving_with.clear();
  }
}

}  // namespace

void delete_queue(Control& control, const DeleteQueue& wanted, const Reply<QueueDeleted>& reply) {
  const auto again = [&control, wanted, reply] { delete_queue(control, wanted, reply); };
  QueueRecord* queue = find_queue(control, wanted.vhost, wanted.name);
  if (queue == nullptr) {
    // The queue may be gone only since a moment ago.
    return control.turn.wait([reply](Loop& loop) { reply(loop, {}); },
                             [again](const protocol::AmqpError&) { again(); });
  }
  if (queue->deleting) return queue->after_delete.push_back(again);
  if (queue->from_arguments->holds_discards && !wanted.by_administrator)
    return reply(control.loop, {discarded_queue_error(wanted.vhost), 0});
  if (is_waiting_queue(wanted.name)) {
    return reply(control.loop,
                 {make_error(protocol::ReplyCode::kAccessRefused,
                             "queue '" + wanted.name + "' in vhost '" + wanted.vhost +
                                 "' holds messages for another queue; delete that queue instead"),
                  0});
  }
  if (queue->from_arguments->delays) {
    return reply(control.loop, {config::delay_queue_error(wanted.name, wanted.vhost), 0});
  }
  if (is_key_queue(wanted.name)) {
    return reply(control.loop,
                 {make_error(protocol::ReplyCode::kAccessRefused,
                             "queue '" + wanted.name + "' in vhost '" + wanted.vhost +
                                 "' holds the keys of an exchange; delete the exchange instead"),
                  0});
  }
  if (queue->exclusive && queue->owner != wanted.connection) {
    return reply(control.loop, {config::locked_error(wanted.name, wanted.vhost), 0});
  }
  std::make_shared<QueueDeletion>(control, wanted, queue->id, reply)->start();
}

void delete_idle_queue(Control& control, const std::string& vhost_name, const std::string& name,
                       const QueueId& id, bool expired) {
  // Consumers that leave because the broker does are no reason to delete anything.
  if (control.loop.loops().stopping()) return;
  QueueRecord* queue = find_queue(control, vhost_name, name);
  if (queue == nullptr || queue->id != id) return;
  const auto again = [&control, vhost_name, name, id](bool log) {
    delete_idle_queue(control, vhost_name, name, id, log);
  };
  // The other deletion may be refused, and nobody would say again that the queue is idle.
  if (queue->deleting) return queue->after_delete.push_back([again, expired] { again(expired); });
  if (expired)
    log_of(LogArea::kDefinitions).info("queue '{}' in vhost '{}' expired", name, vhost_name);
  // No client waits for this, so nobody else would notice that the database could not do it.
  const auto retry = [&control, again](Loop&, const QueueDeleted& result) {
    if (!result.error || result.error->code != protocol::ReplyCode::kInternalError) return;
    try_later(control, [again] { again(false); });
  };
  // A consumer may have come in the meantime: then the queue stays.
  const DeleteQueue wanted{vhost_name, name, {}, /*if_unused=*/true, /*if_empty=*/false};
  const auto reply = reply_to<QueueDeleted>(control.loop.index(), retry);
  std::make_shared<QueueDeletion>(control, wanted, id, reply)->start();
}

void await_deletions(Control& control, const std::string& vhost_name,
                     std::vector<std::string> names, const Reply<Done>& reply) {
  for (; !names.empty(); names.pop_back()) {
    QueueRecord* queue = find_queue(control, vhost_name, names.back());
    if (queue == nullptr || !queue->deleting) continue;
    queue->after_delete.emplace_back(
        [&control, vhost_name, rest = std::move(names), reply]() mutable {
          await_deletions(control, vhost_name, std::move(rest), reply);
        });
    return;
  }
  control.turn.wait_for_pending(
      [reply](Loop& loop) { reply(loop, {}); },
      [&control, reply](const protocol::AmqpError&) { reply(control.loop, {}); });
}

void delete_queues(Control& control, Vhost& vhost, const std::vector<std::string>& names,
                   const std::function<void(const ErrorResult&)>& then) {
  if (names.empty()) return then(std::nullopt);
  const auto left = std::make_shared<std::size_t>(names.size());
  const auto error = std::make_shared<ErrorResult>();
  const auto reply = reply_to<QueueDeleted>(control.loop.index(),
                                            [left, error, then](Loop&, const QueueDeleted& result) {
                                              if (result.error) *error = result.error;
                                              if (--*left == 0) then(*error);
                                            });
  for (const std::string& name : names) {
    const DeleteQueue wanted{vhost.name, name, {}};
    std::make_shared<QueueDeletion>(control, wanted, vhost.queues.at(name).id, reply)->start();
  }
}

void note_forced_close(Control& control, ConnectionId id) {
  const Connections::Connection* connection = control.connections.find(id);
  if (connection == nullptr) return;
  for (const std::string& name : connection->exclusive_queues) {
    const QueueRecord* queue = find_queue(control, connection->info.vhost, name);
    if (queue == nullptr) continue;
    tell_queue(control.loop, queue->id, [](QueueHost& host) {
      host.blame_broker("the broker closed the connection that owned this exclusive queue");
    });
  }
}

void close_connection(Control& control, ConnectionId id, const Reply<Done>& reply) {
  const auto connection = control.connections.take(id);
  Vhost* vhost = connection ? control.vhosts.find(connection->info.vhost) : nullptr;
  if (vhost == nullptr) return reply(control.loop, {});
  const Turn::Acting acting(control.turn, connection->info.user);
  const std::set<std::string>& names = connection->exclusive_queues;
  delete_queues(control, *vhost, {names.begin(), names.end()},
                [&control, reply](const ErrorResult&) { reply(control.loop, {}); });
}

}  // namespace leveret::server
