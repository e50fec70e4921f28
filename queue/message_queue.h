#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/amendment.h"
#include "queue/paging/queue_storage.h"
#include "queue/queue_view.h"
#include "queue/recount.h"
#include "queue/removal/length_limits.h"
#include "queue/removal/purge.h"
#include "queue/settlement.h"

namespace leveret::queue {

// The life cycle of the messages in one queue: ready, delivered, and then settled or expired.
//
// Used by its owner's thread alone; no locks. Commands take the time and append effects;
// nothing here touches a socket, a clock, a disk or an exchange, so that a test drives it alone.
// Invariants: a seq is ready or unacked, never both; seqs are handed out in order of publishing,
// and a ready message returns to its place in that order when it is requeued.
class MessageQueue {
 public:
  MessageQueue(const QueueOptions& options, MonotonicMs now);
  MessageQueue(const MessageQueue&) = delete;
  MessageQueue& operator=(const MessageQueue&) = delete;

  // Delivers at once if a consumer can take it, else keeps it. kRejected: the queue is full and its
  // overflow says so; with reject-publish-dlx a kDeadLetter effect comes too.
  PublishResult publish(const MessageRef& message, MonotonicMs now, Effects* effects) {
    return publish(message, now, false, effects);
  }
  // The same for a message whose record is written later: if it is appended at all, it waits in its
  // place, and what is behind it with it, until written().
  // `past_limits`: a dead letter that would_refuse() has been asked about, a moment ago.
  PublishResult publish_unwritten(const MessageRef& message, MonotonicMs now, Effects* effects,
                                  bool past_limits = false) {
    return publish(message, now, true, effects,
                   past_limits ? Admission::kPastLimits : Admission::kUsual);
  }

  // See LengthLimits::reserve().
  std::optional<CommitRoom> reserve(std::span<const Message* const> messages,
                                    const Removal& removal, MonotonicMs now, Effects* effects) {
    anticipate_deliveries(now, effects);
    return limits_.reserve(messages, removal);
  }
  // As publish_unwritten(), but the result is never kRejected.
  PublishResult publish_reserved(const MessageRef& message, MonotonicMs now, Effects* effects) {
    return publish(message, now, true, effects, Admission::kReserved);
  }
  // Whether the message is unacked, and the store has it.
  bool stores_unacked(MessageSeq seq) const {
    const auto delivery = parts_.find_delivery(seq);
    return delivery && delivery->appended;
  }

  // The cookie of the consumer that publish() would deliver a message to so that nothing stays of
  // it here, because that consumer does not acknowledge; null: there is none. Whoever delivers to
  // it says so with relayed(), and need not make a message.
  void* relay_target() const {
    if (!parts_.ready.empty() || limits_.may_refuse() || parts_.deduplication || on_hold_ ||
        parts_.selection)
      return nullptr;
    const QueueConsumer* consumer = parts_.consumers.front();
    return consumer == nullptr || !consumer->no_ack ? nullptr : consumer->cookie;
  }
  // REQUIRES: that consumer grants no credit.
  void relayed() {
    ++parts_.last_seq;
    departures_.count_relayed();
    parts_.consumers.next();
  }
  // Whether the queue keeps the message across a restart.
  bool stores(const Message& message) const {
    return durable_ && (message.persistent() || stores_every_message(parts_.settings));
  }
  // Its record is in the journal. pump() then delivers.
  void written(MessageSeq seq) { parts_.unwritten.erase(seq.value); }
  bool has_unwritten() const { return !parts_.unwritten.empty(); }

