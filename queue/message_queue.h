#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "config/model/arguments.h"
#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "queue/amendment.h"
#include "queue/command_types.h"
#include "queue/consumer_set.h"
#include "queue/counted_allocator.h"
#include "queue/deadlines.h"
#include "queue/deduplication.h"
#include "queue/delivery_mark.h"
#include "queue/discard.h"
#include "queue/effects.h"
#include "queue/entry.h"
#include "queue/expendable_messages.h"
#include "queue/held_deaths.h"
#include "queue/kept_dead_letters.h"
#include "queue/message.h"
#include "queue/page.h"
#include "queue/paged_messages.h"
#include "queue/queue_counts.h"
#include "queue/queue_options.h"
#include "queue/ready_list.h"
#include "queue/selection/selection.h"
#include "queue/sparse_seq_set.h"

namespace leveret::queue {

// One queue: ready and unacked messages, consumers and their credit, expiry and limits.
//
// Used by its owner's thread alone; no locks. Commands take the time and append effects;
// nothing here touches a socket, a clock, a disk or an exchange, so that a test drives it alone.
// Invariants: a seq is ready or unacked, never both; seqs are handed out in order of publishing,
// and a ready message returns to its place in that order when it is requeued.
class MessageQueue {
 public:
  MessageQueue(const QueueOptions& options, MonotonicMs now);
  ~MessageQueue();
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

  // Several messages that enter together or not at all: message_queue_commit.cc.
  // If this is false, the queue accepts any number of messages.
  bool limits_admission() const { return may_refuse() || keeps_too_much(); }
  // Returns nothing if publish() would refuse one of them. Otherwise the room is kept from other
  // messages until cancel_reservation().
  std::optional<Reservation> reserve(std::span<const Message* const> messages, MonotonicMs now,
                                     Effects* effects);
  void cancel_reservation(const Reservation& reservation);
  // As publish_unwritten(), but the result is never kRejected.
  PublishResult publish_reserved(const MessageRef& message, MonotonicMs now, Effects* effects) {
    return publish(message, now, true, effects, Admission::kReserved);
  }
  // Whether the message is unacked, and the store has it.
  bool stores_unacked(MessageSeq seq) const;

  // The cookie of the consumer that publish() would deliver a message to so that nothing stays of
  // it here, because that consumer does not acknowledge; null: there is none. Whoever delivers to
  // it says so with relayed(), and need not make a message.
  void* relay_target() const {
    if (!ready_.empty() || may_refuse() || deduplication_ || on_hold_ || selection_) return nullptr;
    const QueueConsumer* consumer = consumers_.front();
    return consumer == nullptr || !consumer->no_ack ? nullptr : consumer->cookie;
  }
  // REQUIRES: that consumer grants no credit.
  void relayed() {
    ++last_seq_;
    ++balance_.acknowledged;
    consumers_.next();
  }
  // Whether the queue keeps the message across a restart.
  bool stores(const Message& message) const {
    return durable_ && (message.persistent() || stores_every_message(settings_));
  }
  // Whether a limit would keep it out, and nothing become of it: reject-publish-dlx passes it on.
  bool would_refuse(const Message& message) const {
    if (!refuses_for_good()) return keeps_too_much();
    return would_overflow(message) && !(message.persistent() && may_have_expendable());
  }
  // So many messages wait elsewhere for room in this queue. New ones cannot take that room.
  void set_waiting(std::uint64_t count, std::uint64_t body_bytes, bool for_disk = false) {
    waiting_awaits_disk_ = for_disk;
    waiting_count_ = count;
    waiting_bytes_ = body_bytes;
  }
  // Whether the first of those may enter, with `past_limits`. One that exceeds the byte limit by
  // itself may enter an empty queue, because it would block the others for ever.
  bool admits_waiting(std::uint64_t body_bytes) const;
  // Its record is in the journal. pump() then delivers.
  void written(MessageSeq seq) { unwritten_.erase(seq.value); }
  bool has_unwritten() const { return !unwritten_.empty(); }

