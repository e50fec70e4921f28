#include "server/links/federation/exchange_source.h"

#include <algorithm>
#include <functional>
#include <stdexcept>
#include <utility>

#include "server/links/transfer/ends.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

constexpr const char* kLinkExchangeType = "x-federation-upstream";

template <typename Method>
void request_aside(AmqpClient& client, const Method& method,
                   AmqpClient::OnRefusal on_refusal = {}) {
  client.request(method, {}, std::move(on_refusal), AmqpClient::kSideChannel);
}

void if_exchange_is_missing(AmqpClient& client, const std::string& name,
                            const std::function<void()>& then) {
  request_aside(client, exchange_probe(name), [then](const AmqpRefusal& refusal) {
    if (refusal.code != protocol::ReplyCode::kNotFound) throw AmqpRefusal(refusal);
    then();
  });
}

protocol::QueueDeclare link_queue_probe(const std::string& name) {
  protocol::QueueDeclare declare;
  declare.queue = name;
  declare.passive = true;
  return declare;
}

}  // namespace

void ExchangeLinkSource::prepare(AmqpClient& client, const Url& uri) {
  const config::UpstreamSettings& settings = plan_.settings();
  const std::string vhost = config::vhost_of(uri);
  if (client.peer_cluster_name() == plan_.cluster_name && vhost == plan_.vhost &&
      plan_.upstream_name() == plan_.name) {
    throw std::runtime_error(
        "it has the cluster name and the vhost of this broker; correct the URI, or rename one "
        "broker with leveretctl set_cluster_name");
  }
  stage_ = Stage::kQueue;
  queue_ = plan_.link_queue(vhost);
  a_exists_ = b_exists_ = true;
  is_leaving_ = false;
  sync_ = {};
  message_hop_ = {uri,
                  client.peer_cluster_name(),
                  plan_.upstream_name(),
                  {settings.max_hops, plan_.cluster_name, plan_.vhost},
                  settings.trust_user_id};
  binding_hop_ = {plan_.cluster_name,         plan_.vhost, "",
                  client.peer_cluster_name(), vhost,       settings.max_hops};
  request_aside(client, protocol::ChannelOpen{});
  if_exchange_is_missing(client, plan_.upstream_name(),
                         [this, &client] { declare_upstream_exchange(client); });
}

LinkTime ExchangeLinkSource::advance(AmqpClient& client, bool may_consume) {
  while (stage_ != Stage::kFollow && !client.has_requests()) take_stage(client);
  if (stage_ > Stage::kBind && may_consume && !has_consumer())
    consume(client, queue_, plan_.consumer_tag(), "");
  if (stage_ != Stage::kFollow || sync_.is_busy()) return LinkTime::max();
  if (inputs_.must_clean_up && !is_leaving_) unbind_link_queue(client);
  if (is_leaving_) return LinkTime::max();
  const bool was_refused = !sync_.refusal().empty();
  if (inputs_.bindings_changed || (was_refused && LinkClock::now() >= retry_bindings_at_))
    sync_bindings(client);
  return was_refused ? retry_bindings_at_ : LinkTime::max();
}

void ExchangeLinkSource::take_stage(AmqpClient& client) {
  switch (std::exchange(stage_, static_cast<Stage>(static_cast<int>(stage_) + 1))) {
    case Stage::kQueue:
      return declare_link_queue(client);
    case Stage::kProbeA:
      return if_exchange_is_missing(client, link_exchange(false), [this] { a_exists_ = false; });
    case Stage::kProbeB:
      return if_exchange_is_missing(client, link_exchange(true), [this] { b_exists_ = false; });
    case Stage::kLinkExchange:
      return declare_link_exchange(client);
    case Stage::kBind:
      return sync_bindings(client);
    case Stage::kDeleteOther:
      return request_aside(client,
                           protocol::ExchangeDelete{0, link_exchange(!a_exists_), false, false});
    default:
      // A binding may have conflicted with its own copy on the other exchange.
      retry_bindings_at_ = {};
      if (!a_exists_ || !b_exists_) return;
      // An earlier switch was interrupted. B is complete now, but may have outdated bindings too.
      a_exists_ = false;
      stage_ = Stage::kLinkExchange;
  }
}