  // Does not deliver yet: call pump() once the consumer knows (basic.consume-ok comes first).
  ConsumerId add_consumer(const ConsumerSpec& spec, MonotonicMs now);
  // Its unacked messages stay unacked. kUnused if it was the last one of an auto-delete queue.
  void remove_consumer(ConsumerId id, MonotonicMs now, Effects* effects);
  // Nobody gets anything any more: what was marked ahead and not delivered does not count as
  // delivered after a restart.
  void unmark_rest(Effects* effects) { parts_.mark.withdraw(parts_.last_seq, effects); }
  // A consumer that is paused gets nothing (its socket is full, its channel is at its global
  // prefetch). Call pump() after resuming.
  void pause_consumer(ConsumerId id);
  void resume_consumer(ConsumerId id);
  // While it is true consumers get nothing, and what they would have had neither expires nor counts
  // as too much. Call pump() afterwards.
  void hold_deliveries(bool hold) { on_hold_ = hold; }
  // How many unacked messages it may have; 0: any number. Call pump() after raising it.
  void set_prefetch(ConsumerId id, std::uint16_t count);
  // For a consumer with grants_credit: see GrantedCredit::grant(). Call pump() afterwards.
  void grant_credit(ConsumerId id, std::uint64_t total);
  Supply supply_of(ConsumerId id) const;

  // Delivers ready messages, round robin among the consumers of the highest priority that have
  // credit, until none is left, no consumer can take one, or `budget` deliveries were made. True if
  // it stopped for the budget.
  bool pump(MonotonicMs now, std::size_t budget, Effects* effects);
  // True once after a command that may let a queue with selectors, groups or retries deliver more.
  // The owner must then call pump(), and repeat the calls of ready_to_get() that returned false.
  bool take_wake_up() { return parts_.selection && parts_.selection->take_wake_up(); }

  // False: the next message is on its way from the disk, or must first be marked as delivered; ask
  // again after page_loaded() or DeliveryMark::note_durable().
  bool ready_to_get(MonotonicMs now, Effects* effects);
  // basic.get. With no_ack the message is gone; else it is unacked until settled.
  // REQUIRES: ready_to_get().
  std::optional<Got> get(bool no_ack, MonotonicMs now, Effects* effects,
                         std::uint32_t frame_max = UINT32_MAX);

  // Settlements take seqs that the channel holds unacked; a seq that is not unacked here is
  // ignored. They give consumers their credit back; pump() then delivers.
  void settle(SettleKind kind, std::span<const MessageSeq> seqs, MonotonicMs now, Effects* effects,
              const Amendment* amendment = nullptr);
  void ack(MessageSeq seq, Effects* effects);
  // Back to their places, marked redelivered; `seqs` in any order. Counts toward the delivery
  // limit. As in RabbitMQ, what is beyond the queue's length is dropped before a consumer may have
  // any. With delayed retries the messages are ready, but are not delivered until they are due.
  void requeue(std::span<const MessageSeq> seqs, ReturnKind kind, MonotonicMs now, Effects* effects,
               const Amendment* amendment = nullptr);
  // Back to its place, without a count or a delay.
  void undeliver(MessageSeq seq, bool marks_redelivered = false);
  // For messages that were delivered without an ack, and that their client did not get. They
  // return to their places, without a count or a delay. Returns how many are appended again. Those
  // records must follow the settlements of the deliveries. On a full disk they stay in memory only.
  std::uint64_t take_back(std::span<const Entry> unsent, MonotonicMs now, Effects* effects);
  // basic.reject or nack without requeue: dead-lettered or dropped.
  void reject(MessageSeq seq, Effects* effects, const Amendment* amendment = nullptr);

  // Drops a message that a look has shown, wherever it is now. False: it is not ready any more.
  // `moved`: another queue has a copy, so the message does not count as purged.
  bool remove(const Entry& shown, Effects* effects, bool moved = false);
  // The unacked message is about to leave, so a new one with its deduplication value may enter.
  // If it is requeued instead, its value counts again.
  void release_value(MessageSeq seq) {
    if (parts_.deduplication && parts_.find_delivery(seq)) parts_.deduplication->remove(seq);
  }
  // See Deduplication::set_moving().
  void set_moving(std::vector<MessageSeq> seqs) {
    if (parts_.deduplication) parts_.deduplication->set_moving(std::move(seqs));
  }
  // The next to be delivered, if it is in memory.
  const Entry* front() {
    return parts_.selection ? parts_.paged.locate(parts_.ready.highest(), 0).entry
                            : parts_.ready.front();
  }
  const Entry* load_oldest(std::size_t level, Effects* effects) {
    return parts_.load_oldest(level, effects);
  }
  const ConsumerSet& consumers() const { return parts_.consumers; }

