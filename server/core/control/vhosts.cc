#include "server/core/control/vhosts.h"

#include <cstddef>
#include <memory>
#include <vector>

#include "config/model/exchange_types.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/routes/exchanges.h"
#include "server/core/queues/publish/stored_keys.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// REQUIRES: the vhost has no queue.
void erase_vhost(Control& control, const std::string& name) {
  const std::shared_ptr<Vhost> vhost = control.vhosts.take(name);
  Removal removal;
  while (!vhost->exchanges.empty()) {
    const std::string first = vhost->exchanges.begin()->first;
    take_exchange(control, *vhost, first, &removal);
  }
  control.turn.record(config::removal(config::put_vhost(vhost->definition, vhost->origin)));
  control.turn.removed(name);
  control.turn.record_undo([&control, vhost, removal] {
    vhost->leaving = false;
    restore(control, control.vhosts.put(vhost), removal);
  });
}

// An exchange must not outlive its delay queue or its key queue, which therefore goes with it.
void delete_delayed_exchanges(Control& control, const Vhost& vhost) {
  std::vector<std::string> names;
  for (const auto& [name, exchange] : vhost.exchanges) {
    if (exchange.spec.delay_queue || vhost.queues.contains(key_queue_name(name)))
      names.push_back(name);
  }
  for (const std::string& name : names) {
    delete_exchange(control, vhost.name, name, /*if_unused=*/false,
                    [](Loop&, const ErrorResult&) {});
  }
}

void set_vhost_definition(Control& control, Vhost& vhost,
                          const config::VhostDefinition& definition) {
  if (vhost.definition.tracing != definition.tracing) {
    vhost.routes.set_tracing(definition.tracing);
    control.turn.changed(vhost);
    log_of(LogArea::kDefinitions)
        .info("tracing is {} in vhost '{}'", definition.tracing ? "on" : "off", vhost.name);
  }
  vhost.definition = definition;
  vhost.account->set_limits(definition.limits);
}

}  // namespace

void put_vhost(Control& control, const config::VhostDefinition& definition, config::Origin origin) {
  Vhost* vhost = control.vhosts.find(definition.name);
  const config::Change change = config::put_vhost(definition, origin);
  if (vhost != nullptr && config::put_vhost(vhost->definition, vhost->origin).row == change.row) {
    set_vhost_definition(control, *vhost, definition);  // not all of it is in the row
    return;
  }
  control.turn.record(change);
  const bool is_new = vhost == nullptr;
  if (is_new) {
    const auto fresh = std::make_shared<Vhost>();
    fresh->name = definition.name;
    fresh->account = control.accounts.of(definition.name);
    fresh->broker_queue_type = control.default_queue_type;
    vhost = &control.vhosts.put(fresh);
  }
  set_vhost_definition(control, *vhost, definition);
  vhost->origin = origin;
  if (!is_new) return;
  // These exchanges come with the vhost, and stay even if it cannot be stored.
  const Turn::Recording recording(control.turn, false);
  const auto predeclare = [&](const config::PredeclaredExchange& exchange) {
    ExchangeDeclaration wanted;
    wanted.vhost = definition.name;
    wanted.name = exchange.name;
    wanted.type = exchange.type;
    wanted.durable = true;
    wanted.internal = exchange.internal;
    put_exchange(control, *vhost, wanted, *exchange::parse_exchange_type(exchange.type),
                 std::nullopt);
  };
  for (const auto& exchange : config::kPredeclaredExchanges) predeclare(exchange);
  if (definition.name == control.event_vhost) predeclare({config::kEventExchange, "topic", true});
  control.turn.changed(*vhost);
}

void remove_vhost(Control& control, const std::string& name, const Reply<ErrorResult>& reply) {
  const auto again =
      control.turn.with_actor([&control, name, reply] { remove_vhost(control, name, reply); });
  const std::size_t changes_before = control.turn.change_count();
  Vhost* vhost = control.vhosts.find(name);
  if (vhost == nullptr || vhost->queues.empty()) {
    if (vhost != nullptr) erase_vhost(control, name);
    return control.turn.wait(changes_before, reply, again);
  }
  vhost->leaving = true;
  const auto go_on = [&control, name, reply, again](const ErrorResult& error) {
    if (!error) return again();
    if (Vhost* same = control.vhosts.find(name)) {
      same->leaving = false;
      review_discarded_queue(control, *same);
    }
    reply(control.loop, error);
  };
  delete_delayed_exchanges(control, *vhost);
  const auto delete_all_queues = [&control, name, go_on] {
    Vhost* same = control.vhosts.find(name);
    if (same == nullptr) return go_on(std::nullopt);
    std::vector<std::string> queues;
    queues.reserve(same->queues.size());
    for (const auto& [queue, record] : same->queues) queues.push_back(queue);
    delete_queues(control, *same, queues, go_on);
  };
  control.turn.wait_here(control.turn.with_actor(delete_all_queues), go_on);
}

}  // namespace leveret::server
