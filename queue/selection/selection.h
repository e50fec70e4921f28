#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "config/model/arguments.h"
#include "queue/containers/consumer_set.h"
#include "queue/containers/delivery_mark.h"
#include "queue/containers/ready_list.h"
#include "queue/effects.h"
#include "queue/paging/paged_messages.h"
#include "queue/queue_counts.h"
#include "queue/selection/delivery_pace.h"
#include "queue/selection/eviction.h"
#include "queue/selection/message_groups.h"
#include "queue/selection/message_inspector.h"
#include "queue/selection/retry_waits.h"
#include "queue/selection/scan.h"
#include "queue/selection/selector.h"
#include "queue/selection/yielded_messages.h"

namespace leveret::queue {

class FairDelivery;

// Chooses the next message of a queue that has selective consumers, message groups, delayed
// retries or a delivery rate. README.md in this folder explains the design.
//
// A message is available if it is ready, does not wait for a retry, and is the head of its group or
// has none. A consumer gets the first available message that its rule matches. If groups take
// turns, FairDelivery chooses instead.
//
// Lifetime: a member of its MessageQueue, as is everything in Parts except the reader.
class Selection {
 public:
  struct Parts {
    const config::QueueSettings& settings;
    ReadyList& ready;
    PagedMessages& paged;
    ConsumerSet& consumers;
    const DeliveryMark& mark;
    const std::uint64_t& last_seq;
    FieldReader* reader;  // May be null if the queue has neither selectors nor groups.
    std::function<const Entry*(std::uint64_t seq)> find_unacked;  // Null: it is not unacked.
    // Blocks while it reads the unacked messages that are offloaded. False: some were unreadable.
    std::function<bool(const std::function<void(const Entry&)>&)> visit_offloaded;

    // With the offloaded messages, which find_unacked() does not find.
    bool is_unacked(std::uint64_t seq) const {
      const Offloaded* message = paged.find_offloaded(seq);
      return message != nullptr ? message->is_unacked() : find_unacked(seq) != nullptr;
    }
  };
  using Unacked = std::vector<const Entry*>;

  // `unacked` is sorted by seq, and empty if the queue has no groups, here and below.
  Selection(Parts parts, const Unacked& unacked, MonotonicMs now);
  Selection(const Selection&) = delete;
  Selection& operator=(const Selection&) = delete;
  ~Selection();

  // Must be called after group_by or groups_take_turns() has changed.
  void regroup(const Unacked& unacked);
  // The last regroup() could not read some offloaded messages.
  bool has_incomplete_groups() const { return has_incomplete_groups_; }
  // Visits the offloaded unacked messages, and then those given.
  void for_each_unacked(const Unacked& unacked, const std::function<void(const Entry&)>& visit);
  // For two versions of one message. If this is false, regroup() must follow.
  bool have_same_group(const Entry& before, const Entry& after);
  // Must be called after group_concurrency or delivery_rate has changed.
  void apply_limits();
  // Ends all waits for retries.
  void cancel_retries();

  // For the newest message, before it joins the ready list.
  void note_published(const Entry& entry);
  // May follow note_published(). Returns the consumer that must get the message at once, or null.
  QueueConsumer* offer(const Entry& entry);

  struct Found {
    const Entry* entry = nullptr;  // Valid until the queue changes.
    ConsumerSet::Group* group = nullptr;
    // There is no entry yet, because a page is being read or the time is used up.
    bool pending = false;
  };
  Found find_for_consumers(MonotonicMs now, Effects* effects);
  Found find_for_get(MonotonicMs now, Effects* effects);
  // Takes the result of the last search off the ready list.
  Entry take(const Found& found, MonotonicMs now);

  // For an entry that is about to return to the ready list. It is available at `due`, or at once.
  void note_returned(const Entry& entry, std::optional<MonotonicMs> due);
  void note_returned(MessagePlace offloaded) { make_available(offloaded); }
  // Must precede note_returned(): the entry lets the other ready messages go first.
  void give_way(const Entry& entry, MonotonicMs now) {
    yielded_.add(place_of(entry), parts_.last_seq, now);
  }
  // Ends that for all messages.
  void stop_giving_way();
  // For an entry that recovery has read. The others are examined when a scan reaches them.
  void note_restored(const Entry& entry, MonotonicMs now);
  // The message has left the queue.
  void note_removed(MessageSeq seq);
  // Messages have left the queue without note_removed().
  void sweep();

  // When end_waits() has something to do, for a retry, the rate or a page; kNever: nothing waits.
  MonotonicMs next_wait_end() const;
  std::optional<MonotonicMs> retry_of(MessageSeq seq) const { return waits_.due_of(seq.value); }
  void end_waits(MonotonicMs now);
  std::uint64_t delayed() const { return waits_.size(); }

  // Whether a search may find something for these consumers, once they have credit.
  bool has_more_for(const ConsumerGroup& consumers) const;
  // Whether a consumer with credit has not looked at every message.
  bool is_behind() const;
  // The same for all consumers, as of the last search or offer.
  bool lags() const;
  // Whether a search may succeed that has failed before. Resets the answer.
  bool take_wake_up() { return std::exchange(wake_up_, false); }
  void wake_up() { wake_up_ = true; }

