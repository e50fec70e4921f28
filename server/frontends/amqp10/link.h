#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "protocol/base/buffer.h"
#include "server/core/clients/client_details.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/frontends/amqp10/errors.h"

namespace leveret::server::amqp10 {

class Amqp10Connection;
class Session;

// One link, from the client's attach until both sides have detached. A kind of link derives from
// IncomingLink or OutgoingLink. The broker uses the same handle as the client.
//
// Lifetime: owned by its session, and used on the connection's loop. It is removed only while the
// connection waits for nothing. So a callback of ClientContext, ClientConsumers or Connection may
// capture `this`. A timer or a message from another loop needs weak_from_this().
class Link : public std::enable_shared_from_this<Link> {
 public:
  enum class Ending : std::uint8_t {
    kClosed,    // by the client, with `closed`
    kDetached,  // by the client, without `closed`
    kFailed,    // by fail(), perhaps before accept()
    kSessionEnded,
  };

  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;
  virtual ~Link();

  Session& session() const { return session_; }
  Amqp10Connection& connection() const;
  ClientContext& client() const;
  std::uint32_t handle() const { return handle_; }
  const std::string& name() const { return name_; }
  bool is_incoming() const { return is_incoming_; }
  // True from accept() until the link, its session or the connection begins to end.
  bool is_attached() const { return state_ == State::kAttached; }
  std::uint32_t credit() const { return credit_; }
  std::uint32_t delivery_count() const { return delivery_count_; }

  // The client's attach. It is valid from start() until accept() has returned.
  const wire::Attach& request() const;
  // Refuses the attach, or detaches the link. As in RabbitMQ, an attach that is refused with
  // amqp:unauthorized-access ends the session. The work is deferred, so this may be called
  // anywhere, even during a delivery. Only the first call counts. During release(), it puts the
  // error into the answer to the client's detach.
  void fail(Error error);
  void fail(const protocol::AmqpError& error) { fail(to_error(error)); }
  // As Amqp10Connection::defer(). The step is dropped if the link begins to end before.
  void defer(std::function<void()> step);

  // Checks the link's permissions again. May throw PermissionUnknown.
  virtual ErrorResult check_access() const { return std::nullopt; }
  // False: other loops can address this link, so the connection must stay on its loop. Consumers
  // need not be considered here.
  virtual bool is_quiet() const { return true; }
  // Appends this link. REQUIRES: is_attached().
  virtual void describe(Amqp10Details::Session* details) const = 0;

  // What the Session does with a link.

  enum class State : std::uint8_t { kAttaching, kAttached, kEnding, kDetachSent };
  State state() const { return state_; }
  void begin_ending() { state_ = std::max(state_, State::kEnding); }
  // `encoded`: the attach.
  void open(std::string_view encoded);
  void detach(Ending ending);
  void release_once(Ending ending, const std::function<void()>& done);
  virtual void take_flow(const wire::Flow& flow) = 0;
  // Drops the messages that are only partly received or sent.
  virtual void drop_unfinished() = 0;
  // The session or the connection ends, and is about to cancel all consumers and to requeue their
  // messages. This must not wait for anything.
  virtual void on_session_ending() {}

 protected:
  // Must lead to accept() or fail(), at once or through operations that hold the input back. It
  // runs inside with_permissions(), but their callbacks do not.
  virtual void start() = 0;
  // Gives up what the link holds, and calls done(), at once or through operations that hold the
  // input back. The broker's detach or end follows. This is not called when the connection ends.
  virtual void release(Ending /*ending*/, const std::function<void()>& done) { done(); }

  // An answer to request() with the same termini and sender settle mode.
  wire::Attach answer() const;
  void accept(const wire::Attach& attach);

  Link(Session& session, const wire::Attach& attach);
  void describe_link(Amqp10Details::Link* details) const;

  Session& session_;
  std::uint64_t max_message_size_;  // of the receiving side, in bytes; 0: no limit
  const std::uint32_t handle_;
  std::uint32_t delivery_count_ = 0;
  std::uint32_t credit_ = 0;
  wire::SenderSettleMode settle_mode_;

 private:
  struct Request;

  virtual void on_accepted() {}

  const std::string name_;
  std::optional<std::string> address_;
  std::unique_ptr<Request> request_;  // null once it is answered
  std::unique_ptr<Error> error_;
  const bool is_incoming_;
  bool is_counted_ = false;  // by ClientObjects
  bool is_released_ = false;
  State state_ = State::kAttaching;
};

// A complete message from the client.
struct IncomingDelivery {
  std::uint32_t id = 0;
  bool settled = false;
  std::string_view payload;       // the sections, not yet validated
  std::uint64_t transaction = 0;  // see Transactions::Id; 0: none

  IncomingDelivery with_payload(std::string_view other) const {
    return {id, settled, other, transaction};
  }
};

// A link on which the client sends. It grants and enforces credit, and assembles messages.
class IncomingLink : public Link {
 public:
  void describe(Amqp10Details::Session* details) const override;
  // Grants more credit or takes it back, as far as that is due. False: some is withheld.
  bool review_credit();