  // Does not deliver yet: call pump() once the consumer knows (basic.consume-ok comes first).
  ConsumerId add_consumer(const ConsumerSpec& spec, MonotonicMs now);
  // Its unacked messages stay unacked. kUnused if it was the last one of an auto-delete queue.
  void remove_consumer(ConsumerId id, MonotonicMs now, Effects* effects);
  // Nobody gets anything any more: what was marked ahead and not delivered does not count as
  // delivered after a restart.
  void unmark_rest(Effects* effects) { mark_.withdraw(last_seq_, effects); }
  // A consumer that is paused gets nothing (its socket is full, its channel is at its global
  // prefetch). Call pump() after resuming.
  void pause_consumer(ConsumerId id);
  void resume_consumer(ConsumerId id);
  // While it is true consumers get nothing, and what they would have had neither expires nor counts
  // as too much. Call pump() afterwards.
  void hold_deliveries(bool hold) { on_hold_ = hold; }
  // Memory that its unacked messages take, roughly.
  std::uint64_t unacked_bytes(ConsumerId id) const;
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
  bool take_wake_up() { return selection_ && selection_->take_wake_up(); }

  // False: the next message is on its way from the disk, or must first be marked as delivered; ask
  // again after page_loaded() or mark_durable().
  bool ready_to_get(MonotonicMs now, Effects* effects);
  // basic.get. With no_ack the message is gone; else it is unacked until settled.
  // REQUIRES: ready_to_get().
  std::optional<Got> get(bool no_ack, MonotonicMs now, Effects* effects,
                         std::uint32_t frame_max = UINT32_MAX);

  // Settlements take seqs that the channel holds unacked; a seq that is not unacked here is
  // ignored. They give consumers their credit back; pump() then delivers.
  void ack(MessageSeq seq, Effects* effects);
  // Back to their places, marked redelivered; `seqs` in any order. Counts toward the delivery
  // limit. As in RabbitMQ, what is beyond the queue's length is dropped before a consumer may have
  // any. With delayed retries the messages are ready, but are not delivered until they are due.
  void requeue(std::span<const MessageSeq> seqs, ReturnKind kind, MonotonicMs now, Effects* effects,
               const Amendment* amendment = nullptr);
  // As requeue(), but the delivery count stays: the broker has interrupted the consumer.
  void release(std::span<const MessageSeq> seqs, Effects* effects);
  // A delivery that never left the broker: back to its place, flags as before.
  void undeliver(MessageSeq seq);
  // basic.reject or nack without requeue: dead-lettered or dropped.
  void reject(MessageSeq seq, Effects* effects, const Amendment* amendment = nullptr);
  // The broker will not pass this delivery on to its client. If that is `intended`, the message is
  // dropped. Otherwise a dead-letter exchange gets it as a rejected one.
  void give_up(MessageSeq seq, bool intended, Effects* effects);
  // Corrects the balance for messages that were delivered without an ack, and then dropped.
  void count_as_discarded(std::uint64_t messages) {
    balance_.acknowledged -= messages;
    balance_.discarded += messages;
  }

  // Of a kDeadLetter with `kept`: it is where it should be with the record that the caller writes
  // next. Returns the kSettle that belongs into that record; empty: the queue has it no more.
  std::optional<Effect> dead_letter_moved(MessageSeq seq, MonotonicMs now, Effects* effects);
  // It could not be delivered. It stays, also through a restart, and there will be another
  // kDeadLetter for it, unless the settings do not want that any more.
  void dead_letter_failed(MessageSeq seq, MonotonicMs now, Effects* effects);
  // Of any kDeadLetter that has a seq: the rules of its route are too costly, so nobody knows where
  // it belongs. It stays as a kept letter, whatever the settings say. `routes`: the version of the
  // routes that need not be tried again; 0: none.
  void postpone_dead_letter(const Effect& dead, std::uint64_t routes, MonotonicMs now,
                            Effects* effects);
  // What that was last given for a kept letter that is under way; 0: nothing.
  std::uint64_t too_costly_under(MessageSeq seq);

