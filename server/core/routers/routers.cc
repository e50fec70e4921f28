#include "server/core/routers/routers.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "config/model/refusals.h"
#include "exchange/types/delayed.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/control/queues/queues.h"
#include "server/core/queues/home_queues.h"
#include "server/core/routers/control_queue_reader.h"
#include "server/core/routers/router_messages.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

constexpr std::int64_t kTickIntervalMaxMs = 1000;
// Subscriptions that end at about the same time share a transaction.
constexpr std::int64_t kTickIntervalMinMs = 10;
constexpr MonotonicMs kCountsIntervalMs = 10000;

}  // namespace

Routers::Routers(Control& control) : loop_(control.loop), control_(control) {
  control.watcher = this;
}

ErrorResult Routers::prepare(Vhost& vhost, const ExchangeDeclaration& wanted) {
  loop_.assert_home();
  return ensure_control_queue(vhost, wanted.name, wanted.router);
}

const ExchangeRecord* Routers::find(const RouterName& name) {
  const Vhost* vhost = control_.vhosts.find(name.vhost);
  if (vhost == nullptr) return nullptr;
  const auto at = vhost->exchanges.find(name.exchange);
  return at == vhost->exchanges.end() || !is_router(at->second.spec) ? nullptr : &at->second;
}

ErrorResult Routers::create_durable_queue(Vhost& vhost, const std::string& name) {
  QueueDeclaration wanted;
  wanted.vhost = vhost.name;
  wanted.name = name;
  wanted.loop = control_.homes.take_home();
  wanted.durable = true;
  wanted.arguments = arguments_of(vhost, wanted, nullptr);
  return create_queue(control_, vhost, wanted);
}

ErrorResult Routers::ensure_control_queue(Vhost& vhost, const std::string& exchange,
                                          const config::RouterSettings& settings) {
  const std::string& name = settings.control_queue;
  if (name.empty()) return std::nullopt;
  const auto queue = vhost.queues.find(name);
  if (queue == vhost.queues.end()) return create_durable_queue(vhost, name);
  if (queue->second.from_arguments->holds_discards) return discarded_queue_error(vhost.name);
  if (queue->second.exclusive) return config::locked_error(name, vhost.name);
  const auto reader = readers_.find(queue->second.id);
  if (reader == readers_.end() || reader->second.exchange == exchange) return std::nullopt;
  return config::precondition_error("queue '" + name + "' in vhost '" + vhost.name +
                                    "' is the control queue of exchange '" +
                                    reader->second.exchange + "'");
}

void Routers::note_changed(const Vhost& vhost, const exchange::ExchangeSpec& spec) {
  loop_.assert_home();
  if (is_router(spec)) changed_.insert({vhost.name, spec.name});
}

void Routers::note_queue_gone(const QueueId& id) {
  loop_.assert_home();
  if (const auto at = readers_.find(id); at != readers_.end()) changed_.insert(at->second);
}

void Routers::finish_turn() {
  loop_.assert_home();
  // At startup, remove the subscriptions that expired during the downtime before they get a
  // message.
  if (!control_.turn.started()) {
    for (auto& [name, vhost] : control_.vhosts.all()) expire_subscriptions(*vhost);
  }
  for (const RouterName& name : std::exchange(changed_, {})) reconcile(name);
}

void Routers::reconcile(const RouterName& name) {
  const ExchangeRecord* router = find(name);
  RouterState& state = routers_[name];
  if (router == nullptr) {
    move_reader(name, &state, std::nullopt);
    routers_.erase(name);
    return;
  }
  const config::RouterSettings& settings = router->spec.router;
  const bool is_new = std::exchange(state.counters, router->spec.counters) != router->spec.counters;
  const config::RouterSettings before = std::exchange(state.settings, settings);
  move_reader(name, &state, find_control_queue(name, &state));
  find_statistics(name, &state);
  if (is_new) {
    state.subscribers.clear();
    state.refused.clear();
    schedule_tick(control_.vhosts.find(name.vhost)->routes.next_expiry_ms());
  }
  const bool must_announce = is_new || before.control_queue != settings.control_queue ||
                             before.announce_exchange != settings.announce_exchange;
  if (!must_announce || !settings.announce_exchange) return;
  control_.turn.wait([name, settings, event = control_.turn.started() ? "declared" : "started"](
                         Loop& loop) { announce(loop, name, settings, event); },
                     [](const protocol::AmqpError&) {});
}

