#pragma once

#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/amqp_error.h"
#include "server/core/auth/login.h"
#include "server/core/rate_limits/publish_account.h"
#include "server/frontends/amqp/runtime_settings.h"
#include "server/frontends/amqp/session_state.h"
#include "server/frontends/amqp/session_tally.h"
#include "server/frontends/amqp/socket_input.h"
#include "server/runtime/loop/ask.h"
#include "server/runtime/loop/socket_events.h"
#include "server/runtime/net/transport.h"

namespace leveret::server {

class Channel;
class Session;

// The part of a loop that owns its client connections: reads their sockets, takes their mail,
// writes their output, and has the settings and the alarm that they share.
//
// Home loop: the one given, which needs Users and the parts of queues/, too.
class Sessions {
 public:
  explicit Sessions(Loop& loop);

  void accept(ConnectionId id, std::unique_ptr<Transport> transport);
  // Null: it is gone, or has moved to another loop.
  Session* find(ConnectionId id) const;
  // Null: it is gone, even if there is a later channel with its number.
  Channel* find_channel(const ChannelAddress& address) const;
  std::vector<ConnectionId> ids() const;
  // Closes those for which which(session) is true.
  void close_if(const std::function<bool(const Session&)>& which, const protocol::AmqpError& error);
  // Closes all sessions, because this broker serves no longer; see Session::interrupt().
  void interrupt_all(const protocol::AmqpError& error);
  SessionTally& tally() { return tally_; }

  // From the control loop.

  // Sessions that are open keep their settings, but follow the users and the rates. A change of
  // one user refreshes only the sessions of that user.
  void set_settings(std::shared_ptr<const RuntimeSettings> settings) {
    settings_ = std::move(settings);
  }
  void install(const Users& users, const PublishRates& rates);
  // Why publishers are blocked; empty: they are not.
  void set_alarm(const std::string& reason);

  // For the sessions.

  const std::string& alarm() const { return alarm_; }
  const std::shared_ptr<const RuntimeSettings>& settings() const { return settings_; }
  const PublishAccounts& accounts() const { return accounts_; }
  SocketEvents& events() { return events_; }
  // See SocketInput::read().
  char* read_buffer() { return read_buffer_->data(); }
  // Session::flush() is called before the turn ends.
  void flush_later(std::shared_ptr<Session> session);
  // install() is to refresh this open session when its user, one of the broker's own, changes. That
  // holds until the session leaves this loop.
  void follow_user(const Session& session);
  void add(std::shared_ptr<Session> session);
  // The session lives to the end of the turn, since its caller may still be at work with it.
  void remove(ConnectionId id);
  // For another loop. REQUIRES: the session is here.
  std::shared_ptr<Session> take(ConnectionId id);

 private:
  using ReadBuffer = std::array<char, SocketInput::kReadMost>;

  // A copy, since what is done with one session may end others.
  std::vector<std::shared_ptr<Session>> all() const;
  void take_mail();
  void on_delivery(const DeliverMail& mail);
  void read();
  void flush();
  void tick();

  Loop& loop_;
  SocketEvents events_;
  const std::unique_ptr<ReadBuffer> read_buffer_;
  std::shared_ptr<const RuntimeSettings> settings_;
  PublishAccounts accounts_;
  SessionTally tally_;
  std::string alarm_;
  MonotonicMs tick_due_ = 0;  // 0: there was no tick yet
  boost::unordered_flat_map<ConnectionId, std::shared_ptr<Session>, std::hash<ConnectionId>>
      sessions_;
  std::map<std::pair<std::string, std::string>, std::set<ConnectionId>> by_user_and_vhost_;
  PublishRates rates_;
  std::vector<std::shared_ptr<Session>> gone_;
  std::vector<std::shared_ptr<Session>> dirty_;
  std::vector<std::shared_ptr<Session>> flushing_;
};

inline Sessions& sessions_of(const Loop& loop) {
  return loop.part<Sessions>();
}

// Why the broker closes connections: 320.
protocol::AmqpError shutdown_error();
protocol::AmqpError vhost_removed_error(const std::string& vhost);

}  // namespace leveret::server