void ExchangeLinkSource::declare_upstream_exchange(AmqpClient& client) const {
  protocol::FieldTableBuilder arguments;
  // A router on the upstream only has to filter.
  arguments.copy_without(
      protocol::FieldTable(plan_.arguments),
      {"x-conflict", "x-control-queue", "x-declare-queues", "x-announce-exchange"});
  const std::string upstream_exchange = plan_.upstream_name();
  protocol::ExchangeDeclare declare;
  declare.exchange = upstream_exchange;
  declare.type = plan_.exchange_type;
  if (declare.type == "x-router" && !client.peer_is_leveret()) declare.type = "topic";
  declare.durable = true;
  declare.arguments = protocol::FieldTable(arguments.bytes());
  request_aside(client, declare);
}

void ExchangeLinkSource::declare_link_queue(AmqpClient& client) const {
  const config::UpstreamSettings& settings = plan_.settings();
  protocol::FieldTableBuilder arguments;
  arguments.string("x-internal-purpose", "federation").string("x-queue-type", settings.queue_type);
  if (settings.expires_ms) arguments.int64("x-expires", *settings.expires_ms);
  if (settings.message_ttl_ms) arguments.int64("x-message-ttl", *settings.message_ttl_ms);
  protocol::QueueDeclare declare;
  declare.queue = queue_;
  declare.durable = true;
  declare.arguments = protocol::FieldTable(arguments.bytes());
  request_aside(client, declare, [this](const AmqpRefusal& refusal) {
    if (std::string_view(refusal.what()).find("inequivalent") == std::string_view::npos)
      throw AmqpRefusal(refusal);
    // Replacing the queue would lose its backlog.
    log_of(LogArea::kFederation)
        .warn("{}: the queue on the upstream keeps its old arguments until you delete it there: {}",
              plan_.description(), refusal.what());
  });
}

void ExchangeLinkSource::declare_link_exchange(AmqpClient& client) {
  const std::string name = link_exchange(a_exists_);
  protocol::FieldTableBuilder arguments;
  arguments.string("x-downstream-name", plan_.cluster_name)
      .string("x-downstream-vhost", plan_.vhost);
  arguments.string("x-internal-purpose", "federation")
      .int64("x-max-hops", plan_.settings().max_hops);
  protocol::ExchangeDeclare declare;
  declare.exchange = name;
  declare.type = uses_fanout_ ? "fanout" : kLinkExchangeType;
  declare.durable = declare.auto_delete = declare.internal = true;
  declare.arguments = protocol::FieldTable(arguments.bytes());
  if (!a_exists_ || !b_exists_) request_aside(client, declare);
  request_aside(client, protocol::QueueBind{0, queue_, name, "", false, {}});
  binding_hop_.exchange = plan_.name + name.substr(queue_.size());
  sync_ = {plan_.upstream_name(), name};
}

void ExchangeLinkSource::sync_bindings(AmqpClient& client) {
  inputs_.bindings_changed = false;
  sync_.begin(client, binding_hop_.propagate(**inputs_.bindings.get()));
  retry_bindings_at_ =
      LinkClock::now() + std::max<std::chrono::milliseconds>(plan_.settings().reconnect_delay,
                                                             std::chrono::seconds(1));
}

// RabbitMQ 3 closes the connection for an unknown type. The hop limit is applied here as well.
bool ExchangeLinkSource::learn_from(const std::string& failure) {
  return failure.find(kLinkExchangeType) != std::string::npos && !std::exchange(uses_fanout_, true);
}

void ExchangeLinkSource::unbind_link_queue(AmqpClient& client) {
  is_leaving_ = true;
  const auto unbind = [this, &client,
                       own = has_consumer() ? 1U : 0U](const AmqpClient::Event& answer) {
    // Another link reaches the same queue, through a different URI.
    if (answer.expect<protocol::QueueDeclareOk>().consumer_count > own) {
      inputs_.must_clean_up = false;
      return;
    }
    client.request(protocol::ExchangeDelete{0, link_exchange(a_exists_), false, false},
                   [this](const AmqpClient::Event&) { inputs_.is_unbound = true; });
  };
  client.request(link_queue_probe(queue_), unbind);
}

// A typo in a policy is enough to remove a link, so a backlog is never deleted. RabbitMQ's quorum
// queues support neither if-empty nor if-unused.
void ExchangeLinkSource::finish(AmqpClient& client) {
  if (!inputs_.must_clean_up || !inputs_.is_unbound || !is_leaving_) return;
  client.request(link_queue_probe(queue_), [this, &client](const AmqpClient::Event& answer) {
    const auto found = answer.expect<protocol::QueueDeclareOk>();
    if (found.message_count > 0 || found.consumer_count > 0) return;
    client.request(protocol::QueueDelete{0, queue_, false, false, false},
                   [this](const AmqpClient::Event&) { inputs_.must_clean_up = false; });
  });
}

}  // namespace leveret::server