  // Shows ready messages in the order of delivery, and changes nothing: message_queue_look.cc.
  // Up to `most` entries, or one page. Moves *cursor behind them.
  Look look(Cursor* cursor, std::size_t most) const;
  std::vector<Entry> still_ready(PageNumber number, MessageSeq after,
                                 std::vector<LoadedMessage> messages) const;
  // The seqs of the unacked messages and the kept dead letters, in no order.
  std::vector<MessageSeq> held_seqs() const;
  // Returns nothing if the message is no longer among held_seqs().
  std::optional<HeldEntry> look_at_held(MessageSeq seq) const;
  bool is_ready(const Entry& shown) const {
    return paged_.locate(ready_.level_of(*shown.message), shown.seq.value).seq == shown.seq.value;
  }
  // Drops a message that a look has shown, wherever it is now. False: it is not ready any more.
  // `moved`: another queue has a copy, so the message does not count as purged.
  bool remove(const Entry& shown, Effects* effects, bool moved = false);
  // The unacked message is about to leave, so a new one with its deduplication value may enter.
  // If it is requeued instead, its value counts again.
  void release_value(MessageSeq seq) {
    if (deduplication_ && unacked_.contains(seq.value)) deduplication_->remove(seq);
  }
  // See Deduplication::set_moving().
  void set_moving(std::vector<MessageSeq> seqs) {
    if (deduplication_) deduplication_->set_moving(std::move(seqs));
  }
  // The next to be delivered, if it is in memory.
  const Entry* front() {
    return selection_ ? paged_.locate(ready_.highest(), 0).entry : ready_.front();
  }
  const ConsumerSet& consumers() const { return consumers_; }

  // Drops ready messages (never dead-letters); returns how many.
  std::uint64_t purge(Effects* effects);
  // kCancelConsumer for each consumer and kSettle for what was appended; returns the ready count.
  std::uint64_t clear_for_deletion(Effects* effects);

  // For an owner that keeps discarded messages: message_queue_purge.cc.

  // A message that is dropped for one of these reasons comes as kDiscard instead of kSettle. That
  // does not apply to the ready messages in purge(), clear_for_deletion() and purge_pages().
  void set_kept_reasons(config::DiscardReasons reasons) { kept_reasons_ = reasons; }
  bool keeps(DiscardReason reason) const { return kept_reasons_[index_of(reason)]; }
  // Drops about `bytes` of messages, in the order of delivery. A queue with groups drops the oldest
  // first.
  PurgeState purge_some(Purge* purge, std::uint64_t bytes, Effects* effects);
  // Drops pages without reading them, but not the newest ones that hold `spared_bytes`.
  void purge_pages(Purge* purge, std::uint64_t spared_bytes, Effects* effects);
  // Drops the unacked messages and the kept dead letters, ahead of the queue's deletion.
  void drop_unsettled(Effects* effects);
  // The sum of stored_bytes_of() the ready messages. Visits each page and each message in memory.
  std::uint64_t stored_bytes();
  // For a queue without priorities. It may be too early while the oldest message is in a page.
  MonotonicMs oldest_published_at() const;
  // Null: the level is empty, or ask again after page_loaded(). Valid until the next command.
  const Entry* load_oldest(std::size_t level, Effects* effects);

  // A policy changed: applies to messages already queued, too.
  void apply_settings(const config::QueueSettings& settings, MonotonicMs now, Effects* effects);

  // At a length limit, the messages to which the rule applies give way to all others.
  // REQUIRES: the queue has a field reader.
  void set_expendable_rule(std::unique_ptr<ExpendableRule> rule);

