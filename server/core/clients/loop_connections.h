#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/amqp_error.h"
#include "server/core/auth/login.h"
#include "server/core/clients/connection_counters.h"
#include "server/core/clients/connection_reserve.h"
#include "server/core/clients/runtime_settings.h"
#include "server/core/clients/socket/socket_input.h"
#include "server/core/queues/vhost_bytes.h"
#include "server/core/rate_limits/publish_account.h"

namespace leveret::server {

class Connection;
class VhostQuota;
struct StopTerms;

// The part of a loop that owns its client connections, of all protocols. It passes the messages
// of other loops to them, flushes their output, and has the settings and the alarm that they share.
//
// Home loop: the one given, which also needs Users and the parts of core/queues.
class LoopConnections {
 public:
  explicit LoopConnections(Loop& loop);

  // Takes a new connection and starts it.
  void accept(std::shared_ptr<Connection> connection);
  // Null: it has ended, or has moved to another loop.
  Connection* find(ConnectionId id) const;
  // REQUIRES: the id is that of a `Derived`. Ids are never reused.
  template <typename Derived>
  Derived* find_as(ConnectionId id) const {
    return static_cast<Derived*>(find(id));
  }
  std::vector<ConnectionId> ids() const;
  void close_if(const std::function<bool(const Connection&)>& which,
                const protocol::AmqpError& error);
  // Closes all connections, because this broker no longer serves; see Connection::interrupt().
  void interrupt_all(const protocol::AmqpError& error);
  // The same, but the broker's own connections stay open.
  void interrupt_clients(const protocol::AmqpError& error);
  ConnectionCounters& counters() { return counters_; }

  // From the control loop.

  // Connections that exist keep their settings.
  void set_settings(std::shared_ptr<const RuntimeSettings> settings) {
    settings_ = std::move(settings);
  }
  // A change of one user refreshes only the connections of that user.
  void install(const Users& users, const PublishRates& rates);
  // Why publishers are blocked; empty: they are not.
  void set_alarm(const std::string& reason);
  void set_byte_limits(const ByteLimits& limits);

  // See Connection::stop_terms().
  void drain_all(std::shared_ptr<const StopTerms> terms) { stop_terms_ = std::move(terms); }
  const std::shared_ptr<const StopTerms>& stop_terms() const { return stop_terms_; }

  // For the connections.

  const std::string& alarm() const { return alarm_; }
  // Gives the connection's PublishThrottle the alarm and the limit max_bytes of its vhost.
  void update_throttle(Connection& connection) const;
  // For how long the memory alarm has been on, counted in ticks. 0: it is off.
  MonotonicMs memory_alarm_ms() const { return memory_alarm_ms_; }
  const std::shared_ptr<const RuntimeSettings>& settings() const { return settings_; }
  const PublishAccounts& accounts() const { return accounts_; }
  ConnectionReserve& reserve() { return reserve_; }
  // See SocketInput::read().
  char* read_buffer() { return read_buffer_->data(); }
  // Connection::flush() is called before the loop iteration ends.
  void flush_later(std::shared_ptr<Connection> connection);
  // Has install() refresh this connection when the definition of its user changes. That
  // holds until the connection leaves this loop.
  void follow_user(const Connection& connection);
  // The connection lives to the end of the iteration, since its caller may still be using it.
  void remove(ConnectionId id);
  // These two move a connection between loops. take() REQUIRES: the connection is here.
  std::shared_ptr<Connection> take(ConnectionId id);
  void add(std::shared_ptr<Connection> connection);

 private:
  using ReadBuffer = std::array<char, SocketInput::kReadMost>;

  // A copy, since what is done with one connection may end others.
  std::vector<std::shared_ptr<Connection>> all() const;
  void take_mail();
  void on_delivery(const DeliverMail& mail);
  void flush();
  void tick();
  void review_quotas();

  Loop& loop_;
  const std::unique_ptr<ReadBuffer> read_buffer_;
  std::shared_ptr<const RuntimeSettings> settings_;
  PublishAccounts accounts_;
  ConnectionCounters counters_;
  ConnectionReserve reserve_{loop_};
  std::string alarm_;
  std::shared_ptr<const StopTerms> stop_terms_;
  MonotonicMs memory_alarm_ms_ = 0;
  MonotonicMs tick_due_ = 0;  // 0: there was no tick yet
  boost::unordered_flat_map<ConnectionId, std::shared_ptr<Connection>, std::hash<ConnectionId>>
      connections_;
  std::map<std::pair<std::string, std::string>, std::set<ConnectionId>> by_user_and_vhost_;
  PublishRates rates_;
  std::map<std::string, std::shared_ptr<VhostQuota>, std::less<>> quotas_;  // by vhost
  DeadlineTimer quota_timer_{loop_, [this] { review_quotas(); }};
  std::vector<std::shared_ptr<Connection>> gone_;
  std::vector<std::shared_ptr<Connection>> dirty_;
  std::vector<std::shared_ptr<Connection>> flushing_;
};

inline LoopConnections& connections_of(const Loop& loop) {
  return loop.part<LoopConnections>();
}

// For a connection that the broker opens to itself. Any thread.
ConnectionId next_internal_connection_id();
// `host`: where its user is said to be. The ports make the connection's name unique.
Peer internal_peer(ConnectionId id, const std::string& host);

// Why the broker closes connections: 320.
protocol::AmqpError shutdown_error();
protocol::AmqpError vhost_removed_error(const std::string& vhost);

}  // namespace leveret::server
