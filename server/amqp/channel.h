#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "exchange/route_snapshot.h"
#include "protocol/amqp_error.h"
#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "protocol/properties.h"
#include "protocol/whole_publish.h"
#include "queue/effects.h"
#include "queue/message.h"
#include "server/amqp/confirms.h"
#include "server/amqp/publish_memo.h"
#include "server/amqp/route_cache.h"
#include "server/amqp/unacked_deliveries.h"
#include "server/loop/mail.h"
#include "server/queues/message_history.h"

namespace leveret::server {

class AckTimeouts;
class Channel;
class Session;

// A consumer as its channel knows it.
struct Consumer {
  Channel* channel = nullptr;
  ConsumerKey key = 0;
  std::string tag;
  QueueId queue;
  ConsumerId id;
  bool no_ack = false;
  // What it asked for itself; empty: the queue's timeout counts.
  std::optional<std::int64_t> own_ack_timeout_ms;
  // In force. 0: none, and deliveries are not watched.
  std::int64_t ack_timeout_ms = 0;
  // Its queue is on another loop, and had a message for it when there was last room under the
  // global prefetch.
  bool brings_messages = false;
  // It had no room for a message, which is on its way back: those behind it must follow, or they
  // would come first.
  bool returning = false;
};

// One AMQP channel: publishes, consumers, unacknowledged deliveries, confirm or transaction mode.
// What each method does is in server/amqp/methods/.
//
// Home loop: its session's. Lifetime: owned by the session.
class Channel {
 public:
  Channel(Session& session, ChannelId id, std::uint32_t generation);
  ~Channel();

  ChannelId id() const { return id_; }
  Session& session() { return session_; }
  ChannelAddress address() const;

  void on_method(std::uint16_t class_id, std::uint16_t method_id, std::string_view args);
  void on_content_header(const protocol::ContentHeader& header, bool complete);
  void on_content_body(std::string_view body, bool complete);
  // False: it has to go the general way, frame by frame.
  bool on_whole_publish(const protocol::WholePublish& publish);

  // Writes a delivery of a queue on this loop. False: the session's output is full now.
  bool deliver(Consumer& consumer, const QueueId& queue, queue::Effect& effect);
  // A delivery from another loop. False: it has to go back.
  bool on_remote_delivery(DeliverMail& mail);
  void on_consumer_cancelled(ConsumerKey key);
  void on_published(const PublishedMail& mail);
  // False: the reply is not for this channel, or no longer.
  bool on_direct_reply(const queue::MessageRef& message);
  // Has write_confirms() called at the end of the turn if there are any.
  void mark_confirms();
  // False: not that of the last publish, unless the client has had time to note that it has sent
  // it.
  void write_confirms(bool all = true);

  // Cancels consumers and gives unacked messages back. Adds the loops it sent mail to to *loops.
  void clean_up(std::set<std::uint16_t>* loops) {
    cancel_consumers(loops);
    return_messages(loops);
  }
  void cancel_consumers(std::set<std::uint16_t>* loops);
  void return_messages(std::set<std::uint16_t>* loops);

  // Sends channel.close or connection.close for the method that is being handled.
  void fail(protocol::AmqpError error);
  // The same for arguments that could not be read: the error carries its own ids.
  void fail_decode(protocol::AmqpError error) { session_fail(std::move(error)); }
  template <typename Method>
  void reply(const Method& method);
  template <typename Method>
  bool decode(std::string_view args, Method* method);

  // basic.publish was decoded; the content follows.
  void begin_publish(std::string_view exchange, std::string_view routing_key, bool mandatory);

  // Consumers.
  Consumer* find_consumer(std::string_view tag);
  Consumer& add_consumer(std::string tag, const QueueId& queue, bool no_ack);
  void remove_consumer(ConsumerKey key);
  // The queue has accepted the consumer under this id, and has that acknowledgement timeout.
  void consumer_started(ConsumerKey key, ConsumerId id, const std::string& queue,
                        std::int64_t queue_ack_timeout_ms);
  std::size_t consumer_count() const { return consumers_.size(); }
  std::string new_consumer_tag();