  // Declares, gets and consumers keep a queue with x-expires alive.
  void touch(MonotonicMs now);
  // When on_timer() wants to be called; empty: no need.
  std::optional<MonotonicMs> next_deadline() const {
    const bool none = deadlines_.size() == 0 && paged_.deadline() == kNever &&
                      dead_.retry_at() == kNever && !settings_.expires_ms && !selection_ &&
                      !held_deaths_;
    return none ? std::nullopt : soonest_deadline();
  }
  void on_timer(MonotonicMs now, Effects* effects);
  // Null unless dead letters wait for room. The next on_timer() must then be followed by pump().
  const HeldDeaths* held_deaths() const { return held_deaths_.get(); }
  // The messages of the next page are likely to be dead-lettered.
  bool reads_dead_letters() const;
  // While this is true, dead letters wait as on a full disk. Returns whether it has changed.
  bool set_awaits_target(bool awaits) { return std::exchange(awaits_target_, awaits) != awaits; }

  // The store. Messages beyond a budget go to pages on the disk and come back before they are due;
  // see Page.

  // Before anything else happens to the queue. What has expired meanwhile goes with the next timer:
  // there may be no exchange yet that dead letters could go to.
  void restore(RestoredQueue restored, Effects* effects);
  // Takes about so many bytes of ready messages out of memory, those that are due last first. The
  // first to be due stay. Returns how many it took, which may be none. `sizes`: smaller ones than
  // the queue's own leave less in memory, at the price of more and smaller pages.
  std::uint64_t page_out(std::uint64_t bytes, const PageSizes& sizes, Effects* effects);
  std::uint64_t page_out(std::uint64_t bytes, Effects* effects) {
    return page_out(bytes, paged_.sizes(), effects);
  }
  // Bytes of memory that ready messages take, roughly.
  std::uint64_t bytes_in_memory() const;
  // What page_out() had to leave in memory when it last found too little; 0 if it found enough.
  std::uint64_t unpageable_bytes() const { return unpageable_bytes_; }
  // As bytes_in_memory(), if all pages were read.
  std::uint64_t backlog_bytes() const {
    return ready_.body_bytes() + ready_.size() * (kMessageOverhead + header_bytes_);
  }
  std::size_t levels() const { return ready_.levels(); }
  bool has_pages() const { return paged_.has_pages(); }
  const Page* find_page(PageNumber number) const { return paged_.find_page(number); }
  // `released`: journal files and how many of the page's messages no longer need them.
  using Released = PagedMessages::Released;
  void page_stored(PageNumber number, const PageLocation& where, Released* released,
                   Effects* effects) {
    paged_.page_stored(number, where, released, effects);
  }
  // Compaction has read a stored page, which is now at `where`. REQUIRES: the page exists.
  void page_moved(PageNumber number, PageLocation where, std::uint64_t header_bytes) {
    paged_.page_moved(number, std::move(where), header_bytes);
  }
  void page_failed(PageNumber number, Effects* effects);
  // What of the page could be read, by seq. What is missing is lost: it counts as settled.
  void page_loaded(PageNumber number, std::vector<LoadedMessage> messages, MonotonicMs now,
                   Effects* effects);
  // Where pages were that nobody needs any more; for kPageGone.
  std::vector<PageLocation> take_gone_pages() { return paged_.take_gone_pages(); }
  // Calls visit(const Page&) for each.
  template <typename Visit>
  void for_each_page(Visit&& visit) const {
    paged_.for_each_page(visit);
  }

