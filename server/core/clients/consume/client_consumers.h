#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "config/rule/expression.h"
#include "protocol/base/large_scratch.h"
#include "server/core/clients/connection.h"
#include "server/core/clients/consume/ack_timeouts.h"
#include "server/core/clients/consume/delivery_settlement.h"
#include "server/core/queues/delivery/auto_ack.h"
#include "server/core/queues/discards/discards.h"
#include "server/core/queues/publish/atomic_commit.h"

namespace leveret::server {

// A protocol derives its consumer from this, and encodes the deliveries. A queue on the same loop
// calls Receiver::deliver(), and any other queue's deliveries arrive in take().
struct ClientConsumer : ConsumerState, Receiver {
  // False: the consumer has no room, and the message goes back to its queue.
  virtual bool take(const DeliverMail& mail) = 0;
  // See ClientConsumers::grant_credit().
  virtual void on_supply(const SupplyMail& /*mail*/) {}

  bool only_takes_mail = false;  // even from a queue on the same loop
  bool has_auto_delete_queue = false;
  bool has_exclusive_queue = false;
  bool is_limited = true;                          // by limits.consumers_per_channel
  std::optional<std::int64_t> own_ack_timeout_ms;  // empty: the queue's timeout applies
  std::shared_ptr<const StopTerms> stop_terms;     // null: it is not in its queue's StopHold
};

struct GetResult {
  ErrorResult error;
  std::optional<queue::Got> got = {};  // empty: there is no message
  std::uint64_t delivery_tag = 0;
};

// Owns the consumers and the unacknowledged deliveries of one channel, in any protocol. It applies
// their limits and timeouts, and emits their events. Callbacks run as those of ClientContext do.
//
// Used on the connection's loop. Connection::consumers_of() must find it.
class ClientConsumers : public ListedChannel {
 public:
  using Entry = UnackedDeliveries::Entry;
  using Entries = std::vector<Entry>;
  using Kind = SettleKind;

  ClientConsumers(Connection& connection, ChannelId channel, std::uint32_t generation = 0)
      : connection_(connection), channel_(channel), generation_(generation) {
    connection.channel_list().push_back(*this);
  }

  ChannelAddress address() const {
    return {connection_.id(), connection_.loop().index(), channel_, generation_};
  }
  // Those of the channel, to which its IncomingPublish adds, too.
  Counts& counts() { return counts_; }
  CountsByQueue& counts_by_queue() { return by_queue_; }
  void report(ChannelState* state) const;
  // No queue knows of this channel, so its connection may move after leave_loop().
  bool is_quiet() const { return by_key_.empty() && holds_nothing(); }
  void leave_loop() { connection_.loop().cancel_timer(std::exchange(timer_, {})); }

  // Consumers.

  // The refusal that start() would give because of limits.consumers_per_channel.
  ErrorResult check_room() const;
  // The caller has set the tag, the terms and the arguments. After an error the consumer is gone.
  void start(const ReadableQueue& queue, std::unique_ptr<ClientConsumer> consumer,
             Callback<ErrorResult> then, std::uint16_t global_prefetch = 0);
  // Removes the consumer when all deliveries that were under way have arrived, and calls then().
  // Its deliveries stay unacknowledged. An auto-delete queue is out of the routes by then.
  void cancel(const ClientConsumer& consumer, std::function<void()> then);
  // Removes the consumer at once. Deliveries that are under way go back to the queue.
  void cancel_now(const ClientConsumer& consumer);
  // Adds the other loops that it has sent something to, as return_all() does.
  void cancel_all(Connection::LoopSet* loops);
  // For a consumer that its queue has cancelled.
  void remove(ConsumerKey key);
  // For a limit that the protocol applies to several consumers together.
  void set_paused(const ClientConsumer& consumer, bool paused) const;
  // For a planned stop. Null: the queue withholds nothing from the consumer.
  void set_stop_terms(ClientConsumer& consumer,
                      const std::shared_ptr<const StopTerms>& terms) const;
  // For a started consumer with terms.grants_credit. Deliveries and answers come after the call.
  void grant_credit(const ClientConsumer& consumer, const CreditGrant& grant) const;
  // `queue_timeout_ms`: see QueueHost::ack_timeout_ms().
  void set_ack_timeout(ConsumerKey key, std::int64_t queue_timeout_ms);

