#include "server/core/clients/loop_connections.h"

#include <atomic>
#include <cstddef>
#include <utility>

#include "server/core/auth/login_policy.h"
#include "server/core/clients/connection.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/publish/vhost_quota.h"
#include "server/core/queues/delivery/auto_ack.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"
#include "server/core/queues/publish/loop_routes.h"

namespace leveret::server {
namespace {

// How often connections look at their heartbeats and time-outs: a quarter of the shortest heartbeat
// would be exact enough; half a second costs nothing.
constexpr MonotonicMs kTick = 500;
// A memory alarm that lasts this long will not end by paging.
constexpr MonotonicMs kTransactionAlarmMs = 10'000;

bool has_same_backends(const Users& a, const Users& b) {
  using Source = Identity::Source;
  return a.loopback_only == b.loopback_only && a.methods.backends == b.methods.backends &&
         backend_generation(a, Source::kToken) == backend_generation(b, Source::kToken) &&
         backend_generation(a, Source::kService) == backend_generation(b, Source::kService) &&
         a.directory == b.directory;
}

bool has_same_user(const config::AccessTable& a, const config::AccessTable& b,
                   const std::string& name, const std::string& vhost) {
  const config::UserDefinition* in_a = a.find_user(name);
  const config::UserDefinition* in_b = b.find_user(name);
  if (in_a == nullptr || in_b == nullptr) return in_a == in_b;
  return *in_a == *in_b && a.find(name, vhost) == b.find(name, vhost);
}

}  // namespace

LoopConnections::LoopConnections(Loop& loop)
    : loop_(loop),
      read_buffer_(std::make_unique_for_overwrite<ReadBuffer>()),
      settings_(std::make_shared<RuntimeSettings>()),
      accounts_(loop, [this](ConnectionId id) {
        if (Connection* connection = find(id)) connection->tokens_back();
      }) {
  loop.at(Step::kAnswer, [this] { flush(); });
  loop.at(Step::kEnd, [this] { gone_.clear(); });
  loop.busy_while([this] { return !dirty_.empty(); });
  loop.call_at(loop.now(), [this](Loop&) { tick(); });
  take_mail();
  paging_of(loop).on_release([this] {
    for (const auto& connection : all()) connection->resume_reading();
  });
  routes_of(loop).on_removed([this](const VhostView& vhost) {
    for (const auto& connection : all()) {
      if (connection->client().vhost() == &vhost)
        connection->close_by_server(vhost_removed_error(vhost.name));
    }
  });
}

void LoopConnections::take_mail() {
  loop_.on_mail<DeliverMail>([this](const DeliverMail& mail) { on_delivery(mail); });
  loop_.on_mail<PublishedMail>([this](const PublishedMail& mail) {
    if (Connection* connection = find(mail.to.connection)) connection->on_published(mail);
  });
  loop_.on_mail<CancelMail>([this](const CancelMail& mail) {
    if (Connection* connection = find(mail.to.connection)) connection->on_consumer_cancelled(mail);
  });
  loop_.on_mail<SupplyMail>([this](const SupplyMail& mail) {
    const ClientConsumers* consumers = find_consumers(loop_, mail.to);
    if (consumers == nullptr) return;
    if (ClientConsumer* consumer = consumers->find(mail.consumer)) consumer->on_supply(mail);
  });
  loop_.on_mail<AckTimeoutMail>([this](const AckTimeoutMail& mail) {
    if (ClientConsumers* consumers = find_consumers(loop_, mail.to))
      consumers->set_ack_timeout(mail.consumer, mail.timeout_ms);
  });
}

void LoopConnections::on_delivery(const DeliverMail& mail) {
  Connection* connection = find(mail.to.connection);
  if (connection != nullptr && connection->on_delivery(mail)) return;
  if (mail.no_ack) {
    give_back(loop_, {auto_acked(mail.queue, mail)});
  } else {
    loop_.send(mail.queue.loop, SettleMail{SettleKind::kNeverSent, mail.queue, {mail.seq}});
  }
  // The consumer may still exist, and only have had no room for the message.
  loop_.send(mail.queue.loop,
             CreditMail{mail.queue, mail.queue_consumer, mail.message->footprint()});
  if (connection != nullptr) connection->note_returned(mail.queue.loop);
}

void LoopConnections::accept(std::shared_ptr<Connection> connection) {
  loop_.assert_home();
  Connection& accepted = *connection;
  add(std::move(connection));
  accepted.start();
}

Connection* LoopConnections::find(ConnectionId id) const {
  loop_.assert_home();
  const auto at = connections_.find(id);
  return at == connections_.end() ? nullptr : at->second.get();
}

void LoopConnections::add(std::shared_ptr<Connection> connection) {
  loop_.assert_home();
  const ConnectionId id = connection->id();
  if (connection->client().objects().uses_reserve()) reserve_.admit(*connection);
  connections_.emplace(id, std::move(connection));
}

void LoopConnections::remove(ConnectionId id) {
  loop_.assert_home();
  gone_.push_back(take(id));
}

std::shared_ptr<Connection> LoopConnections::take(ConnectionId id) {
  loop_.assert_home();
  const auto at = connections_.find(id);
  std::shared_ptr<Connection> connection = std::move(at->second);
  connections_.erase(at);
  if (connection->client().vhost() == nullptr) return connection;
  const auto same =
      by_user_and_vhost_.find({connection->client().user(), connection->client().vhost_name()});
  if (same != by_user_and_vhost_.end()) {
    same->second.erase(id);
    if (same->second.empty()) by_user_and_vhost_.erase(same);
  }
  return connection;
}

void LoopConnections::follow_user(const Connection& connection) {
  loop_.assert_home();
  by_user_and_vhost_[{connection.client().user(), connection.client().vhost_name()}].insert(
      connection.id());
}

std::vector<std::shared_ptr<Connection>> LoopConnections::all() const {
  std::vector<std::shared_ptr<Connection>> all;
  all.reserve(connections_.size());
  for (const auto& [id, connection] : connections_) all.push_back(connection);
  return all;
}

void LoopConnections::tick() {
  // If the process was stopped, or held up by a disk, what clients have sent meanwhile may not be
  // read yet.
  const MonotonicMs away = tick_due_ == 0 ? 0 : loop_.now() - tick_due_;
  memory_alarm_ms_ = paging_of(loop_).has_memory_alarm() ? memory_alarm_ms_ + kTick : 0;
  if (memory_alarm_ms_ >= kTransactionAlarmMs) OpenTransactions::shrink_all(loop_);
  for (const std::shared_ptr<Connection>& connection : all()) {
    if (connection->has_used_transactions()) connection->open_transactions().roll_back_if_chosen();
    if (away >= kTick) connection->extend_deadlines(away);
    connection->on_tick();
  }
  counters_.send_exchange_counts(loop_);
  loop_.take(Step::kShrink);
  tick_due_ = loop_.now() + kTick;
  loop_.call_at(tick_due_, [this](Loop&) { tick(); });
}

void LoopConnections::flush() {
  // A client that gets this output may at once ask the control loop about what it has closed.
  if (loop_.has_mail_for_control()) loop_.flush_outboxes();
  flushing_.swap(dirty_);
  for (const std::shared_ptr<Connection>& connection : flushing_) connection->flush();
  flushing_.clear();
}

void LoopConnections::flush_later(std::shared_ptr<Connection> connection) {
  loop_.assert_home();
  dirty_.push_back(std::move(connection));
}

std::vector<ConnectionId> LoopConnections::ids() const {
  loop_.assert_home();
  std::vector<ConnectionId> ids;
  ids.reserve(connections_.size());
  for (const auto& [id, connection] : connections_) ids.push_back(id);
  return ids;
}

void LoopConnections::install(const Users& users, const PublishRates& rates) {
  loop_.assert_home();
  const Users before = std::exchange(loop_.part<Users>(), users);
  const bool same_rates = rates.users() == rates_.users() && rates.vhosts() == rates_.vhosts();
  if (!same_rates) {
    rates_ = rates;
    accounts_.install(rates);
  }
  if (!same_rates || !before.table || !has_same_backends(before, users)) {
    for (const auto& connection : all()) connection->access_monitor().refresh();
    return;
  }
  std::vector<ConnectionId> concerned;
  for (const auto& [key, of_user] : by_user_and_vhost_) {
    if (!has_same_user(*before.table, *users.table, key.first, key.second))
      concerned.insert(concerned.end(), of_user.begin(), of_user.end());
  }
  for (const ConnectionId id : concerned) {
    if (Connection* connection = find(id)) connection->access_monitor().refresh();
  }
}

void LoopConnections::set_alarm(const std::string& reason) {
  loop_.assert_home();
  alarm_ = reason;
  for (const auto& connection : all()) connection->on_alarm_changed();
}

void LoopConnections::set_byte_limits(const ByteLimits& limits) {
  loop_.assert_home();
  const auto before = std::exchange(quotas_, {});
  for (const auto& [vhost, limit] : limits) {
    const auto known = before.find(vhost);
    const bool is_same = known != before.end() && known->second->limit() == limit;
    quotas_[vhost] = is_same ? known->second : std::make_shared<VhostQuota>(loop_, vhost, limit);
  }
  review_quotas();
  for (const auto& connection : all()) {
    const ClientContext& client = connection->client();
    if (client.vhost() != nullptr &&
        (before.contains(client.vhost_name()) || quotas_.contains(client.vhost_name())))
      connection->on_alarm_changed();
  }
}

void LoopConnections::review_quotas() {
  for (const auto& [vhost, quota] : quotas_) quota->review();
  if (!quotas_.empty()) quota_timer_.run_by(loop_.now() + VhostBytes::kIntervalMs);
}

void LoopConnections::update_throttle(Connection& connection) const {
  loop_.assert_home();
  ClientContext& client = connection.client();
  const auto quota = client.vhost() == nullptr ? quotas_.end() : quotas_.find(client.vhost_name());
  client.throttle().set_alarm(!alarm_.empty());
  client.throttle().set_quota(connection, quota == quotas_.end() ? nullptr : quota->second);
}

void LoopConnections::close_if(const std::function<bool(const Connection&)>& which,
                               const protocol::AmqpError& error) {
  loop_.assert_home();
  for (const auto& connection : all()) {
    if (which(*connection)) connection->force_close(error);
  }
}

void LoopConnections::interrupt_all(const protocol::AmqpError& error) {
  loop_.assert_home();
  for (const auto& connection : all()) connection->interrupt(error);
}

void LoopConnections::interrupt_clients(const protocol::AmqpError& error) {
  loop_.assert_home();
  for (const auto& connection : all()) {
    if (connection->kind() == ConnectionKind::kClient) connection->interrupt(error);
  }
}

ConnectionId next_internal_connection_id() {
  // Listeners count from 1.
  static std::atomic<std::uint64_t> last_id{std::uint64_t{1} << 48};
  return ConnectionId(++last_id);
}

Peer internal_peer(ConnectionId id, const std::string& host) {
  return {host,     static_cast<std::uint16_t>(id.value),
          "broker", static_cast<std::uint16_t>(id.value >> 16),
          false,    nullptr};
}

protocol::AmqpError shutdown_error() {
  return protocol::make_error(protocol::ReplyCode::kConnectionForced,
                              "broker forced connection closure with reason 'shutdown'");
}

protocol::AmqpError vhost_removed_error(const std::string& vhost) {
  return protocol::make_error(protocol::ReplyCode::kConnectionForced,
                              "vhost '" + vhost + "' is deleted");
}

}  // namespace leveret::server
