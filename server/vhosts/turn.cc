#include <atomic>
#include <spdlog/spdlog.h>
#include <utility>

#include "exchange/delayed.h"
#include "server/queues/queue_host.h"
#include "server/routers/routers.h"
#include "server/vhosts/control.h"

// The way of a turn's changes to the store and to the loops, and back if they cannot be stored.
namespace leveret::server {

using protocol::AmqpError;

void Control::record(config::Change change) {
  if (store_ != nullptr && recording_) turn_.changes.push_back(std::move(change));
}

void Control::record_undo(std::function<void()> undo) {
  if (store_ != nullptr && recording_) turn_.undo.push_back(std::move(undo));
}

void Control::wait(std::function<void(Loop&)> done, std::function<void(const AmqpError&)> refused) {
  turn_.waiting.push_back({std::move(done), std::move(refused)});
}

void Control::wait(std::size_t changes_before, const Reply<ErrorResult>& reply,
                   const std::function<void()>& again) {
  const bool stores = turn_.changes.size() > changes_before;
  wait([reply](Loop& loop) { reply(loop, std::nullopt); },
       [this, reply, again, stores](const AmqpError& error) {
         stores ? reply(loop_, error) : again();
       });
}

void Control::when_installed(const std::function<void(Loop&)>& then) {
  wait(then, [this, then](const AmqpError&) { when_installed(then); });
}

bool Control::finish_turn() {
  routers_->finish_turn();
  if (!any_changed_ && turn_.waiting.empty() && turn_.changes.empty() && turn_.settings.empty()) {
    return false;
  }
  for (auto& [name, vhost] : vhosts_) {
    if (std::exchange(vhost->changed, false)) {
      turn_.routes.emplace_back(name, vhost->routes.snapshot());
    }
  }
  any_changed_ = false;
  ControlTurn turn = std::exchange(turn_, {});
  if (turn.changes.empty() && storing_.empty()) {
    distribute(std::move(turn));
    return true;
  }
  // Also without changes of its own: it may build on those of a turn before.
  auto changes = std::exchange(turn.changes, {});
  storing_.push_back(std::move(turn));
  store_->submit(std::move(changes), [this, epoch = epoch_](const auto& error) {
    std::vector<Mail> mails;
    mails.emplace_back(Task([this, epoch, error](Loop&) { on_stored(epoch, error); }));
    loop_.deliver(std::move(mails));
  });
  return true;
}

void Control::distribute(ControlTurn turn) {
  struct Batch {
    ControlTurn turn;
    std::atomic<std::uint32_t> loops_left;
  };
  auto batch = std::make_shared<Batch>();
  batch->turn = std::move(turn);
  batch->loops_left = broker_.loop_count();
  for (std::uint16_t i = 0; i < broker_.loop_count(); ++i) {
    loop_.send(i, Task([batch](Loop& loop) {
                 for (const auto& [vhost, routes] : batch->turn.routes) {
                   loop.install_routes(vhost, routes);
                 }
                 for (const auto& [id, settings] : batch->turn.settings) {
                   QueueHost* host = id.loop == loop.index() ? loop.find_queue(id) : nullptr;
                   if (host != nullptr) host->apply_settings(settings);
                 }
                 if (batch->loops_left.fetch_sub(1, std::memory_order_acq_rel) != 1) return;
                 for (const auto& waiting : batch->turn.waiting) waiting.done(loop);
               }));
  }
}

void Control::on_stored(std::uint64_t epoch, const std::optional<std::string>& error) {
  if (epoch != epoch_) return;
  if (error) return roll_back(*error);
  ControlTurn turn = std::move(storing_.front());
  storing_.pop_front();
  distribute(std::move(turn));
}

void Control::roll_back(const std::string& why) {
  spdlog::error("definitions not stored: {}; what clients wanted to change is refused", why);
  ++epoch_;
  // The store has refused the later ones, too.
  std::deque<ControlTurn> refused = std::exchange(storing_, {});
  refused.push_back(std::exchange(turn_, {}));
  recording_ = false;
  for (auto turn = refused.rbegin(); turn != refused.rend(); ++turn) {
    for (auto undo = turn->undo.rbegin(); undo != turn->undo.rend(); ++undo) (*undo)();
  }
  recording_ = true;
  store_->resume();
  AmqpError error =
      protocol::make_error(protocol::ReplyCode::kInternalError, "the change could not be stored");
  // The other channels of the connection may go on.
  error.scope = protocol::ErrorScope::kChannel;
  for (const ControlTurn& turn : refused) {
    for (const auto& [name, routes] : turn.routes) {
      if (Vhost* vhost = find_vhost(name)) changed(*vhost);
    }
    // Policies are not stored.
    turn_.settings.insert(turn_.settings.end(), turn.settings.begin(), turn.settings.end());
    for (const auto& waiting : turn.waiting) waiting.refused(error);
  }
  for (const auto& again : std::exchange(after_roll_back_, {})) again();
}

void Control::store_now() {
  routers_->finish_turn();
  started_ = true;
  if (store_ == nullptr) return;
  store_->commit(std::exchange(turn_.changes, {}));
  turn_.undo.clear();
}

bool Control::is_stored(const ExchangeRecord& exchange) const {
  // Every vhost has those that begin with amq. from the start.
  return exchange.durable && !exchange.spec.name.starts_with("amq.");
}

bool Control::is_stored(const Vhost& vhost, const exchange::Binding& binding) const {
  const auto source = vhost.exchanges.find(binding.source);
  if (source == vhost.exchanges.end() || !source->second.durable) return false;
  // The file makes it again at every start, and then it must be as old as it was.
  if (is_router(source->second.spec) && vhost.file_bindings.contains(binding)) return true;
  if (binding.to_exchange) {
    const auto destination = vhost.exchanges.find(binding.destination);
    return destination != vhost.exchanges.end() && destination->second.durable;
  }
  const auto destination = vhost.queues.find(binding.destination);
  return destination != vhost.queues.end() && destination->second.store_id != 0;
}

config::Change Control::put_change(const Vhost& vhost, const ExchangeRecord& exchange) const {
  config::ExchangeDefinition definition;
  definition.vhost = vhost.name;
  definition.name = exchange.spec.name;
  definition.type = exchange::exchange_type_name(exchange.spec.type);
  definition.auto_delete = exchange.auto_delete;
  definition.internal = exchange.spec.internal;
  definition.arguments = exchange.spec.arguments;
  return config::put_exchange(definition, exchange.origin);
}

config::Change Control::put_change(const Vhost& vhost, const std::string& name,
                                   const QueueRecord& queue) const {
  config::QueueDefinition definition;
  definition.vhost = vhost.name;
  definition.name = name;
  definition.auto_delete = queue.auto_delete;
  definition.arguments = queue.arguments;
  return config::put_queue(definition, queue.store_id, queue.origin);
}

config::Change Control::put_change(const Vhost& vhost, const exchange::Binding& binding) const {
  config::BindingDefinition definition;
  definition.vhost = vhost.name;
  definition.source = binding.source;
  definition.destination = binding.destination;
  definition.destination_kind =
      binding.to_exchange ? config::DestinationKind::kExchange : config::DestinationKind::kQueue;
  definition.routing_key = binding.routing_key;
  definition.arguments = binding.arguments;
  if (const auto bound = vhost.routes.find(binding)) {
    definition.ordinal = bound->ordinal;
    definition.expires_at_ms = bound->expires_at_ms;
  }
  const bool of_file = vhost.file_bindings.contains(binding);
  return config::put_binding(definition,
                             of_file ? config::Origin::kConfiguration : config::Origin::kClient);
}

}  // namespace leveret::server
