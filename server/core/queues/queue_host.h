#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "config/model/arguments.h"
#include "protocol/amqp_error.h"
#include "protocol/base/ids.h"
#include "queue/message_queue.h"
#include "queue/store/queue_store.h"
#include "server/core/queues/delivery/consumer.h"
#include "server/core/queues/delivery/consumer_dispatcher.h"
#include "server/core/queues/delivery/get_requests.h"
#include "server/core/queues/delivery/receiver.h"
#include "server/core/queues/inspection/queue_state.h"
#include "server/core/queues/inspection/queue_statistics.h"
#include "server/core/queues/queue_identity.h"
#include "server/runtime/loop/deadline_timer.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server {

class PendingDeletion;
class QueueDispatcher;
class StopHold;
class StreamHost;

// A queue or stream on its loop, and the only way to it for the rest of the broker. The host gives
// commands to the core, a queue::MessageQueue, and executes the effects that the core returns.
// It delegates the other work:
//
//   ConsumerDispatcher   consumers, deliveries and settlements, by queue type
//   GetRequests          basic.get
//   StopHold             withholding deliveries during a planned stop
//   StreamHost           the log of a stream
//   PendingDeletion      the time between the beginning of a deletion and its decision
//   DeadlineTimer        the core's next deadline
//   QueueStatistics      counters
//
// Home loop: the one in id().loop. That loop's HomeQueues owns the host.
class QueueHost final : public queue::store::StoredQueue {
 public:
  QueueHost(Loop& loop, QueueIdentity identity, const config::QueueSettings& settings);
  ~QueueHost() override;

  const QueueId& id() const { return identity_.id; }
  const QueueIdentity& identity() const { return identity_; }
  queue::QueueCounts counts() const;
  // Null unless the queue is a stream.
  StreamHost* stream() const { return stream_.get(); }
  const config::QueueSettings& settings() const { return core_.settings(); }
  void apply_settings(const config::QueueSettings& settings);
  // Also adds what was counted since the last call to the totals of the loop.
  // Without details, the balance, the history, the first message and the consumers may be missing.
  QueueState report(bool with_details = true);
  // Gives the LossRegister what was discarded since the last call. report() does so, too.
  void report_discards();
  // How long a delivery may stay unacked. 0 means no limit, and -1 the broker's default.
  std::int64_t ack_timeout_ms() const { return settings().consumer_timeout_ms.value_or(-1); }
  // Returns error 405 if the queue is exclusive to another connection.
  std::optional<protocol::AmqpError> check_owner(ConnectionId connection) const;
  // As check_owner(), for a method that removes messages. A stream refuses those with error 540.
  std::optional<protocol::AmqpError> check_taker(ConnectionId connection,
                                                 std::string_view method) const;
  // Restarts the time of x-expires. Declares and gets call this.
  void touch();

  // Publishing.

  // Returns false if the queue rejected the message because of its overflow setting.
  bool publish(const queue::MessageRef& message);
  // As publish(), for a message whose journal record is written later; see OpenRecord::hold().
  bool publish_unwritten(const queue::MessageRef& message, bool past_limits = false);
  // See MessageQueue::publish_reserved(). REQUIRES: this is no delay queue.
  void publish_reserved(const queue::MessageRef& message);
  // As publish_unwritten(), for a waiting queue, or for a delay queue after hold_back().
  bool publish_held_unwritten(const queue::MessageRef& held);
  // Passes a publish directly to an idle no-ack consumer on this loop, which saves building a
  // Message. Returns false if that is not possible. The caller then uses publish().
  bool relay(const protocol::WholePublish& publish);
  // Whether the next message would go to a no-ack consumer at once, and so not be stored.
  bool may_relay() const { return core_.relay_target() != nullptr; }
  bool would_refuse(const queue::Message& message) const {
    return core_.limits().would_refuse(message);
  }
  // Whether a new message could be a duplicate of one whose record another loop has yet to write.
  bool has_unwritten_original() const { return settings().deduplicates && core_.has_unwritten(); }
  // Whether the queue has consumers, and ready messages that they will take.
  bool lags() const { return core_.has_backlog() && dispatcher_->has_consumers(); }
  bool has_backlog() const { return core_.has_backlog(); }
  // Whether the last delivery was at most a millisecond ago.
  bool delivers(MonotonicMs now) const { return now - statistics_.delivered_at() <= 1; }