  // Null: there is none. Only a protocol with unique tags can search by tag.
  ClientConsumer* find(ConsumerKey key) const {
    const auto at = by_key_.find(key);
    return at == by_key_.end() ? nullptr : at->second.get();
  }
  ClientConsumer* find(std::string_view tag) const;
  const auto& all() const { return by_key_; }
  std::vector<ConsumerState> states() const;

  // Deliveries. A queue may be in the middle of a command, except for get().

  std::uint64_t next_tag() { return ++last_tag_; }
  std::uint64_t last_tag() const { return last_tag_; }
  // Counts a delivery to a consumer, and keeps it if it needs an ack. Returns its tag.
  [[gnu::always_inline]] std::uint64_t record(const Entry& delivery, bool no_ack,
                                              bool redelivered) {
    count(delivery.queue, no_ack ? Count::kDeliverNoAck : Count::kDeliver, redelivered);
    return no_ack ? next_tag() : keep(delivery);
  }
  // The same for the first delivery of a message that needs no ack.
  [[gnu::always_inline]] std::uint64_t record_relayed(const QueueId& queue) {
    count(queue, Count::kDeliverNoAck, /*redelivered=*/false);
    return next_tag();
  }
  // Evaluates a selector that the queue does not apply, within the loop's limits for such work.
  bool selects(const config::rule::Expression& selector, const queue::Message& message) const;
  // The next three are for a delivery that the client does not get, and that is not recorded.
  void settle_unsent(Kind kind, const QueueId& queue, MessageSeq seq) const {
    connection_.loop().send(queue.loop, SettleMail{kind, queue, {seq}});
  }
  // For a consumer without acks that must not get the message. Otherwise see give_back().
  void discard_unsent(const QueueId& queue, const Discard& what) const {
    discard_delivery(connection_.loop(), queue, what);
  }
  // Offers the message to the queue's other consumers. With `may_drop`, it is undeliverable if
  // there are none, or if it has been returned often.
  void pass_on(const ClientConsumer& consumer, MessageSeq seq, std::uint32_t returns,
               bool may_drop) const;

  struct GetTerms {
    bool no_ack = false;
    std::uint32_t frame_max = UINT32_MAX;  // the bytes that the client can take as properties
    std::size_t held = 0;                  // unacknowledged messages of earlier gets
  };
  // While memory is full, its largest holders get an error.
  void get(const ReadableQueue& queue, const GetTerms& terms, Callback<GetResult> then);

  // Settlements. The protocol takes entries from unacked(), and passes them to settle() or defer().

  // Frees a list that is kept for the next settlement, if this one has made it large.
  static void shrink(Entries* entries) {
    if (entries->capacity() * sizeof(Entry) > LargeScratch::kKeptBytes) Entries().swap(*entries);
  }
  UnackedDeliveries& unacked() { return unacked_; }
  [[gnu::always_inline]] void settle(Kind kind, Entries& entries) {
    if (kind == Kind::kAck) count_acks(entries);
    settle_deliveries(connection_.loop(), kind, entries);
    if (kind != Kind::kAck) note_rejections(kind, entries);
  }
  // As settle(), for a requeue or a rejection that changes the messages.
  void settle_amended(Kind kind, const Entries& entries, const queue::Amendment& amendment) const;
  // Calls then() when the queue has handled the settlements so far, and their dead letters.
  void when_settled(const QueueId& queue, const std::function<void()>& then);
  // Requeues the deliveries of one cancelled consumer.
  void requeue(ConsumerKey key, Kind kind = Kind::kChannelClosed);
  // Settles the oldest delivery of each of these consumers. Adds the other loops.
  void settle_oldest(const std::set<ConsumerKey>& keys, Kind kind, Connection::LoopSet* loops);
  // The channel ends, after cancel_all(). `blameless`: no delivery limit counts the returns.
  void return_all(Connection::LoopSet* loops, bool blameless = false);