  // Bytes of messages that need journal files up to this one.
  std::uint64_t bytes_in_journal(std::uint32_t up_to);
  // Those messages get another place: by kAppend again (`rewrite`), or by pages.
  void leave_journal(std::uint32_t up_to, bool rewrite, Effects* effects);
  // Of kept dead letters, roughly: they leave a journal file only for another one.
  std::uint64_t bytes_bound_to_journal();
  // Takes time in proportion to the messages in memory.
  TransientCounts count_transient();
  // Passes those messages to visit() as the store would keep them, roughly oldest first, until it
  // returns false. Blocks while `reader` reads pages, and skips what it cannot read.
  void visit_transient(PageReader& reader, const std::function<bool(const Entry&)>& visit);
  // A kMark effect with this count is durable.
  void mark_durable(std::uint32_t count) { mark_.note_durable(count); }
  std::uint64_t last_seq() const { return last_seq_; }
  // As last given by kMark.
  std::uint64_t delivery_mark() const { return mark_.requested(); }

  QueueCounts counts() const;
  // Since the last call.
  Deaths take_deaths() { return std::exchange(deaths_, {}); }
  std::vector<Discard> take_discards() { return std::exchange(discards_, {}); }
  // These three are in message_queue_balance.cc.
  QueueBalance balance() const;
  // Recounts the messages in memory and the lists of the pages, and compares the result with
  // counts() and balance(). Returns the first difference as a clause; empty: there is none.
  std::string check_balance();
  // The same for the contents of a page that is only on the disk.
  std::string check_page(PageNumber number, const std::vector<LoadedMessage>& messages) const;
  // Whether messages wait that consumers would take if they had credit.
  bool has_backlog() const { return !ready_.empty() && (!selection_ || selection_->lags()); }
  // Empty unless the queue has selectors, groups or retries.
  std::optional<SelectionCounts> selection_counts() const;
  // Selection documents these two functions.
  std::optional<BlockedGroup> most_blocked_group() {
    return selection_ ? selection_->most_blocked_group() : std::nullopt;
  }
  std::optional<std::string> group_of_unacked(MessageSeq seq) {
    return selection_ ? selection_->group_of_unacked(seq) : std::nullopt;
  }
  bool has_exclusive_consumer() const;
  const config::QueueSettings& settings() const;

 private:
  struct Unacked {
    Entry entry;
    ConsumerId consumer;  // 0: basic.get
  };

  enum class Admission : std::uint8_t { kUsual, kPastLimits, kReserved };

  PublishResult publish(const MessageRef& message, MonotonicMs now, bool unwritten,
                        Effects* effects, Admission admission = Admission::kUsual);
  // In RabbitMQ, the consumers would already have what waits here for the end of the loop
  // iteration.
  void anticipate_deliveries(MonotonicMs now, Effects* effects) {
    if (!ready_.empty() && !held_back_ && (settings_.max_length || settings_.max_length_bytes) &&
        paged_.count() == 0 && consumers_.any_ready() && !selection_) {
      expire(now, effects);
      held_back_ = !ready_.empty();
    }
  }
  bool refuses_for_good() const {
    return settings_.overflow == config::Overflow::kRejectPublish ||
           (settings_.overflow == config::Overflow::kRejectPublishDlx &&
            !settings_.dead_letter_exchange);
  }
  bool would_overflow(const Message& message) const {
    if (waiting_count_ > 0 && refuses_for_good()) [[unlikely]]
      return would_overflow(waiting_count_ + 1, waiting_bytes_ + message.body_size());
    return would_overflow(1, message.body_size());
  }
  bool would_overflow(std::uint64_t count, std::uint64_t body_bytes) const;
  // Dead letters whose rules are too costly wait in memory. Dropping the head would only add more.
  bool keeps_too_much() const {
    constexpr std::uint64_t kKeptBytesMax = std::uint64_t{8} << 20;
    return dead_.body_bytes() > kKeptBytesMax && settings_.overflow == config::Overflow::kDropHead;
  }
  // Whether it could ever refuse a message.
  bool may_refuse() const {
    return settings_.overflow != config::Overflow::kDropHead &&
           (settings_.max_length || settings_.max_length_bytes);
  }
  bool exceeds_limits() const;
  void enforce_limits(Effects* effects);
  void deliver(QueueConsumer& consumer, Entry entry, Effects* effects);
  // Unacked from now on.
  void hold(Entry entry, ConsumerId consumer);
  // A message leaves the queue through one of these three, which keep the balance.
  void acknowledge(const Entry& entry, Effects* effects) {
    ++balance_.acknowledged;
    forget(entry, std::nullopt, effects);
  }
  // Dead-letters the message, or drops it if the queue has no dead-letter exchange.
  void discard(const Entry& entry, DeadLetterReason reason, Effects* effects);
  void drop(const Entry& entry, const Discard& why, Effects* effects);
  // Follows the forget() that has added the effects from `first` on.
  static void add_discard_effect(const Entry& entry, DiscardReason reason, std::size_t first,
                                 Effects* effects);
  // For messages that have no entry in memory.
  void count_discard(const Discard& discard);
  std::uint64_t drop_ready(DiscardReason reason, Effects* effects);
  // Gone for good; dead-lettered if `reason` says why and the queue has a dead-letter exchange.
  void forget(const Entry& entry, std::optional<DeadLetterReason> reason, Effects* effects);
  void expire(MonotonicMs now, Effects* effects);
  // Of what is in memory; PagedMessages::start_survey() adds the rest.
  void apply_deduplication();
  // See message_queue_priorities.cc. The first two require that no message is ready.
  void use_implicit_priorities(bool implicit);
  void restore_priorities(const std::vector<Page>& pages);
  void review_priorities();
  std::optional<MonotonicMs> soonest_deadline() const;
  void withhold(QueueConsumer& consumer, Entry entry);
  void give_credit(const Unacked& unacked);
  std::optional<Unacked> take_unacked(MessageSeq seq);

