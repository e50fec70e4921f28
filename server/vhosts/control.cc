#include "server/vhosts/control.h"

#include <spdlog/spdlog.h>
#include <utility>

#include "config/refusals.h"
#include "exchange/delayed.h"
#include "server/queues/queue_host.h"
#include "server/routers/routers.h"

namespace leveret::server {

using protocol::AmqpError;
using protocol::make_error;
using protocol::ReplyCode;

Control::Control(Broker& broker, Loop& loop)
    : broker_(broker),
      loop_(loop),
      slots_(broker.loop_count()),
      routers_(std::make_unique<Routers>(*this)) {}

Control::~Control() = default;

Control::Vhost* Control::find_vhost(std::string_view name) {
  const auto at = vhosts_.find(name);
  return at == vhosts_.end() ? nullptr : at->second.get();
}

void Control::changed(Vhost& vhost) {
  vhost.changed = true;
  any_changed_ = true;
}

Control::ConnectionAnswer Control::connection_opened(const ConnectionInfo& info) {
  Vhost* vhost = find_vhost(info.vhost);
  const auto refuse = [](const std::string& text) {
    return ConnectionAnswer{make_error(ReplyCode::kNotAllowed, text), nullptr};
  };
  if (vhost == nullptr) return refuse("vhost " + info.vhost + " not found");
  if (connection_max_ != 0 && connections_.size() >= connection_max_) {
    return refuse("connection refused: node connection limit (" + std::to_string(connection_max_) +
                  ") is reached");
  }
  const std::int64_t vhost_max = vhost->definition.limits.max_connections;
  if (vhost_max >= 0 && vhost->connections >= static_cast<std::uint64_t>(vhost_max)) {
    return refuse("access to vhost '" + info.vhost + "' refused for user '" + info.user +
                  "': connection limit (" + std::to_string(vhost_max) + ") is reached");
  }
  const std::int64_t user_max = user_limits_[info.user].max_connections;
  UserCounts& of_user = user_counts_[info.user];
  if (user_max >= 0 && of_user.connections >= static_cast<std::uint64_t>(user_max)) {
    return refuse("connection refused for user '" + info.user + "': user connection limit (" +
                  std::to_string(user_max) + ") is reached");
  }
  ++of_user.connections;
  ++vhost->connections;
  connections_[info.id].info = info;
  return {std::nullopt, of_user.channels};
}

void Control::connection_closed(ConnectionId id, std::function<void(Loop&)> then) {
  const auto at = connections_.find(id);
  if (at == connections_.end()) {
    if (then) then(loop_);
    return;
  }
  const Connection connection = std::move(at->second);
  connections_.erase(at);
  --user_counts_[connection.info.user].connections;
  Vhost* vhost = find_vhost(connection.info.vhost);
  if (vhost != nullptr) --vhost->connections;
  if (vhost == nullptr || connection.exclusive_queues.empty()) {
    if (then) then(loop_);
    return;
  }
  // Replies come back on loops; the count is only touched on this one.
  auto left = std::make_shared<std::size_t>(connection.exclusive_queues.size());
  for (const std::string& name : connection.exclusive_queues) {
    start_delete(*vhost, name, false, false, [left, then](Loop& loop, const QueueDeleted&) {
      send_to_control(loop, [left, then](Control& control) {
        if (--*left == 0 && then) then(control.loop());
      });
    });
  }
}

config::EffectiveQueue Control::in_force(const Vhost& vhost, const std::string& name,
                                         const config::QueueSettings& from_arguments) const {
  if (from_arguments.delays) return {from_arguments, {}};
  const auto target = from_arguments.type == config::QueueType::kQuorum
                          ? config::PolicyTarget::kQuorumQueue
                          : config::PolicyTarget::kClassicQueue;
  config::EffectiveQueue result =
      config::effective_queue(from_arguments, policies_.match(vhost.name, target, name),
                              policies_.match_operator(vhost.name, target, name));
  result.settings.overflow_drops = compatibility_.overflow_drops;
  return result;
}

bool Control::bring_into_force(const Vhost& vhost, ExchangeRecord* exchange) {
  exchange::ExchangeSpec& spec = exchange->spec;
  const bool is_router = exchange::is_router(spec);
  config::EffectiveExchange now = config::effective_exchange(
      exchange->alternate_argument,
      policies_.match(vhost.name, config::PolicyTarget::kExchange, spec.name),
      is_router ? protocol::FieldTable(spec.arguments) : protocol::FieldTable());
  if (!is_router) now.router = {};
  const bool differs =
      now.alternate_exchange != spec.alternate_exchange || now.router != spec.router;
  spec.alternate_exchange = std::move(now.alternate_exchange);
  spec.router = std::move(now.router);
  exchange->policy = std::move(now.policy);
  routers_->note_changed(vhost, spec);
  return differs;
}

}  // namespace leveret::server
