#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "config/arguments.h"
#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "queue/consumer_set.h"
#include "queue/counted_allocator.h"
#include "queue/deadlines.h"
#include "queue/deduplication.h"
#include "queue/effects.h"
#include "queue/entry.h"
#include "queue/message.h"
#include "queue/page.h"
#include "queue/ready_list.h"

namespace leveret::queue {

struct ConsumerSpec {
  // The server's own handle; comes back in effects.
  void* cookie = nullptr;
  bool no_ack = false;
  bool exclusive = false;
  std::uint16_t prefetch = 0;  // unacked messages at most; 0: no limit; ignored with no_ack
  std::int32_t priority = 0;
  // A message whose header cannot be made to fit is withheld from it: see Effect::withheld.
  std::uint32_t frame_max = UINT32_MAX;
};

struct QueueOptions {
  bool durable = false;
  bool auto_delete = false;
  config::QueueSettings settings;
  // Number of the journal file that appends go to at the moment, or a lower one; kept up to date by
  // its owner. Null: 0.
  const std::uint32_t* journal_file = nullptr;
  PageSizes page_sizes = {};
  // Kept up to date by its owner: no more is read ahead of consumers than they need next. Null:
  // false.
  const bool* thrifty = nullptr;
};

// What the store still has of a queue when the broker starts.
struct RestoredQueue {
  std::uint64_t last_seq = 0;
  // Messages up to this one may have been delivered.
  std::uint64_t delivered_up_to = 0;
  // By their first seqs. The messages of a resident one are among the entries. No message of
  // another in the same level, nor an entry, has its seq between two of a page that is not
  // resident.
  std::vector<Page> pages;
  // By seq. `page`: counts from 1, a resident one. One that is neither in a page nor in a journal
  // file is appended again.
  std::vector<Entry> entries;
};

// A message of a page that was read back.
struct LoadedMessage {
  MessageSeq seq;
  MessageRef message;
  MonotonicMs published_at = 0;
  std::uint32_t delivery_count = 0;
  bool redelivered = false;  // it was when the page was written
};

struct QueueCounts {
  std::uint64_t ready = 0;
  std::uint64_t unacked = 0;
  std::uint64_t consumers = 0;
  std::uint64_t ready_bytes = 0;  // bodies
  std::uint64_t unacked_bytes = 0;
  std::uint64_t paged = 0;  // of those ready, in pages only
  std::uint64_t dead = 0;   // kept until they can be dead-lettered; not ready, not unacked
};

// One queue: ready and unacked messages, consumers and their credit, expiry and limits.
//
// Home loop: the one it was created on; no locks. Commands take the time and append effects;
// nothing here touches a socket, a clock, a disk or an exchange, so that a test drives it alone.
// Invariants: a seq is ready or unacked, never both; seqs are handed out in order of publishing,
// and a ready message returns to its place in that order when it is requeued.
class MessageQueue {
 public:
  // kDuplicate: the queue has a message with its deduplication value, so it does not take another.
  enum class PublishResult : std::uint8_t { kAccepted, kRejected, kDuplicate };

  MessageQueue(const QueueOptions& options, MonotonicMs now);
  ~MessageQueue();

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
    return publish(message, now, true, effects, past_limits);
  }
  // The cookie of the consumer that publish() would deliver a message to so that nothing stays of
  // it here, because that consumer does not acknowledge; null: there is none. Whoever delivers to
  // it says so with relayed(), and need not make a message.
  void* relay_target() const {
    if (!ready_.empty() || may_refuse() || deduplication_ || on_hold_) return nullptr;
    const QueueConsumer* consumer = consumers_.front();
    return consumer == nullptr || !consumer->no_ack ? nullptr : consumer->cookie;
  }
  void relayed() {
    ++last_seq_;
    consumers_.next();
  }
  // Whether a limit would keep it out, and nothing become of it: reject-publish-dlx passes it on.
  bool would_refuse(const Message& message) const {
    return refuses_for_good() && would_overflow(message);
  }
  // Its record is in the journal. pump() then delivers.
  void written(MessageSeq seq) { unwritten_.erase(seq.value); }