  // Settlements by the client; false: 406 was sent.
  bool settle(SettleMail::Kind kind, std::uint64_t tag, bool multiple);
  // Nothing of this channel is known to another loop, or on its way.
  bool is_quiet() const {
    return consumers_.empty() && unacked_.empty() && confirms_.unsettled() == 0 &&
           tx_publishes_.empty() && tx_settles_.empty() && reply_tag_.empty() &&
           !incoming_.message && mode_ != Mode::kTransaction && !offering_room_;
  }
  void recover();
  // A basic.get answer was written with the tag this returns.
  std::uint64_t next_delivery_tag() { return ++last_delivery_tag_; }
  void add_got(const UnackedDeliveries::Entry& entry, const queue::Message& message);
  // False: memory is short, and much of what basic.get gave this channel is not acknowledged.
  bool may_get();

  // Acknowledgement timeouts: channel_ack_timeouts.cc. ms: 0 is none.
  void set_ack_timeout(Consumer& consumer, const std::string& queue, std::int64_t ms);
  void queue_ack_timeout_changed(ConsumerKey key, const std::string& queue, std::int64_t ms);
  // The same for deliveries by basic.get from this queue.
  void set_get_ack_timeout(const QueueId& id, const std::string& queue, std::int64_t ms);
  // Closes the channel if a delivery was not acknowledged in time. When to look again; empty: there
  // is nothing to watch.
  std::optional<MonotonicMs> check_ack_timeouts();

  void set_prefetch(std::uint16_t count) { prefetch_ = count; }
  // channel_global_prefetch.cc
  void set_global_prefetch(std::uint16_t count);
  std::uint16_t prefetch() const { return prefetch_; }
  std::uint16_t global_prefetch() const { return global_prefetch_; }

  // The queue a method names; "" is the last one declared here. Empty after 404 was sent.
  std::optional<std::string> resolve_queue_name(std::string_view name);
  void set_last_queue(std::string_view name) { last_queue_ = name; }

  enum class Mode : std::uint8_t { kPlain, kConfirm, kTransaction };
  Mode mode() const { return mode_; }
  void set_mode(Mode mode) { mode_ = mode; }
  void commit();
  void rollback();

  // Direct reply-to: the name that replies to this channel's consumer are addressed to.
  bool has_reply_consumer() const { return !reply_tag_.empty(); }
  void set_reply_consumer(std::string tag);
  const std::string& reply_consumer_tag() const { return reply_tag_; }
  const std::string& reply_name() const { return reply_name_; }
  void clear_reply_consumer();

 private:
  struct PendingPublish {
    queue::MessageRef message;
    std::vector<QueueId> queues;
    bool mandatory = false;
    bool replied = false;  // a direct reply, which has been handed out
    Histories histories;
    exchange::RouteSnapshotRef routes;
    // Names that the default exchange was given and that no queue had.
    std::vector<std::string> missing;
  };
  struct PendingSettle {
    SettleMail::Kind kind;
    std::vector<UnackedDeliveries::Entry> entries;
  };
  // A publish whose content is coming in.
  struct Incoming {
    std::string exchange;
    std::string routing_key;
    std::string properties;  // only if they had to be rewritten
    bool mandatory = false;
    queue::MessageRef message;
    std::optional<protocol::AmqpError> refusal;  // to be told when all of the content has come
    // CC and BCC keys of this message, if any.
    std::vector<std::string> extra_keys;
    bool require_all = false;
    bool to_control_queue = false;
    std::string headers;
    Histories histories;  // that are to remember it
    // One with the same properties would be treated the same.
    bool repeatable = true;
  };

  // publish.cc
  RouteVersions route_versions() const;
  std::optional<protocol::AmqpError> authorize_publish();
  void refuse_publish(protocol::AmqpError error, bool complete);
  std::optional<protocol::AmqpError> authorize_topic(std::string_view routing_key);
  std::optional<protocol::AmqpError> read_properties(std::string_view raw,
                                                     queue::Message::Parts* parts);
  std::optional<protocol::AmqpError> read_header_keys(protocol::FieldTable headers,
                                                      std::string* without_bcc, bool* rewrite);
  // Valid until the next call on this loop.
  // Also finds incoming_.histories and incoming_.to_control_queue.
  const std::vector<QueueId>& find_route(const queue::Message& message);
  void finish_publish();
  // `replied`: a requester has it.
  void route_publish(queue::MessageRef message, bool replied);
  void hand_out(const queue::MessageRef& message, const std::vector<QueueId>& queues);
  void settle_publish(std::uint64_t tag, bool accepted);
  void remember_publish(const queue::Message& message, const std::vector<QueueId>& queues);
  void return_unroutable(const queue::MessageRef& message);
  void follow_route(const std::vector<QueueId>& queues);
  // A reply to a requester's channel. False: nobody there.
  // To a requester's address; goes on with route_publish().
  void direct_reply(queue::MessageRef message);
  // Gives the message to its queues; returns how many outcomes are still to come.
  std::uint32_t publish_to(const queue::MessageRef& message, std::uint64_t publish_seq,
                           const std::vector<QueueId>& queues, bool* refused);