  // Drops ready messages (never dead-letters); returns how many.
  std::uint64_t purge(Effects* effects) {
    return begin_purge(DiscardReason::kPurged).drop_all(effects);
  }
  Purge begin_purge(DiscardReason reason) { return {parts_, departures_, reason}; }
  // kCancelConsumer for each consumer and kSettle for what was appended; returns the ready count.
  std::uint64_t clear_for_deletion(Effects* effects);

  // A policy changed: applies to messages already queued, too.
  void apply_settings(const config::QueueSettings& settings, MonotonicMs now, Effects* effects);

  // Declares, gets and consumers keep a queue with x-expires alive.
  void touch(MonotonicMs now) { parts_.last_used = now; }
  // When on_timer() wants to be called; empty: no need.
  std::optional<MonotonicMs> next_deadline() const {
    const bool none = parts_.deadlines.size() == 0 && parts_.paged.due().deadline() == kNever &&
                      parts_.dead.retry_at() == kNever && !parts_.settings.expires_ms &&
                      !parts_.selection && !held_.waiting();
    return none ? std::nullopt : soonest_deadline();
  }
  void on_timer(MonotonicMs now, Effects* effects);

  // Before anything else happens to the queue. What has expired meanwhile goes with the next timer:
  // there may be no exchange yet that dead letters could go to.
  void restore(RestoredQueue restored, Effects* effects);
  std::size_t levels() const { return parts_.ready.levels(); }
  // What of the page could be read, by seq. What is missing is lost: it counts as settled.
  void page_loaded(PageNumber number, std::vector<LoadedMessage> messages, MonotonicMs now,
                   Effects* effects, std::string_view because = "a file on the disk is corrupt");

  std::uint64_t last_seq() const { return parts_.last_seq; }

  QueueCounts counts() const;
  bool has_ready() const { return !parts_.ready.empty(); }
  // Whether messages wait that consumers would take if they had credit.
  bool has_backlog() const {
    return !parts_.ready.empty() && (!parts_.selection || parts_.selection->lags());
  }
  // Empty unless the queue has selectors, groups or retries.
  std::optional<SelectionCounts> selection_counts() const {
    return parts_.selection ? std::optional(parts_.selection->counts()) : std::nullopt;
  }
  const config::QueueSettings& settings() const { return parts_.settings; }
  std::string check_balance() { return recount_queue(parts_, departures_.balance()); }

  // The other jobs of a queue.
  LengthLimits& limits() { return limits_; }
  HeldDeaths& held_deaths() { return held_; }
  Departures& departures() { return departures_; }
  QueueStorage& storage() { return storage_; }
  PagedMessages& pages() { return parts_.paged; }
  DeliveryMark& mark() { return parts_.mark; }
  QueueView view() { return QueueView(parts_); }
  const LengthLimits& limits() const { return limits_; }
  const HeldDeaths& held_deaths() const { return held_; }
  const Departures& departures() const { return departures_; }
  const QueueStorage& storage() const { return storage_; }
  const PagedMessages& pages() const { return parts_.paged; }
  // Null while messages are simply taken from the front.
  Selection* selection() { return parts_.selection.get(); }

 private:
  enum class Admission : std::uint8_t { kUsual, kPastLimits, kReserved };

  PublishResult publish(const MessageRef& message, MonotonicMs now, bool unwritten,
                        Effects* effects, Admission admission = Admission::kUsual);
  // In RabbitMQ, the consumers would already have what waits here for the end of the loop
  // iteration.
  void anticipate_deliveries(MonotonicMs now, Effects* effects) {
    if (!parts_.ready.empty() && !parts_.held_back &&
        (parts_.settings.max_length || parts_.settings.max_length_bytes) &&
        parts_.paged.count() == 0 && parts_.consumers.any_ready() && !parts_.selection) {
      expire(now, effects);
      parts_.held_back = !parts_.ready.empty();
    }
  }
  void deliver(QueueConsumer& consumer, Entry entry, Effects* effects);