  // Does not deliver yet: call pump() once the consumer knows (basic.consume-ok comes first).
  ConsumerId add_consumer(const ConsumerSpec& spec, MonotonicMs now);
  // Its unacked messages stay unacked. kUnused if it was the last one of an auto-delete queue.
  void remove_consumer(ConsumerId id, MonotonicMs now, Effects* effects);
  // Nobody gets anything any more: what was marked ahead and not delivered does not count as
  // delivered after a restart.
  void unmark_rest(Effects* effects);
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

  // Delivers ready messages, round robin among the consumers of the highest priority that have
  // credit, until none is left, no consumer can take one, or `budget` deliveries were made. True if
  // it stopped for the budget.
  bool pump(MonotonicMs now, std::size_t budget, Effects* effects);

  struct Got {
    MessageSeq seq;
    MessageRef message;
    bool redelivered = false;
    std::uint32_t delivery_count = 0;
    std::uint64_t ready_left = 0;
    bool appended = false;
    bool withheld = false;  // its header does not fit frame_max: it stays first in the queue
  };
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
  // any.
  void requeue(std::span<const MessageSeq> seqs, Effects* effects);
  // A delivery that never left the broker: back to its place, flags as before.
  void undeliver(MessageSeq seq);
  // basic.reject or nack without requeue: dead-lettered or dropped.
  void reject(MessageSeq seq, Effects* effects);

  // Of a kDeadLetter with `kept`: it is where it should be with the record that the caller writes
  // next. Returns the kSettle that belongs into that record; empty: the queue has it no more.
  std::optional<Effect> dead_letter_moved(MessageSeq seq, MonotonicMs now, Effects* effects);
  // It could not be delivered. It stays, also through a restart, and there will be another
  // kDeadLetter for it, unless the settings do not want that any more.
  void dead_letter_failed(MessageSeq seq, MonotonicMs now, Effects* effects);

  // Drops ready messages (never dead-letters); returns how many.
  std::uint64_t purge(Effects* effects);
  // kCancelConsumer for each consumer and kSettle for what was appended; returns the ready count.
  std::uint64_t clear_for_deletion(Effects* effects);

  // A policy changed: applies to messages already queued, too.
  void apply_settings(const config::QueueSettings& settings, MonotonicMs now, Effects* effects);

