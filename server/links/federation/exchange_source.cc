#include "server/links/federation/exchange_source.h"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>
#include <functional>
#include <iterator>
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

// On average, the checks of a link repeat at most 50 bindings a second.
std::chrono::milliseconds upstream_check_interval(const LinkPlan& plan, const LinkInputs& inputs) {
  using std::chrono::milliseconds;
  return std::clamp(6 * plan.settings().reconnect_delay, milliseconds(1000), milliseconds(30'000)) +
         milliseconds(20) * std::ssize(**inputs.bindings.get());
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
  clash_.clear();
  check_at_ = {};
  inputs_.queue_users->set(context_.waker.id,
                           client.peer_cluster_name() + '\0' + vhost + '\0' + queue_);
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
  if (stage_ == Stage::kConsumers && !clash_.empty()) {
    // The queue belongs to the other broker.
    inputs_.must_clean_up = false;
    if (LinkClock::now() < check_at_) return check_at_;
  }
  while (stage_ != Stage::kFollow && !client.has_requests()) take_stage(client);
  if (stage_ > Stage::kBind && may_consume && !has_consumer())
    consume(client, queue_, plan_.consumer_tag(), "");
  if (stage_ != Stage::kFollow || sync_.is_busy()) return LinkTime::max();
  if (inputs_.must_clean_up && !is_leaving_) unbind_link_queue(client);
  if (is_leaving_) return LinkTime::max();
  const bool was_refused = !sync_.refusal().empty();
  if (inputs_.bindings_changed || (was_refused && LinkClock::now() >= retry_bindings_at_))
    sync_bindings(client);
  if (LinkClock::now() >= check_at_ && !client.has_requests()) check_upstream(client);
  if (client.has_requests()) return LinkTime::max();
  return was_refused ? std::min(retry_bindings_at_, check_at_) : check_at_;
}

std::string ExchangeLinkSource::find_clash(std::uint32_t other_consumers) const {
  if (other_consumers == 0 ||
      other_consumers <= inputs_.queue_users->count_others(context_.waker.id))
    return "";
  return fmt::format(
      "the queue '{}' on the upstream has another consumer. After a lost connection or a change of "
      "leader, the link resumes when the upstream drops the old connection. Only if another broker "
      "is also named '{}', rename that one with leveretctl set_cluster_name",
      queue_, plan_.cluster_name);
}

// This comes before the bindings, which would replace those of the other broker. The consumer may
// also be a lost connection of this link, which the upstream has yet to notice.
void ExchangeLinkSource::await_unused_queue(AmqpClient& client) {
  client.request(link_queue_probe(queue_), [this](const AmqpClient::Event& answer) {
    clash_ = find_clash(answer.expect<protocol::QueueDeclareOk>().consumer_count);
    if (clash_.empty()) return;
    stage_ = Stage::kConsumers;
    check_at_ = LinkClock::now() + std::chrono::milliseconds(500);
  });
}

// AMQP does not report a deleted exchange or binding. The link exchange is auto-delete, so it also
// disappears with the binding of the queue. A missing exchange fails the connection.
void ExchangeLinkSource::check_upstream(AmqpClient& client) {
  client.request(link_queue_probe(queue_),
                 [this, &client, own = has_consumer() ? 1U : 0U](const AmqpClient::Event& answer) {
                   const std::uint32_t consumers =
                       answer.expect<protocol::QueueDeclareOk>().consumer_count;
                   const std::uint32_t others = consumers - std::min(consumers, own);
                   if (const std::string clash = find_clash(others); !clash.empty())
                     throw std::runtime_error(clash);
                   // The check is repeated after the present round of bindings.
                   if (sync_.is_busy()) return;
                   check_at_ = LinkClock::now() + upstream_check_interval(plan_, inputs_);
                   // Two links that share the queue would keep replacing each other's exchange.
                   if (others > 0 || is_leaving_) return;
                   request_aside(client, exchange_probe(link_exchange(a_exists_)));
                   sync_bindings(client, /*binds_all=*/true);
                 });
}

void ExchangeLinkSource::take_stage(AmqpClient& client) {
  switch (std::exchange(stage_, static_cast<Stage>(static_cast<int>(stage_) + 1))) {
    case Stage::kQueue:
      return declare_link_queue(client);
    case Stage::kConsumers:
      return await_unused_queue(client);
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
      check_at_ = LinkClock::now() + upstream_check_interval(plan_, inputs_);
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
  declare.durable = plan_.durable;
  declare.auto_delete = plan_.auto_delete;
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

void ExchangeLinkSource::sync_bindings(AmqpClient& client, bool binds_all) {
  inputs_.bindings_changed = false;
  sync_.begin(client, binding_hop_.propagate(**inputs_.bindings.get()), binds_all);
  retry_bindings_at_ =
      LinkClock::now() + std::max<std::chrono::milliseconds>(plan_.settings().reconnect_delay,
                                                             std::chrono::seconds(1));
}

bool ExchangeLinkSource::learn_from(const std::string& failure) {
  if (stage_ == Stage::kFollow && failure.find("no exchange") != std::string::npos) {
    log_of(LogArea::kFederation)
        .warn(
            "{}: declaring and binding again, because an exchange on the upstream was deleted: {}",
            plan_.description(), failure);
    return true;
  }
  // RabbitMQ 3 closes the connection for an unknown type. The hop limit is applied here as well.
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