  void expire(MonotonicMs now, Effects* effects);
  std::optional<MonotonicMs> soonest_deadline() const;
  void withhold(QueueConsumer& consumer, Entry entry);

  // Returns when a requeued message may be delivered again, and notes that time in the entry.
  std::optional<MonotonicMs> schedule_retry(Entry& entry, ReturnKind kind,
                                            const Amendment* amendment, MonotonicMs now);
  // `is_amended`: the stored copy differs in more than the count and the queue's own retry time.
  void store_requeued(Entry& entry, bool is_amended, Effects* effects);
  // Returns an entry to the ready list. `due`: when it may be delivered again.
  void put_back(Entry entry, std::optional<MonotonicMs> due = std::nullopt);

  void amend_dying(Entry& entry, const Amendment& amendment);
  // Counts the return of an Entry or an Offloaded. Returns false if that exceeds the delivery
  // limit.
  template <typename Returned>
  bool count_return(Returned& message, ReturnKind kind) const;
  bool counts_return(ReturnKind kind) const {
    return kind == ReturnKind::kFailed ||
           (kind == ReturnKind::kReturned && !parts_.settings.counts_only_failures);
  }

  // Settlements of offloaded messages. Most of them need no read.

  // Gives its consumer the credit back. Empty: it is not offloaded and unacked.
  std::optional<Offloaded> end_delivery(MessageSeq seq);
  // As requeue(), without the length limits.
  void make_ready(std::span<const MessageSeq> seqs, ReturnKind kind, MonotonicMs now,
                  Effects* effects, const Amendment* amendment);
  void requeue_offloaded(MessageSeq seq, ReturnKind kind, MonotonicMs now,
                         const Amendment* amendment, Effects* effects);
  void put_back(MessageSeq seq, Offloaded message);
  void discard_offloaded(MessageSeq seq, Offloaded message, DeadLetterReason reason,
                         const Amendment* amendment, Effects* effects);
  void settle_after_read(MessageSeq seq, Offloaded message, PendingSettlement settlement,
                         Effects* effects);
  void read_for_settlements(Effects* effects);
  void read_dead_letters(Effects* effects);
  // Brings the messages of the page back that are needed in memory.
  void reload(Page& page, const std::vector<LoadedMessage>& messages, MonotonicMs now,
              std::string_view because, Effects* effects);

  // Queues with selectors, groups or retries: message_queue_selection.cc.

  // For a return that counts toward no limit. After many of them, the message gives way.
  void count_unlimited_return(const Entry& entry, MonotonicMs now);
  // A consumer may have chosen the time of a retry before the restart, in a queue of any settings.
  // True: the entry waits for such a time, and the queue has a selection from now on.
  bool resume_chosen_wait(const Entry& entry, MonotonicMs now);
  void apply_selection_settings(bool groups_changed, bool had_retries, MonotonicMs now);
  // Stands in for ConsumerSet::next() in publish().
  QueueConsumer* offer(const Entry& entry, bool unwritten, Effects* effects);
  // Sets `held_back` for a message that is about to join the ready list.
  void hold_back_for_scans(MonotonicMs now);
  void end_hold(MonotonicMs now, Effects* effects);
  bool pump_selected(MonotonicMs now, std::size_t budget, Effects* effects);

  // False: the entry waits for its record, or for a mark.
  bool may_deliver(const Entry& entry) const;

  const bool durable_;
  const bool auto_delete_;
  QueueParts parts_;
  Departures departures_{parts_};
  HeldDeaths held_{parts_, departures_};
  LengthLimits limits_{parts_, departures_, held_};
  QueueStorage storage_{parts_, held_};
  MonotonicMs held_back_until_ = 0;    // With a selection, `held_back` ends by then.
  std::uint64_t dead_read_up_to_ = 0;  // Offloaded dead letters are read in turn.
  bool on_hold_ = false;               // see hold_deliveries()
  MonotonicMs expires_next_at_ = 0;    // nothing is looked at before that for its sake
};

}  // namespace leveret::queue