  // Transactions.

  struct Deferred {
    Kind kind;
    Entries entries;
    std::shared_ptr<const queue::Amendment> amendment = {};
    std::uint64_t transaction = 0;  // for a protocol that has several at a time
    bool was_refused = false;  // Its commit has failed, so no delivery limit counts the return.
  };
  void defer(Deferred settlement);
  void defer(Kind kind, const Entries& entries) { defer({kind, entries}); }
  const std::vector<Deferred>& deferred() const { return deferred_; }
  // Gives the deferred settlements to a commit. If that is refused, they are deferred again, or
  // requeued if the channel has ended.
  void move_deferred_to(Commit* work, std::uint64_t transaction = 0);
  std::vector<Deferred> take_deferred(std::uint64_t transaction);
  // Makes all deferred deliveries unacked again.
  void rollback();

 private:
  [[gnu::always_inline]] void count(const QueueId& queue, Count kind, bool redelivered) {
    counts_.add_delivery(kind, redelivered);
    by_queue_.count(queue, kind, redelivered);
  }
  [[gnu::always_inline]] void count_acks(const Entries& entries) {
    counts_[Count::kAck] += entries.size();
    for (const Entry& entry : entries) by_queue_.count(entry.queue, Count::kAck);
  }
  bool holds_nothing() const {
    return unacked_.empty() && deferred_.empty() && undecided_commits_ == 0;
  }
  [[gnu::always_inline]] std::uint64_t keep(Entry delivery) {
    delivery.tag = next_tag();
    delivery.delivered_at = static_cast<std::uint32_t>(connection_.loop().now());
    unacked_.add(delivery);
    if (timeouts_ && !timer_) check_within(timeouts_->interval_ms());
    return delivery.tag;
  }
  void attach(const ReadableQueue& queue, ClientConsumer& consumer, std::uint16_t global_prefetch,
              Callback<ErrorResult> then);
  void emit(LifecycleEvent::Kind kind, const ClientConsumer& consumer) const;
  void note_rejections(Kind kind, const Entries& entries) const;
  // Null: a planned stop must not delay this get.
  std::shared_ptr<const StopTerms> stop_terms_for_get(const ReadableQueue& queue) const;
  // A negative timeout stands for the broker's default. Returns the timeout that applies.
  std::int64_t watch(ConsumerKey key, const QueueId& queue, AckWatch terms);
  void check_within(MonotonicMs time);
  void check_timeouts();
  std::optional<OverdueDelivery> find_overdue() const;

  Connection& connection_;
  const ChannelId channel_;
  const std::uint32_t generation_;
  ConsumerKey last_key_ = 0;
  std::optional<QueueId> got_transient_from_;  // of the last such basic.get
  std::map<ConsumerKey, std::unique_ptr<ClientConsumer>> by_key_;
  // The keys point into the consumers. It may lack the first of by_key_, usually the only one.
  std::map<std::string_view, ClientConsumer*> by_tag_;
  Counts counts_;
  CountsByQueue by_queue_;
  std::uint64_t last_tag_ = 0;
  UnackedDeliveries unacked_;
  std::vector<Deferred> deferred_;
  // Running commits find the channel through this, until return_all(). Null before the first
  // commit.
  std::shared_ptr<ClientConsumers*> self_;
  std::uint32_t undecided_commits_ = 0;
  std::unique_ptr<AckTimeouts> timeouts_;  // null until there is one
  TimerId timer_;                          // for check_timeouts()
};

// Null: the channel is gone, or is not on this loop.
ClientConsumers* find_consumers(const Loop& loop, const ChannelAddress& channel);

}  // namespace leveret::server