  // Adds to the entries of a page those that lie between them but are in memory.
  void add_loose_entries(const Page& page, MessageSeq after, std::vector<Entry>* entries) const;
  // Returns when a requeued message may be delivered again, and notes that time in the entry.
  std::optional<MonotonicMs> schedule_retry(Entry& entry, ReturnKind kind,
                                            const Amendment* amendment, MonotonicMs now);
  // `is_amended`: the stored copy differs in more than the count and the queue's own retry time.
  void store_requeued(Entry& entry, bool is_amended, Effects* effects);
  // Returns an entry to the ready list. `due`: when it may be delivered again.
  void put_back(Entry entry, std::optional<MonotonicMs> due = std::nullopt);

  // Dead letters that wait for room: message_queue_held.cc.

  // As discard(), without asking for room.
  void discard_now(const Entry& entry, DeadLetterReason reason, Effects* effects);
  void expire_in_page(MessageSeq seq, Effects* effects);
  Room claim_room(const Message& message, DeadLetterReason reason);
  bool has_too_many_held() const { return held_deaths_ && held_deaths_->pauses_queue; }
  // x-expires waits for these.
  bool has_due_letters() const;
  // Returns false if the message may die now.
  bool hold_death(const Message& message, HeldDeaths::Death death);
  void limit_held_deaths();
  // Returns false if there is still no room.
  bool release_death(HeldDeaths::Death death, bool asks, Effects* effects);
  // For a deletion: those that only wait for their turn leave at once.
  void flush_held_deaths(Effects* effects);
  void release_held_deaths(MonotonicMs now, Effects* effects);

  // Queues with selectors, groups or retries: message_queue_selection.cc.

  bool needs_selection() const;
  void start_selection(MonotonicMs now);
  // For a return that counts toward no limit. After many of them, the message gives way.
  void count_unlimited_return(const Entry& entry, MonotonicMs now);
  // A consumer may have chosen the time of a retry before the restart, in a queue of any settings.
  // True: the entry waits for such a time, and the queue has a selection from now on.
  bool resume_chosen_wait(const Entry& entry, MonotonicMs now);
  void apply_selection_settings(bool groups_changed, bool had_retries, MonotonicMs now);
  // Sorted by seq. Empty unless the queue has groups.
  Selection::Unacked unacked_in_groups() const;
  // Stands in for consumers_.next() in publish().
  QueueConsumer* offer(const Entry& entry, bool unwritten, Effects* effects);
  // Sets held_back_ for a message that is about to join the ready list.
  void hold_back_for_scans(MonotonicMs now);
  void end_hold(MonotonicMs now, Effects* effects);
  bool pump_selected(MonotonicMs now, std::size_t budget, Effects* effects);
  // As ReadyList::pop_oldest(), which also has the page read if the message is not in memory.
  std::optional<Entry> take_oldest(std::size_t level, Effects* effects);