  // whole_publish.cc
  // Writes it to a consumer that waits for it, without making a message. False: there is none.
  bool relay(const protocol::WholePublish& publish);

  void write_delivery(const Consumer& consumer, const queue::MessageRef& message, std::uint64_t tag,
                      bool redelivered);
  void apply_settle(SettleMail::Kind kind, std::vector<UnackedDeliveries::Entry>& entries);
  void note_settled(const std::vector<UnackedDeliveries::Entry>& entries);
  // There are deliveries to watch.
  void watch_acks() {
    if (!watching_acks_) start_watching_acks();
  }
  void start_watching_acks();
  // False: it is looked at again in a moment.
  bool last_publish_is_noted();

  // channel_global_prefetch.cc
  void update_global_pause();
  void set_global_pause(bool pause);
  void hold_back(const Consumer& consumer, bool hold);
  // Calls it with the consumer's queue and id, on the queue's loop.
  template <typename Function>
  void tell_queue(const Consumer& consumer, Function function);
  void offer_room(Consumer& consumer);
  void return_deliveries(Consumer& consumer);
  bool global_full() const {
    return global_prefetch_ != 0 && consumer_unacked_ >= global_prefetch_;
  }

  // channel_transaction.cc
  // False: the transaction would take too much memory with this message, and 406 was sent.
  bool charge_transaction(const queue::Message& message, std::size_t queues);
  void note_missing(std::vector<std::string>* names) const;
  void find_queues_again(std::vector<PendingPublish>* publishes) const;
  void finish_commit();

  void session_fail(protocol::AmqpError error);

  Session& session_;
  const ChannelId id_;
  const std::uint32_t generation_;
  std::uint16_t class_id_ = 0;  // of the method that is being handled
  std::uint16_t method_id_ = 0;

  Incoming incoming_;
  RouteCache route_cache_;
  PublishMemo memo_;
  Mode mode_ = Mode::kPlain;
  Confirms confirms_;
  bool confirms_marked_ = false;
  std::uint64_t last_publish_seen_ = 0;  // by write_confirms(false), since:
  std::chrono::steady_clock::time_point last_publish_seen_at_;

  std::uint64_t last_delivery_tag_ = 0;
  UnackedDeliveries unacked_;
  std::size_t consumer_unacked_ = 0;  // without those of basic.get
  std::uint64_t got_bytes_ = 0;       // of the last message of basic.get
  bool get_refusal_logged_ = false;
  std::unique_ptr<AckTimeouts> ack_timeouts_;  // null: none was ever asked for
  bool watching_acks_ = false;
  MonotonicMs next_ack_look_ = 0;  // not before
  std::uint16_t prefetch_ = 0;
  std::uint16_t global_prefetch_ = 0;
  bool global_paused_ = false;
  bool offering_room_ = false;  // to a consumer of another loop, while the others are paused
  ConsumerKey last_served_ = 0;

  ConsumerKey last_consumer_key_ = 0;
  boost::unordered_flat_map<ConsumerKey, std::unique_ptr<Consumer>> consumers_;
  boost::unordered_flat_map<std::string_view, Consumer*> consumers_by_tag_;

  std::string last_queue_;
  std::string reply_tag_;
  std::string reply_name_;

  std::vector<PendingPublish> tx_publishes_;
  std::uint64_t tx_bytes_ = 0;  // memory that these take, roughly
  std::vector<PendingSettle> tx_settles_;
  std::uint32_t commit_outcomes_ = 0;
  bool commit_refused_ = false;
  std::vector<UnackedDeliveries::Entry> settle_scratch_;
};

}  // namespace leveret::server