std::optional<QueueId> Routers::find_control_queue(const RouterName& name, RouterState* state) {
  if (state->settings.control_queue.empty()) return std::nullopt;
  Vhost& vhost = *control_.vhosts.find(name.vhost);
  if (vhost.leaving) return std::nullopt;
  const ErrorResult error = ensure_control_queue(vhost, name.exchange, state->settings);
  const std::string before = std::exchange(state->last_error, error ? error->text : "");
  if (!error) return vhost.queues.at(state->settings.control_queue).id;
  if (before != error->text) {
    log_of(LogArea::kDefinitions)
        .error("router '{}' in vhost '{}' has no control queue: {}", name.exchange, name.vhost,
               error->text);
  }
  return std::nullopt;
}

void Routers::move_reader(const RouterName& name, RouterState* state, std::optional<QueueId> to) {
  const std::optional<QueueId> from = std::exchange(state->control_queue, to);
  if (from == to) return;
  if (from) {
    readers_.erase(*from);
    tell_queue(loop_, *from, [](QueueHost& host) { host.cancel_inner(); });
  }
  if (to) {
    readers_[*to] = name;
    loop_.send(to->loop, Task([id = *to, name](Loop& home) {
                 QueueHost* host = queues_of(home).find(id);
                 if (host == nullptr) return;
                 host->consume_inner(std::make_shared<ControlQueueReader>(home, *host, name));
               }));
  }
  std::vector<QueueId> all;
  for (const auto& [id, router] : readers_) {
    if (router.vhost == name.vhost) all.push_back(id);
  }
  Vhost* vhost = control_.vhosts.find(name.vhost);
  if (vhost == nullptr) return;
  vhost->routes.set_control_queues(std::move(all));
  control_.turn.changed(*vhost);
}

void Routers::schedule_tick(std::int64_t wall_ms) {
  const MonotonicMs due =
      loop_.now() + std::clamp(wall_ms - loop_.wall_ms(), kTickIntervalMinMs, kTickIntervalMaxMs);
  if (tick_at_ && *tick_at_ <= due) return;
  tick_at_ = due;
  loop_.call_at(due, [this, due](Loop&) {
    if (tick_at_ == due) tick();
  });
}

void Routers::tick() {
  tick_at_.reset();
  if (routers_.empty() || loop_.loops().stopping()) return;
  for (auto& [name, vhost] : control_.vhosts.all()) {
    expire_subscriptions(*vhost);
    schedule_tick(vhost->routes.next_expiry_ms());
  }
  for (auto& [name, state] : routers_) {
    log_counts(name, &state);
    sample_rules(&state);
    // Retry a control queue that could not be declared or stored.
    if (!state.settings.control_queue.empty()) changed_.insert(name);
  }
}

void Routers::log_counts(const RouterName& name, RouterState* state) {
  const exchange::RouterCounters& counters = *state->counters;
  // Messages that match no rule are not logged, because that is normal for a filter.
  const std::array counts{counters.malformed.load(), counters.bodies_too_large.load()};
  if (counts == state->logged_counts || loop_.now() < state->log_again_at) return;
  state->logged_counts = counts;
  state->log_again_at = loop_.now() + kCountsIntervalMs;
  log_of(LogArea::kDefinitions)
      .warn(
          "router '{}' in vhost '{}' so far: {} refused control messages, {} bodies too large to "
          "examine",
          name.exchange, name.vhost, counts[0], counts[1]);
}

}  // namespace leveret::server