  // Queues with an ExpendableRule: message_queue_expendable.cc.

  // kPending: the search goes on in a later call of enforce_limits().
  enum class DropResult : std::uint8_t { kDropped, kNoneLeft, kPending };
  bool may_have_expendable() const { return expendable_ && expendable_->may_exist(last_seq_); }
  DropResult drop_expendable(Effects* effects);
  void discard_expendable(const Entry& entry, Effects* effects);
  // For a new entry that the queue would refuse. True: it is accepted after all.
  bool make_room_for(const Entry& entry, Effects* effects);
  // Drops expendable messages while a limit is exceeded. False: no other may be dropped yet.
  bool trim_expendable(Effects* effects);

  // False: the entry waits for its record, or for a mark.
  bool may_deliver(const Entry& entry) const;
  // Calls visit(Entry&) for all that is ready in memory, unacked or dead.
  template <typename Visit>
  void for_each_in_memory(const Visit& visit);

  const bool durable_;
  const bool auto_delete_;
  config::QueueSettings settings_;
  ReadyList ready_;
  SparseSeqSet unwritten_;  // ready ones that nobody may have yet
  boost::unordered_flat_map<std::uint64_t, Unacked, std::hash<std::uint64_t>, std::equal_to<>,
                            CountedAllocator<std::pair<const std::uint64_t, Unacked>>>
      unacked_;
  std::uint64_t unacked_bytes_ = 0;
  std::uint64_t header_bytes_ = 0;  // moving average over the messages that had to wait
  std::uint64_t unpageable_bytes_ = 0;
  std::uint64_t waiting_count_ = 0;
  std::uint64_t waiting_bytes_ = 0;
  Reservation reserved_;
  ConsumerSet consumers_;
  KeptDeadLetters dead_;
  Deadlines deadlines_;
  DeliveryMark mark_;
  PagedMessages paged_;
  std::unique_ptr<Deduplication> deduplication_;  // null: duplicates are welcome
  FieldReader* const field_reader_;
  Budget& budget_;
  std::unique_ptr<HeldDeaths> held_deaths_;         // null unless some wait
  std::unique_ptr<ExpendableMessages> expendable_;  // Null without an ExpendableRule.
  // Null while messages are simply taken from the front. It stays until the queue has been empty,
  // because it leaves the ready list out of order.
  std::unique_ptr<Selection> selection_;
  std::unique_ptr<CountedMap<std::uint8_t>> unlimited_returns_;  // by seq; null if empty
  MonotonicMs held_back_until_ = 0;  // With a selection, held_back_ ends by then.
  // A consumer would have all that is ready, but may not yet, for the store's sake or on_hold_.
  // Until then it is neither too much nor expired.
  bool held_back_ = false;
  bool on_hold_ = false;  // see hold_deliveries()
  bool waiting_awaits_disk_ = false;
  bool awaits_target_ = false;
  MonotonicMs expires_next_at_ = 0;  // nothing is looked at before that for its sake
  std::uint64_t last_seq_ = 0;
  MonotonicMs last_used_ = 0;
  // `entered` is relative to last_seq_, modulo 2^64, so that a publish has nothing to count.
  QueueBalance balance_;
  Deaths deaths_{};
  std::vector<Discard> discards_;
  config::DiscardReasons kept_reasons_;
};

}  // namespace leveret::queue