  // Returns true at the first call.
  bool note_durable_publisher() { return !std::exchange(has_durable_publisher_, true); }

  // Consumers. ConsumerDispatcher documents these functions.

  using ConsumeResult = server::ConsumeResult;
  ConsumeResult consume(const Consumer& consumer, Receiver* local, std::uint16_t global_prefetch) {
    return dispatcher_->consume(consumer, local, global_prefetch);
  }
  void cancel(ConsumerId id);
  // Created at the first call.
  StopHold& stop_hold();
  void consume_inner(std::shared_ptr<InnerConsumer> consumer) {
    dispatcher_->consume_inner(std::move(consumer));
  }
  void cancel_inner() { dispatcher_->cancel_inner(); }
  void pause(ConsumerId id, PauseReason reason) { dispatcher_->pause(id, reason); }
  void resume(ConsumerId id, PauseReason reason) { dispatcher_->resume(id, reason); }
  void set_global_prefetch(ConsumerId id, std::uint16_t count) {
    dispatcher_->set_global_prefetch(id, count);
  }
  void return_window(ConsumerId id, std::uint64_t bytes) { dispatcher_->return_window(id, bytes); }
  void grant_credit(ConsumerId id, const CreditGrant& grant) {
    dispatcher_->grant_credit(id, grant);
  }
  void set_tracing(bool on) { dispatcher_->set_tracing(on); }
  void on_lease_changed() { dispatcher_->on_lease_changed(); }
  bool pump(std::size_t budget) {
    // A get goes first. It may be waiting for time to scan the queue.
    if (!gets_.empty()) gets_.serve();
    return dispatcher_->pump(budget);
  }
  void settle(SettleKind kind, std::span<const MessageSeq> seqs,
              const queue::Amendment* amendment = nullptr);

  // Other ways to take messages.

  using GetAnswer = GetRequests::Answer;
  using Getter = GetRequests::Request;
  void get(Getter getter) { gets_.add(std::move(getter)); }
  void refuse_overdue_gets(const std::string& problem) { gets_.refuse_overdue(problem); }
  // Answers the basic.get requests that no longer have to wait, and schedules a pump().
  void resume_deliveries();
  // See MessageQueue::remove(). Returns how many of the messages were still ready.
  std::uint64_t remove(std::span<const queue::Entry> shown, bool moved = false,
                       const std::string& user = "");
  // Calls `answer` with the number of purged messages once their removal is durable.
  // Without `keep`, they do not go to the queue leveret.discarded.
  void purge(const std::function<void(std::uint64_t)>& answer, const std::string& user = "",
             bool keep = true);

  // For the DiscardKeeper and its QueueDrains.

  // Tells the core which discards are kept under these settings.
  void review_keeping(const config::QueueSettings& settings);
  void count_drain(int change);
  // While this is true, no client gets a message.
  bool is_draining() const { return drains_ > 0; }

  // The outcome of dead-lettering. queue::MessageQueue documents these functions.

  std::optional<queue::Effect> dead_letter_moved(MessageSeq seq);
  void dead_letter_failed(MessageSeq seq, bool is_cycle = false);
  void postpone_dead_letter(const queue::Effect& dead, std::uint64_t routes);

  // Deletion. PendingDeletion explains what happens between its beginning and its end.

  // Returns the error of queue.delete if one of the conditions does not hold.
  std::optional<protocol::AmqpError> refuse_delete(bool if_unused, bool if_empty) const;
  struct DeleteResult {
    std::optional<protocol::AmqpError> error;
    std::uint64_t ready = 0;
  };
  // Cancels the consumers and empties the queue. The caller then removes the queue from the loop.
  // If the result has an error, nothing has changed.
  DeleteResult prepare_delete(bool if_unused, bool if_empty, const std::string& user = "");
  // The queue is about to be deleted because of something that the broker has done, so even the
  // messages of a temporary queue are a loss. `because` is as in Discard.
  void blame_broker(const char* because) { forced_because_ = because; }
  // As cancel(), and calls blame_broker() if that ends an auto-delete queue.
  void force_cancel(ConsumerId id);
  void begin_deletion(bool if_empty);
  // `stays` is true if the deletion was refused, and false if the queue is about to be removed.
  void end_deletion(bool stays);
  bool is_leaving() const { return deletion_ != nullptr; }
  // REQUIRES: is_leaving().
  void when_decided(std::function<void()> then);

