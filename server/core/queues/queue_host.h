#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "config/model/arguments.h"
#include "protocol/amqp_error.h"
#include "protocol/base/ids.h"
#include "queue/message_queue.h"
#include "queue/store/queue_store.h"
#include "server/core/queues/queue_state.h"
#include "server/core/queues/receiver.h"
#include "server/runtime/loop/mail.h"
#include "server/runtime/loop/timers.h"

namespace leveret::server {

class Loop;
class StreamHost;

// Why a consumer gets nothing at the moment; a set of bits.
enum PauseReason : std::uint8_t {
  kPausedByOutput = 1,    // bytes wait for its socket
  kPausedByPrefetch = 2,  // its channel is at its global prefetch
  kPausedByWindow = 4,    // too many bytes are under way to its loop
  kPausedByMemory = 8,    // memory is short, and it has much unacknowledged
};

// A consumer: who it is, on which terms it gets messages, and the way to it. Its channel fills this
// in once and gives it to the queue.
struct Consumer {
  ChannelAddress to;
  ConsumerKey key = 0;
  std::string tag;
  queue::ConsumerSpec terms;
  std::string arguments = {};  // of basic.consume, a field table
};

struct QueueIdentity {
  QueueId id;
  std::string name;
  std::string vhost;
  bool durable = false;
  bool auto_delete = false;
  // The connection that may use it; 0: any.
  ConnectionId exclusive_owner;
  // Names it in what is stored; 0: neither it nor its messages are, because it is not durable or
  // exclusive.
  std::uint64_t store_id = 0;
};

// A queue on its home loop: the core, its consumers' addresses, and the carrying out of effects.
//
// Home loop: the one in id().loop. Lifetime: owned by that loop's HomeQueues.
class QueueHost final : public queue::store::StoredQueue {
 public:
  QueueHost(Loop& loop, QueueIdentity identity, const config::QueueSettings& settings);
  ~QueueHost() override;

  const QueueId& id() const { return identity_.id; }
  const QueueIdentity& identity() const { return identity_; }
  queue::QueueCounts counts() const;
  // Null: it is no stream.
  StreamHost* stream() const { return stream_.get(); }
  const config::QueueSettings& settings() const { return core_.settings(); }
  // Also adds what has happened since the last call to the totals of its loop.
  QueueState report();
  // How long a delivery may stay unacknowledged; 0: no limit; -1: the broker's default.
  std::int64_t ack_timeout_ms() const { return settings().consumer_timeout_ms.value_or(-1); }

  // A message that comes now may be a duplicate of one whose record another loop has yet to write.
  bool has_unwritten_original() const { return settings().deduplicates && core_.has_unwritten(); }
  // False: the queue refused it (overflow).
  bool publish(const queue::MessageRef& message);
  bool would_refuse(const queue::Message& message) const { return core_.would_refuse(message); }
  // As publish(), for a message whose record is written later; see OpenRecord::hold().
  bool publish_unwritten(const queue::MessageRef& message, bool past_limits = false);

  // The queue has consumers, and messages wait for them.
  bool lags() const { return core_.has_ready() && !links_.empty(); }
  // A consumer got a message just now, so they are worth waiting for.
  bool delivers(MonotonicMs now) const { return now - delivered_at_ <= 1; }
  // Gives a publish to a consumer of this loop that waits and does not acknowledge, so that no
  // message need be made. False: publish() has to take it.
  bool relay(const protocol::WholePublish& publish);

  // 405 for a connection that is not the exclusive owner; empty if it may use the queue.
  std::optional<protocol::AmqpError> check_owner(ConnectionId connection) const;

  // The same, or 540 from a stream, for a method that takes messages away.
  std::optional<protocol::AmqpError> check_taker(ConnectionId connection,
                                                 std::string_view method) const;

  struct ConsumeResult {
    std::optional<protocol::AmqpError> error;
    ConsumerId id;
    std::int64_t ack_timeout_ms = 0;  // see ack_timeout_ms()
  };
  // Deliveries begin with the next pump, so that consume-ok comes first. `local`: null for a
  // consumer of another loop, which gets mail; else it must live until it is cancelled.
  ConsumeResult consume(const Consumer& consumer, Receiver* local, std::uint16_t global_prefetch);
  void cancel(ConsumerId id);
  // Makes the broker the exclusive consumer; clients that consume here are cancelled.
  void consume_inner(std::shared_ptr<InnerConsumer> consumer);
  // What the broker has not acknowledged is ready again.
  void cancel_inner();
  // Answers at once if the next message is at hand, else when it is.
  using GetAnswer = std::function<void(std::optional<queue::MessageQueue::Got>)>;
  struct Getter {
    bool no_ack;
    std::uint32_t frame_max;
    GetAnswer answer;
  };
  void get(Getter getter);
  void settle(SettleMail::Kind kind, std::span<const MessageSeq> seqs);
  // See MessageQueue::remove(). Returns how many were still ready.
  std::uint64_t remove(std::span<const queue::Entry> shown);
  // The broker ends in good order, and nobody gets anything any more.
  void unmark_rest();
  // Answers with how many there were, once they are gone for good.
  void purge(std::function<void(std::uint64_t)> answer);
  // Declares and gets keep a queue with x-expires alive.
  void touch();

