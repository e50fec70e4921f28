#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>

#include "server/core/clients/consume/client_consumers.h"
#include "server/frontends/amqp10/connection.h"
#include "server/frontends/amqp10/link.h"
#include "server/frontends/amqp10/overdue_deliveries.h"
#include "server/frontends/amqp10/session_output.h"

namespace leveret::server::amqp10 {

class SessionPublisher;

// One session and its links. To the rest of the broker it is a channel. The broker uses the same
// channel number as the client.
//
// Lifetime: owned by its connection, and used on that loop. It is removed as a Link is.
class Session {
 public:
  // Sends the broker's begin.
  Session(Amqp10Connection& connection, std::uint16_t channel, std::uint32_t generation,
          const wire::Begin& begin);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  Amqp10Connection& connection() const { return connection_; }
  std::uint16_t channel() const { return channel_; }
  // False once the session or the connection has begun to end.
  bool is_active() const { return state_ == State::kActive; }
  ClientConsumers& consumers() { return consumers_; }
  SessionOutput& output() { return output_; }
  OverdueDeliveries& overdue() { return overdue_; }
  // It is made at the first use.
  SessionPublisher& publisher();
  // By handle. Not all of them are attached.
  const std::map<std::uint32_t, std::shared_ptr<Link>>& links() const { return links_; }
  // Null: there is none.
  OutgoingLink* link_of_consumer(ConsumerKey key) const;
  OutgoingLink* link_of_reply_name(std::string_view name) const;

  // Ends the session. Like Link::fail(), this may be called anywhere.
  void fail(Error error);
  template <typename Performative>
  void write(const Performative& performative) {
    if (state_ != State::kEndSent) connection_.write(channel_, performative);
  }
  // Fills in the fields of the session.
  void write_flow(wire::Flow flow);
  void remove_link(std::uint32_t handle);

  // For the connection.

  // False: the frame has to wait in the input.
  bool on_frame(const wire::Value& performative, std::string_view payload);
  // Whether the frame must not overtake the earlier transfers of a publisher.
  bool must_follow_publishes(const wire::Value& performative) const;
  // False: a link is still short of credit.
  bool review_credit();
  void review_targets();
  void write_outcomes();
  // The number of messages whose outcome is not known yet.
  std::uint64_t unconfirmed() const;
  // The two steps of Connection::release_messages(). A second call does nothing.
  void cancel_consumers(Connection::LoopSet* loops);
  // `is_orderly`: the client has asked to leave, without an error.
  void return_messages(Connection::LoopSet* loops, bool is_orderly);
  bool is_quiet() const;
  void leave_loop();
  ChannelState report();
  Amqp10Details::Session describe();

 private:
  enum class State : std::uint8_t { kActive, kFailing, kCancelled, kReturned, kEndSent };

  void on_attach(const wire::Value& performative);
  void on_flow(const wire::Value& performative);
  bool on_transfer(const wire::Value& performative, std::string_view payload);
  void on_disposition(const wire::Value& performative);
  void on_detach(const wire::Value& performative);
  void on_end(const wire::Value& performative);
  // Null: there is none, and the session fails.
  Link* require_link(std::uint32_t handle);
  // Without an error, this answers the client's end.
  void end(const MaybeError& error, bool is_orderly = false);
  void release_links(std::uint32_t from_handle, const std::function<void()>& done);

  Amqp10Connection& connection_;
  const std::uint16_t channel_;
  State state_ = State::kActive;
  const std::uint32_t handle_max_;
  std::uint32_t next_incoming_id_;
  std::uint32_t incoming_window_;
  std::uint32_t remote_outgoing_window_;
  const MonotonicMs created_at_;
  ClientConsumers consumers_;
  SessionOutput output_;
  OverdueDeliveries overdue_{*this};
  std::unique_ptr<SessionPublisher> publisher_;
  std::map<std::uint32_t, std::shared_ptr<Link>> links_;
};

}  // namespace leveret::server::amqp10