  // For the store and for paging; see queue/store/.

  queue::store::QueueStore::Key store_key() const { return store_key_; }
  queue::MessageQueue& core() override { return core_; }
  void store_answered(queue::Effects& effects) override;
  void written(MessageSeq seq) override;
  std::uint64_t bytes_in_memory() const { return core_.storage().bytes_in_memory(); }
  std::uint64_t backlog_bytes() const { return core_.storage().backlog_bytes(); }
  // Whether somebody would take a message now, if it were in memory.
  bool is_awaited() const;
  // It is awaited only by consumers for which ConsumerLink::is_congested() holds.
  bool has_only_congested_readers() const;
  // Moves about `bytes` of ready messages to the disk, and returns how many bytes it moved.
  std::uint64_t page_out(std::uint64_t bytes, queue::PageSizes sizes);
  // The same for unacked messages and dead letters.
  std::uint64_t offload(std::uint64_t bytes, queue::PageSizes sizes);
  // See QueueStorage::list_returned().
  bool list_returned(std::uint64_t bytes);
  // For a clean shutdown, after the last delivery. Messages that were never delivered will not be
  // flagged as redelivered after the restart. A stream also saves its consumers' offsets.
  void unmark_rest();

  // Does what is due in the core, and lets its held dead letters try again.
  void on_timer();

  // For HomeQueues, which pumps the dirty queues.

  // Returns true if the queue was not dirty before.
  bool set_dirty() { return !std::exchange(dirty_, true); }
  void clear_dirty() { dirty_ = false; }

  // The next command of the core calls VhostBytes::note_changed().
  void report_next_change() { reports_change_ = true; }

  // For the classes to which the host delegates.

  // Executes the effects of a command of the core, and clears the list.
  void execute(queue::Effects& effects);
  // Lets the core make up to `budget` deliveries. Returns true if it stopped because of the budget.
  bool pump_core(std::size_t budget);
  QueueStatistics& statistics() { return statistics_; }
  // Whether deliveries carry the header x-delivery-count.
  bool counts_deliveries() const {
    return settings().type == config::QueueType::kQuorum || settings().uses_delivery_count();
  }
  // The largest header frame that still fits `frame_max` after x-delivery-count has been added.
  std::uint32_t header_limit(std::uint32_t frame_max) const;

 private:
  // Gives the core the messages that the store has recovered.
  void restore(queue::RestoredQueue restored);
  // For calls that happen once per message, which should not be virtual. REQUIRES: !stream().
  QueueDispatcher& queue_dispatcher();
  // `command` calls the core's publish() or publish_unwritten().
  template <typename Command>
  bool enqueue(const queue::Message& message, Command command);
  bool publish_delayed(const queue::Message& message);
  void schedule_timer();
  // A page that was read for a client must stay in memory until that client has got its messages.
  void keep_front_if_in_use(queue::PageSizes* sizes) const;

  Loop& loop_;
  const QueueIdentity identity_;
  queue::MessageQueue core_;
  QueueStatistics statistics_;
  std::unique_ptr<StreamHost> stream_;
  std::unique_ptr<ConsumerDispatcher> dispatcher_;  // Never null after construction.
  GetRequests gets_;
  std::unique_ptr<PendingDeletion> deletion_;
  std::unique_ptr<StopHold> stop_hold_;
  DeadlineTimer timer_;
  queue::store::QueueStore::Key store_key_ = 0;
  const char* forced_because_ = nullptr;
  int drains_ = 0;
  bool dirty_ = false;
  bool reports_change_ = false;
  bool has_durable_publisher_ = false;
  bool has_cycle_ = false;    // why the last kept dead letter has failed
  bool has_expired_ = false;  // x-expires has asked for the deletion
};

}  // namespace leveret::server