  void pause(ConsumerId id, PauseReason reason);
  void resume(ConsumerId id, PauseReason reason);
  // HomeQueues::lease_expired() has changed. This may be called in the middle of a command.
  void follow_lease();
  // Answers the basic.get requests that wait, as far as that is possible.
  void serve_getters();
  // Resumes consumers that were paused for want of memory: all if that is over, else those that
  // have acknowledged enough.
  void feed_starved();
  // The global prefetch of the consumer's channel; 0: none. A consumer that could have more than
  // all of its channel would be sent what it has to give back.
  void set_global_prefetch(ConsumerId id, std::uint16_t count);
  // Bytes that were under way to another loop have arrived.
  void return_window(ConsumerId id, std::uint64_t bytes);

  // The answer of queue.delete if its conditions do not hold.
  std::optional<protocol::AmqpError> refuse_delete(bool if_unused, bool if_empty) const;
  struct DeleteResult {
    std::optional<protocol::AmqpError> error;
    std::uint64_t ready = 0;
  };
  // Tells consumers and empties the queue; the caller then takes it off the loop. With an error
  // nothing has changed.
  DeleteResult prepare_delete(bool if_unused, bool if_empty);

  // Between the first look at these conditions and its end a stored queue is forgotten by the
  // store, for some milliseconds. A crash in that time must not cost what came meanwhile, should
  // the queue stay for its sake. So messages that come to a queue that goes only if it is empty are
  // not confirmed, and nobody consumes, before that is decided. See queue_host_deletion.cc.
  void begin_deletion(bool if_empty);
  // The queue stays, or is about to be taken off the loop.
  void end_deletion(bool stays);
  bool is_leaving() const { return deletion_ != nullptr; }
  // REQUIRES: is_leaving().
  void when_decided(std::function<void()> then);

  // The store's part; see queue/store/.
  queue::store::QueueStore::Key store_key() const { return store_key_; }
  queue::MessageQueue& core() override { return core_; }
  void store_answered(queue::Effects& effects) override;
  std::uint64_t bytes_in_memory() const { return core_.bytes_in_memory(); }
  // Returns how many it took out of memory.
  std::uint64_t page_out(std::uint64_t bytes, queue::PageSizes sizes);

  // What became of a dead letter that the core keeps; see there.
  std::optional<queue::Effect> dead_letter_moved(MessageSeq seq);
  void dead_letter_failed(MessageSeq seq);
  void postpone_dead_letter(const queue::Effect& dead, std::uint64_t routes);

  void apply_settings(const config::QueueSettings& settings);

  // True if it stopped for the budget.
  bool pump(std::size_t budget);
  // True if it was not marked already.
  bool set_dirty() { return !std::exchange(dirty_, true); }
  void clear_dirty() { dirty_ = false; }

 private:
  using Effects = queue::Effects;

  struct Link : Consumer {
    ConsumerId id = {};
    Receiver* local = nullptr;
    std::uint8_t paused = 0;            // PauseReason bits
    std::uint64_t bytes_under_way = 0;  // to another loop, not yet in its socket's buffer
    bool starved_logged = false;
  };
  // A deletion that has begun, or several, one after the other.
  struct Deletion {
    int begun = 0;
    bool if_empty = false;
    // Confirms of what is behind it wait.
    std::optional<queue::store::JournalPosition> held;
    std::vector<std::function<void()>> waiting;
  };

  // `command`: the core's publish or publish_unwritten.
  template <typename Command>
  bool enqueue(const queue::Message& message, Command command);
  ConsumerId add_link(const Consumer& consumer, Receiver* local, std::uint16_t global_prefetch);
  std::optional<protocol::AmqpError> check_terms(const Consumer& consumer,
                                                 std::uint16_t global_prefetch) const;
  // As pump(), for the consumers of a stream.
  bool feed_readers(std::size_t budget);
  void hold_confirms();
  bool publish_delayed(const queue::Message& message);
  void execute(Effects& effects);
  void deliver(queue::Effect& effect);
  // Pauses a consumer that has much unacknowledged while memory is short.
  void starve(Link& link);
  // As RabbitMQ 3.10 does: basic.get is always told the count, a consumer from 1 on.
  bool counts_deliveries() const { return settings().type == config::QueueType::kQuorum; }
  void cancel_notice(Link& link);
  // The channels of its consumers watch what they have not acknowledged.
  void tell_ack_timeout();
  void reschedule();
  void on_timer();
  bool try_get(const Getter& getter);
  // What is left of a frame for a header when the count of deliveries is added to it.
  std::uint32_t header_room(std::uint32_t frame_max) const;
  // The active consumer, of that loop, has gone: the next one gets nothing until what was under way
  // to it is back.
  void wait_for_returns(std::uint16_t loop);
  void returns_came(std::uint64_t wait);
  Link* find_link(ConsumerId id);
  protocol::AmqpError in_use_error(const char* what) const;

  Loop& loop_;
  const QueueIdentity identity_;
  queue::MessageQueue core_;
  std::unique_ptr<StreamHost> stream_;
  boost::unordered_flat_map<ConsumerId, std::unique_ptr<Link>, std::hash<ConsumerId>> links_;
  std::shared_ptr<InnerConsumer> inner_;  // then it has the only link
  std::deque<Getter> getters_;            // wait for the store or the lease
  std::unique_ptr<Deletion> deletion_;
  queue::store::QueueStore::Key store_key_ = 0;
  TimerId timer_;  // for the next deadline of the core
  MonotonicMs delivered_at_ = 0;
  std::size_t starved_ = 0;              // consumers paused for want of memory
  std::uint64_t waits_for_returns_ = 0;  // the number of the last one
  bool awaits_returns_ = false;
  bool dirty_ = false;

  Counts unreported_;
  Counts reported_;
  std::int64_t persistent_ = 0;  // messages that the store has
  const MonotonicMs created_at_;
};

}  // namespace leveret::server