  // A length limit is looking for messages to drop from this place on, which stays in memory.
  void pin_for_limit(std::size_t level, std::uint64_t seq) {
    limit_pin_ = MessagePlace::of(seq, level);
  }
  // Has a page read for that search. True: its messages are in memory now.
  bool fetch_for_limit(std::size_t level, PageNumber page, Effects* effects) {
    involved_.clear();
    return fetch(level, page, effects);
  }

  // See QueueStorage::page_out().
  std::uint64_t page_out(std::uint64_t bytes, const PageSizes& sizes, const Unacked& unacked,
                         Effects* effects);
  SelectionCounts counts() const;
  // Only the hashes of keys are kept, so these two read a message again. They return nothing if
  // that message is on the disk.
  std::optional<BlockedGroup> most_blocked_group();
  std::optional<std::string> group_of_unacked(MessageSeq seq);

  // Messages join their groups in the order of their seqs.
  std::uint64_t grouped_up_to() const { return grouped_up_to_; }
  // Adds all messages before `seq` to their groups. False: that is not finished.
  bool group_before(std::uint64_t seq, Effects* effects);
  // Returns false for a follower in groups_. REQUIRES: all earlier messages have been added.
  bool add_to_group(const Entry& entry);
  MessagePlace place_of(const Entry& entry) const;

 private:
  // A scan that takes part in the current search.
  struct Searcher {
    Scan* scan = nullptr;
    ConsumerSet::Group* group = nullptr;  // Null for basic.get and for the shared scan.
    bool is_certain = false;              // In offer(): the index has shown that its rule matches.
  };

  ConsumerSet::Group* offer_to_scans(const Entry& entry);
  // Returns the first of searchers_ that has credit and matches the newest message, or null.
  ConsumerSet::Group* choose_taker(const Entry& entry);
  // The same, but the sharing groups take part.
  ConsumerSet::Group* choose_taker_with_index(const Entry& entry);
  static void sort_by_turn(std::vector<Searcher>* searchers);
  bool shared_is_behind() const;
  // If the shared scan is involved, it leaves the message to the groups that may want it.
  void distribute(std::size_t level, const Entry& entry);
  bool shared_is_involved() const;
  // These two leave out the messages that give way.
  Found scan_for_consumers(MonotonicMs now, Effects* effects);
  Found scan_for_get(MonotonicMs now, Effects* effects);
  bool waits(std::uint64_t seq) const { return waits_.contains(seq) || yielded_.contains(seq); }
  Found search(MonotonicMs now, Effects* effects);
  Found search_level(std::size_t level, MonotonicMs now, Effects* effects);
  // Lists in involved_ the searchers whose next message is `seq`.
  void involve(std::size_t level, std::uint64_t seq);
  void pass_involved(std::size_t level, std::uint64_t seq);
  // The involved searchers wait for a page, and take no further part in this search.
  void suspend_involved();
  // REQUIRES: all earlier messages are in their groups.
  bool is_available(const Entry& entry, MonotonicMs now);
  // True: the messages of the page are in memory now.
  bool fetch(std::size_t level, PageNumber page, Effects* effects);

  std::optional<std::string> group_name_of(const Entry* entry);

  bool matches(const Searcher& searcher, const Entry& entry) {
    return searcher.group == nullptr || !searcher.group->selector ||
           inspector_.matches(*searcher.group->selector, entry);
  }
  void make_available(MessagePlace place);
  void restart_scans();
  void update_lag();
  std::vector<Pin> pins(std::size_t level, std::uint64_t bytes) const;
  std::uint64_t count_unmatched() const;

  const Parts parts_;
  const MessageGroups::Exists exists_;
  const MonotonicMs started_at_;
  // Messages still carry the times of cancelled waits, which must not begin again.
  bool waits_cancelled_ = false;
  MessageGroups groups_;
  std::unique_ptr<FairDelivery> fair_;  // If groups take turns, it replaces groups_ and the scans.
  DeliveryPace pace_;
  std::uint64_t grouped_up_to_ = 0;  // All ready messages up to this seq are in their groups.
  // Followers that are unacked, because they were delivered before group_by was set.
  std::uint64_t unacked_followers_ = 0;
  bool has_incomplete_groups_ = false;
  RetryWaits waits_;
  YieldedMessages yielded_;
  MonotonicMs yield_ends_at_ = kNever;
  const std::unique_ptr<ScanSet> scans_;
  Scan get_scan_;
  std::optional<MessagePlace> limit_pin_;

  // The state of one search. They are members so that a search allocates nothing.
  std::vector<Searcher> searchers_;
  std::vector<Searcher> involved_;
  bool has_suspended_ = false;

  std::uint64_t ungrouped_ = 0;
  std::uint32_t fetches_ = 0;
  bool lags_ = true;
  bool wake_up_ = false;
  MessageInspector inspector_{parts_.reader, wake_up_};
};

}  // namespace leveret::queue