  // False: the frame has to wait in the input.
  bool admits(const wire::Transfer& transfer, std::size_t bytes);
  void take_transfer(const wire::Transfer& transfer, std::string_view payload);
  // The vhost's queues or exchanges have changed.
  virtual void review_target() {}
  virtual bool is_coordinator() const { return false; }
  bool publishes() const { return publishes_; }

 protected:
  // `max_message_size`: in bytes. Only a link that `publishes` is subject to alarms and rate
  // limits.
  IncomingLink(Session& session, const wire::Attach& attach, std::uint64_t max_message_size,
               bool publishes = false);

  // The payload is valid during the call. This may start operations that hold the input back. If it
  // throws PermissionUnknown, it is called again when the auth service has answered.
  virtual void on_message(const IncomingDelivery& delivery) = 0;
  // A settled message has arrived, and is not passed to on_message().
  virtual void on_lost() {}
  // False withholds credit. It is asked again after each outcome, and twice a second.
  virtual bool takes_more() { return true; }
  // Sends the outcome, unless the client has settled the delivery.
  void settle(const IncomingDelivery& delivery, wire::DeliveryState outcome);

 private:
  enum class Lowering : std::uint8_t {
    kNever,
    kDone,     // credit was taken back at some time
    kIgnored,  // and the client went on without limit
  };

  MaybeError begin_delivery(const wire::Transfer& transfer);
  MaybeError join_transaction(std::string_view txn_id);
  MaybeError check_transfer(const wire::Transfer& transfer, std::size_t bytes) const;
  void pass_on(const IncomingDelivery& delivery);
  void set_credit(std::uint64_t credit);
  void send_flow();
  void on_accepted() final;
  void take_flow(const wire::Flow& flow) final;
  void drop_unfinished() final;

  Buffer assembled_;
  IncomingDelivery current_;
  std::uint64_t usual_bytes_ = 0;  // of a recent message; 0: there was none
  std::uint32_t last_grant_ = 0;
  // The credit that the client has if it has not yet seen that some was taken back.
  std::uint32_t promised_ = 0;
  const bool publishes_;
  bool is_within_delivery_ = false;
  bool owes_flow_ = false;
  Lowering lowering_ = Lowering::kNever;
};

// A message for the client.
struct OutgoingDelivery {
  // The sections. Large pieces that lie in the image of `owner` are borrowed, and others copied.
  std::span<const std::string_view> pieces;
  const queue::MessageRef* owner = nullptr;
  // From ClientConsumers::record(), just before. 0: the delivery is not recorded there.
  std::uint64_t tag = 0;
  bool settled = true;
  // It waits for SessionOutput::release(), or for the session's next settled delivery.
  bool is_held = false;
  // For a message that its queue has settled. It is moved from when the last frame is written.
  AutoAcked* auto_acked = nullptr;
};

// A link on which the broker sends. It follows the client's credit. Its delivery-count starts at 0.
class OutgoingLink : public Link {
 public:
  // A derived class may complete details->outgoing.back() afterwards.
  void describe(Amqp10Details::Session* details) const override;
  // Null: the link has no consumer, or not any more.
  ClientConsumer* consumer() const;

  // The client's limit in bytes, which the caller of send() has to respect. 0: there is none.
  std::uint64_t max_message_size() const { return max_message_size_; }
  // Whether the client's last flow has asked to drain.
  bool drains() const { return drains_; }
  // Uses one credit, if there is any. Frames wait while the client's session window is closed, and
  // consumer() is paused for that time. This also calls note_delivery(), or note_reply() for a link
  // without a consumer. A queue may be in the middle of a command.
  void send(const OutgoingDelivery& delivery);
  // For a drain: advances the delivery-count, and uses up that much credit.
  void advance(std::uint32_t count);
  // Sends the link's present state, behind the deliveries so far.
  void send_flow(std::optional<std::uint32_t> available = {}, const wire::Value& properties = {});

  // The consumer whose oldest delivery may be why the client leaves in order. 0: there is none.
  virtual ConsumerKey suspect() const { return 0; }
  // The queue or the AccessMonitor has cancelled consumer().
  virtual void on_consumer_cancelled(CancelMail::Reason /*reason*/) {}
  // A delivery that has waited in SessionOutput is dropped, because the link or its session
  // ends. This comes before release(), and for deliveries during release() from within send().
  // A delivery with `auto_acked` returns to its queue without this call.
  virtual void on_unsent(std::uint64_t /*tag*/) {}
  // See direct_reply.h. The name is empty if the link has no such address.
  virtual std::string_view reply_name() const { return {}; }
  virtual bool on_direct_reply(const queue::MessageRef& /*message*/) { return false; }

 protected:
  OutgoingLink(Session& session, const wire::Attach& attach) : Link(session, attach) {}

  // credit() and drains() are up to date. The link has to answer `drain` and `echo`.
  virtual void on_flow(const wire::Flow& flow) = 0;
  // For a link that has started a consumer in Session::consumers().
  void set_consumer(ConsumerKey key) { consumer_key_ = key; }

 private:
  void take_flow(const wire::Flow& flow) final;
  void drop_unfinished() final;

  ConsumerKey consumer_key_ = 0;
  bool drains_ = false;
};

}  // namespace leveret::server::amqp10