  // Declares, gets and consumers keep a queue with x-expires alive.
  void touch(MonotonicMs now);
  // When on_timer() wants to be called; empty: no need.
  std::optional<MonotonicMs> next_deadline() const {
    const bool none = deadlines_.size() == 0 && pages_deadline_ == kNever &&
                      retry_dead_at_ == kNever && !settings_.expires_ms;
    return none ? std::nullopt : soonest_deadline();
  }
  void on_timer(MonotonicMs now, Effects* effects);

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
    return page_out(bytes, page_sizes_, effects);
  }
  // Bytes of memory that ready messages take, roughly.
  std::uint64_t bytes_in_memory() const;
  const Page* find_page(PageNumber number) const;
  // `released`: journal files and how many of the page's messages no longer need them.
  using Released = std::vector<std::pair<std::uint32_t, std::uint32_t>>;
  void page_stored(PageNumber number, const PageLocation& where, Released* released,
                   Effects* effects);
  void page_failed(PageNumber number, Effects* effects);
  // What of the page could be read, by seq. What is missing is lost: it counts as settled.
  void page_loaded(PageNumber number, std::vector<LoadedMessage> messages, MonotonicMs now,
                   Effects* effects);
  // Where pages were that nobody needs any more; for kPageGone.
  std::vector<PageLocation> take_gone_pages() { return std::exchange(gone_pages_, {}); }
  // Calls visit(const Page&) for each.
  template <typename Visit>
  void for_each_page(Visit&& visit) const {
    for (const auto& [number, page] : pages_) visit(*page);
  }

  // Bytes of messages that need journal files up to this one.
  std::uint64_t bytes_in_journal(std::uint32_t up_to);
  // Those messages get another place: by kAppend again (`rewrite`), or by pages.
  void leave_journal(std::uint32_t up_to, bool rewrite, Effects* effects);
  // A kMark effect with this count is durable.
  void mark_durable(std::uint32_t count);
  std::uint64_t last_seq() const { return last_seq_; }
  // As last given by kMark.
  std::uint64_t delivery_mark() const { return mark_; }

  QueueCounts counts() const;
  bool has_ready() const { return !ready_.empty(); }
  bool has_exclusive_consumer() const;
  const config::QueueSettings& settings() const;

 private:
  struct Unacked {
    Entry entry;
    ConsumerId consumer;  // 0: basic.get
  };
  struct Dead {
    Entry entry;
    DeadLetterReason reason;
    bool waits = false;  // no kDeadLetter of it is under way
  };

  PublishResult publish(const MessageRef& message, MonotonicMs now, bool unwritten,
                        Effects* effects, bool past_limits = false);
  bool refuses_for_good() const {
    return settings_.overflow == config::Overflow::kRejectPublish ||
           (settings_.overflow == config::Overflow::kRejectPublishDlx &&
            !settings_.dead_letter_exchange);
  }
  MonotonicMs expiry(const Message& message, MonotonicMs published_at) const;
  bool would_overflow(const Message& message) const;
  // Whether it could ever refuse a message.
  bool may_refuse() const {
    return settings_.overflow != config::Overflow::kDropHead &&
           (settings_.max_length || settings_.max_length_bytes);
  }
  void enforce_limits(Effects* effects);
  void deliver(QueueConsumer& consumer, Entry entry, Effects* effects);
  // Unacked from now on.
  void hold(Entry entry, ConsumerId consumer);
  // Gone for good; dead-lettered if `reason` says why and the queue has a dead-letter exchange.
  void discard(const Entry& entry, std::optional<DeadLetterReason> reason, Effects* effects);
  void keep_dead(const Entry& entry, DeadLetterReason reason, Effects* effects);
  void announce(Dead& dead, Effects* effects);
  void retry_dead(MonotonicMs now, Effects* effects);
  // True: it was a dead letter that is kept.
  bool restore_dead(const Entry& entry);
  void add_deadline(const Entry& entry);
  void expire(MonotonicMs now, Effects* effects);
  // Of what is in memory; a page that is not counts from when it has been read.
  void apply_deduplication();
  std::optional<MonotonicMs> soonest_deadline() const;
  void withhold(QueueConsumer& consumer, Entry entry);
  void give_credit(const Unacked& unacked);
  std::optional<Unacked> take_unacked(MessageSeq seq);

  // Marks; see kMark.
  // One behind the gate is delivered before its mark is durable: its own record marks it, too.
  bool may_deliver(const Entry& entry) const;
  // `gate`: messages above it are appended after the mark.
  void request_mark(std::uint64_t up_to, std::uint64_t gate, Effects* effects);

  Page* page_of(const Entry& entry) const;
  Page& add_page(std::size_t level, std::shared_ptr<const std::vector<Entry>> run, bool resident);
  void page_out_level(std::size_t level, const PageSizes& sizes, std::uint64_t* bytes,
                      Effects* effects);
  // What came back from consumers.
  void page_out_returned(std::size_t level, const PageSizes& sizes, std::uint64_t* bytes,
                         Effects* effects);
  // Makes a page of what is ready no more in memory.
  PageNumber move_to_page(std::size_t level, std::vector<Entry> taken, std::uint64_t* bytes,
                          Effects* effects);
  // Recovery: what was in memory between two pages, up to `end`, from entries[*at] on.
  void restore_between(std::size_t level, std::vector<Entry>& entries, std::size_t* at,
                       std::uint64_t end, Effects* effects);
  // Has the first page of the level read if what is in memory before it runs low.
  void read_ahead(Effects* effects);
  // True: its messages are in memory. REQUIRES: the level has one.
  bool read_first_page(std::size_t level, Effects* effects);
  void load(Page& page, std::vector<Entry> entries);
  // What its run still holds of it.
  std::vector<Entry> alive_in_run(const Page& page) const;
  void read(Page& page, Effects* effects);
  // The message is not the page's any more.
  void settle_in_page(const Entry& entry, Effects* effects);
  void settle_page(Page& page, Effects* effects);
  void drop_page(Page& page, Effects* effects);
  MonotonicMs page_deadline(const Page& page) const;
  // Takes what is due, or soon, out of pages in memory, and has one read that is not.
  void look_at_due_pages(MonotonicMs now, Effects* effects);
  void forget_due_page();
  // Of a page that is not resident, keeps messages that are due or next to be so in memory.
  // `entries`: all of the page that are alive.
  void keep_soon(Page& page, std::vector<Entry> entries, MonotonicMs now);
  std::optional<Entry> take_soon(std::uint64_t seq);
  void forget_soon();
  void expire_in_page(MessageSeq seq, Effects* effects);
  std::uint32_t journal_file() const { return journal_file_ == nullptr ? 0 : *journal_file_; }
  std::uint32_t needed_journal_file(const Entry& entry) const;
  void copy_to_pages(std::size_t level, const std::vector<Entry*>& entries, Effects* effects);
  void write(Page& page, Effects* effects);
  void append_again(Entry& entry, Effects* effects);

  const bool durable_;
  const bool auto_delete_;
  const PageSizes page_sizes_;
  config::QueueSettings settings_;
  ReadyList ready_;
  boost::unordered_flat_set<std::uint64_t> unwritten_;  // ready ones that nobody may have yet
  boost::unordered_flat_map<std::uint64_t, Unacked, std::hash<std::uint64_t>, std::equal_to<>,
                            CountedAllocator<std::pair<const std::uint64_t, Unacked>>>
      unacked_;
  std::uint64_t unacked_bytes_ = 0;
  std::uint64_t header_bytes_ = 0;  // moving average over the messages that had to wait
  ConsumerSet consumers_;
  // By seq. They count toward the limits, and are in memory.
  std::map<std::uint64_t, Dead> dead_;
  std::uint64_t dead_bytes_ = 0;
  std::uint64_t dead_waiting_ = 0;
  std::uint64_t retry_dead_from_ = 0;  // the seq that is next
  MonotonicMs retry_dead_at_ = kNever;
  Deadlines deadlines_;
  // Messages of pages that are not resident, by seq: those that are due next, so that a page is not
  // read again for each. Some may have gone with their page.
  boost::unordered_flat_map<std::uint64_t, Entry> soon_;
  std::uint64_t soon_bytes_ = 0;
  // The first message that is due but must be read; nothing expires behind it.
  struct DuePoint {
    MonotonicMs at = kNever;
    std::uint64_t seq = 0;
    auto operator<=>(const DuePoint&) const = default;
  };
  DuePoint unread_due_;
  PageNumber due_page_ = 0;  // where that is; 0: there is none
  bool reading_due_page_ = false;
  MonotonicMs read_due_at_ = 0;                   // the next page is not read for that before
  std::unique_ptr<Deduplication> deduplication_;  // null: duplicates are welcome
  // A consumer would have all that is ready, but may not yet, for the store's sake or on_hold_.
  // Until then it is neither too much nor expired.
  bool held_back_ = false;
  bool on_hold_ = false;             // see hold_deliveries()
  MonotonicMs expires_next_at_ = 0;  // nothing is looked at before that for its sake
  std::uint64_t last_seq_ = 0;
  MonotonicMs last_used_ = 0;

  const std::uint32_t* journal_file_;
  const bool* thrifty_;
  boost::unordered_flat_map<PageNumber, std::unique_ptr<Page>> pages_;
  PageNumber last_page_ = 0;
  std::uint64_t paged_ = 0;              // messages in pages only
  std::uint64_t paged_bytes_ = 0;        // their bodies
  MonotonicMs pages_deadline_ = kNever;  // no page has a message that expires before
  std::vector<PageLocation> gone_pages_;

  // Messages up to redelivered_up_to_ may have been delivered by an earlier process.
  std::uint64_t redelivered_up_to_ = 0;
  std::uint64_t delivered_up_to_ = 0;
  std::uint64_t mark_ = 0;          // as last given to the store
  std::uint64_t mark_gate_ = 0;     // appended before that mark
  std::uint64_t durable_mark_ = 0;  // as durable
  std::uint32_t mark_count_ = 0;
};

}  // namespace leveret::queue
