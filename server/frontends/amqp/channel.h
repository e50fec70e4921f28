#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/amqp_error.h"
#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "protocol/whole_publish.h"
#include "queue/effects.h"
#include "queue/message/message.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/frontends/amqp/publisher.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server {

class Channel;
class Session;

// A consumer with what its channel keeps of it.
struct ChannelConsumer final : ClientConsumer {
  Taken deliver(const queue::Effect& delivery) override;
  Taken relay(const protocol::WholePublish& publish, MessageSeq seq) override;
  bool take(const DeliverMail& mail) override;

  Channel* channel = nullptr;
  // The consumer's queue is on another loop, and had a message for it when there was last room
  // under the global prefetch.
  bool brings_messages = false;
  // The consumer had no room for a message, which is on its way back: those behind it must follow,
  // or they would come first.
  bool returning = false;
};

// One AMQP channel: its Publisher, its consumers, and what they have not acknowledged.
// What each method does is in server/frontends/amqp/methods/.
//
// Home loop: its session's. Lifetime: owned by the session.
class Channel {
 public:
  Channel(Session& session, ChannelId id, std::uint32_t generation);
  ~Channel();

  ChannelId id() const { return id_; }
  Session& session() { return session_; }
  Publisher& publisher() { return publisher_; }
  std::uint32_t generation() const { return generation_; }
  ChannelAddress address() const { return consumers_.address(); }
  ClientConsumers& consumers() { return consumers_; }
  ChannelState report();

  void on_method(std::uint16_t class_id, std::uint16_t method_id, std::string_view args);

  // Writes a queue::Effect or a DeliverMail. `store_key`: see UnackedDeliveries::Entry.
  template <typename Delivery>
  void deliver(const ChannelConsumer& consumer, const Delivery& delivery, std::uint64_t store_key);
  // A delivery from another loop. False: it has to go back.
  bool on_remote_delivery(ChannelConsumer& consumer, const DeliverMail& mail);
  void on_consumer_cancelled(ConsumerKey key);
  void on_published(const PublishedMail& mail);
  // False: the reply is not for this channel, or no longer.
  bool on_direct_reply(const queue::MessageRef& message);

  // Cancels consumers and gives unacked messages back. Adds the loops it sent mail to to *loops.
  void clean_up(std::set<std::uint16_t>* loops) {
    cancel_consumers(loops);
    return_messages(loops);
  }
  void cancel_consumers(std::set<std::uint16_t>* loops);
  void return_messages(std::set<std::uint16_t>* loops);

  // Sends channel.close or connection.close for the method that is being handled.
  void fail(protocol::AmqpError error);
  // As fail(), for arguments that could not be read: the error carries its own ids.
  void fail_decode(protocol::AmqpError error) { session_fail(std::move(error)); }
  template <typename Method>
  void reply(const Method& method);
  template <typename Method>
  bool decode(std::string_view args, Method* method);

  // Consumers.
  // The consumer may begin on a channel that is at its global prefetch.
  void consumer_started(const ChannelConsumer& consumer) {
    if (global_paused_) hold_back(consumer, true);
  }
  std::string new_consumer_tag();

  // Settlements by the client; false: 406 was sent.
  bool settle(SettleKind kind, std::uint64_t tag, bool multiple);
  // Nothing of this channel is known to another loop, or on its way.
  bool is_quiet() const {
    return consumers_.is_quiet() && publisher_.is_quiet() && reply_tag_.empty() && !offering_room_;
  }
  void recover();
  // Unacknowledged messages of basic.get.
  std::size_t unacked_gets();

  void set_prefetch(std::uint16_t count) { prefetch_ = count; }
  // channel_global_prefetch.cc
  void set_global_prefetch(std::uint16_t count);
  std::uint16_t prefetch() const { return prefetch_; }
  std::uint16_t global_prefetch() const { return global_prefetch_; }

  // The queue a method names; "" is the last one declared here. Empty after 404 was sent.
  std::optional<std::string> resolve_queue_name(std::string_view name);
  void set_last_queue(std::string_view name) { last_queue_ = name; }

  void commit();
  void rollback();

  // Direct reply-to: the name that replies to this channel's consumer are addressed to.
  bool has_reply_consumer() const { return !reply_tag_.empty(); }
  void set_reply_consumer(std::string tag);
  const std::string& reply_consumer_tag() const { return reply_tag_; }
  const std::string& reply_name() const { return reply_name_; }
  void clear_reply_consumer();

 private:
  void note_settled(const std::vector<UnackedDeliveries::Entry>& entries);

  // channel_global_prefetch.cc
  void update_global_pause();
  void set_global_pause(bool pause);
  void hold_back(const ChannelConsumer& consumer, bool hold);
  void offer_room(ChannelConsumer& consumer);
  void return_deliveries(ChannelConsumer& consumer);
  bool global_full() const {
    return global_prefetch_ != 0 && consumer_unacked_ >= global_prefetch_;
  }

  // channel_transaction.cc
  void end_commit(bool accepted);

  void session_fail(protocol::AmqpError error);

  Session& session_;
  const ChannelId id_;
  const std::uint32_t generation_;
  std::uint16_t class_id_ = 0;  // of the method that is being handled
  std::uint16_t method_id_ = 0;

  ClientConsumers consumers_;
  Publisher publisher_{session_, *this};

  const MonotonicMs created_at_;
  std::size_t consumer_unacked_ = 0;  // without those of basic.get
  std::uint16_t prefetch_ = 0;
  std::uint16_t global_prefetch_ = 0;
  bool global_paused_ = false;
  bool offering_room_ = false;  // to a consumer of another loop, while the others are paused
  ConsumerKey last_served_ = 0;

  std::string last_queue_;
  std::string reply_tag_;
  std::string reply_name_;

  std::vector<UnackedDeliveries::Entry> settle_scratch_;
};

}  // namespace leveret::server
