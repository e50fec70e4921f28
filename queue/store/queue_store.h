#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <boost/container/small_vector.hpp>

#include "protocol/base/clock.h"
#include "queue/effects.h"
#include "queue/paging/paged_messages.h"
#include "queue/store/attached_queues.h"
#include "queue/store/held_records.h"
#include "queue/store/journal.h"
#include "queue/store/pages/page_compaction.h"
#include "queue/store/pages/page_jobs.h"
#include "queue/store/records/record_batch.h"
#include "queue/store/state_collector.h"
#include "queue/store/store_parts.h"

namespace leveret::queue::store {

// The store as the queues of one loop see it. Collects what a turn has to say to the journal and
// writes it at the turn's end, before any answer that relies on it leaves for a client: what was
// written survives the death of this process, what is durable survives the machine's.
//
// Used by its loop alone. Journal and Worker may be shared with other loops.
class QueueStore {
 public:
  using Parts = StoreParts;
  explicit QueueStore(Parts parts);
  ~QueueStore();

  // Number of the journal's current file, for QueueOptions. Kept up to date by begin_turn().
  const std::uint32_t* journal_file() const { return &journal_file_; }
  void begin_turn();
  // For QueueOptions.
  PageReader* page_reader() { return &pages_; }

  // Queues.

  // Names the queue in the calls below. `id`: 0 if nothing of it outlives a restart.
  // `restored`: journal files of its messages count from now on.
  using Key = QueueKey;
  Key attach(StoreId id, StoredQueue& queue) { return queues_.attach(id, queue); }
  void count_restored(const RestoredQueue& restored);
  void repeat_acks(Key key, const RestoredQueue& restored) {
    for (const std::uint64_t seq : restored.acks_to_repeat) add_settle(key, seq, 1);
  }
  // Its messages are settled already.
  void detach(Key key) { queues_.detach(key); }

  // Effects that the store carries out: kAppend, kSettle, kMark, kPageOut, kPageIn, kPageGone, and
  // the settling part of kDeadLetter.
  void append(Key key, const Effect& effect);
  void settle(Key key, const Effect& effect);
  // A message of another loop's queue, of which that loop will be told, too.
  void settle_elsewhere(Key key, MessageSeq seq) { add_run(key, seq.value, 1, &settles_ahead_); }
  // Settlements are written behind the messages of their turn. This puts those so far before the
  // messages that are still to come.
  void close_settles();
  void mark(Key key, const Effect& effect);
  void page_out(Key key, PageNumber page) { pages_.page_out(key, page); }
  void page_in(Key key, PageNumber page, const OnReadOutcome& then,
               const PageJobs::Claim& claim = nullptr,
               IfUnreadable if_unreadable = IfUnreadable::kWait) {
    pages_.page_in(key, page, then, claim, if_unreadable);
  }
  void read_page(Key key, const PageLocation& where, const PageJobs::OnRead& then) {
    pages_.read_page(key, where, then);
  }
  void page_gone(Key key) { pages_.page_gone(key); }

  // Records; see OpenRecord.

  // Something that belongs to the open record stands in one of its own.
  void note_appended() {
    if (open_records_ == 0) return;
    records_[open_records_ - 1]->appended = records_[open_records_ - 1]->apart = true;
  }
  // A message has a place in a queue, but is not part of what write_turn() would write.
  bool has_open_record() const;
  void settle_with_record(Key key, const Effect& effect);
  // A dead letter that goes to queues of other loops: write_held() or settle() comes when these
  // have told their places. Until then a restart finds the message in its queue, which knows it no
  // more.
  void settle_later(Key key, const Effect& effect);

  // A message for queues of several loops: each gives the places it has, and the loop that has
  // heard of all writes the record. Until release() a settlement of such a place is held back: it
  // must not come before the message. The queues got it by publish_unwritten() and deliver it after
  // release().
  void write_held(const MessageRef& message, const std::vector<MessageTarget>& targets);
  // The message waits for release(): then() runs behind that. False: it does not.
  bool when_released(const QueueSeq& place, std::function<void()> then);
  // Runs when no settlement of that queue is held back any more, of those that are now.
  void when_settled(Key key, const std::function<void()>& then) { held_.when_settled(key, then); }
  // A dead letter: settles what died, too. That must not be waiting for release().
  void write_held(const MessageRef& message, const std::vector<MessageTarget>& targets, Key source,
                  const Effect& dead);
  // As write_held() for several messages, together with acks for the queues of any loop. A crash
  // leaves all of it or nothing. Those queues must settle the messages later, and the journal must
  // be pinned until then.
  struct HeldMessage {
    MessageRef message;
    boost::container::small_vector<MessageTarget, 1> targets;
  };
  void write_commit(const std::vector<HeldMessage>& messages, const std::vector<QueueSeq>& acks);
  // Keeps the current journal file and the later ones, until unpin_journal() gets the result.
  std::uint32_t pin_journal() {
    queues_.need(journal_file_);
    return journal_file_;
  }
  void unpin_journal(std::uint32_t file) { queues_.unneed(file); }
  void release(const std::vector<MessageTarget>& targets);
  // The place waits for release().
  bool is_held(const QueueSeq& place) const { return held_.holds(place); }
  // The settlement that settle_later() has announced is still to come.
  bool is_moving(const QueueSeq& place) const { return held_.is_moving(place); }

  // The turn.

  bool has_pending() const {
    return !batch_.empty() || !settles_.empty() || !settles_ahead_.empty();
  }
  // write_turn() has something to do.
  bool needs_turn() const {
    return has_pending() || turn_waits() || pages_.has_pending() || collector_.may_proceed();
  }
  // Writes what was collected. Empty: the disk is full, or failed; it is kept and tried again.
  // Otherwise everything up to now is in the journal below that position, what other loops wrote
  // before included.
  std::optional<JournalPosition> write_turn();
  // Runs when all that was said up to now is durable, or never will be.
  void when_durable(std::function<void(bool durable)> then);
  // Anything that when_durable() was told since the last write_turn(), or at all.
  bool turn_waits() const { return !waits_of_turn_.empty(); }
  bool waits() const { return !waits_.empty() || !waits_of_turn_.empty(); }
  std::size_t wait_count() const { return waits_.size() + waits_of_turn_.size(); }
  // What waits runs. Call when the durable position has moved.
  void run_durable(JournalPosition durable);
  // Nothing will be durable any more.
  void fail();
  bool failed() const { return failed_; }

  // Saving the state; see Store.

  using State = StateCollector::State;
  // See StateCollector::begin().
  void collect_state(std::uint32_t up_to, std::uint64_t rewrite_bytes,
                     std::function<void(State)> then) {
    compaction_.stop();
    collector_.begin(up_to, rewrite_bytes, std::move(then));
  }
  // To be called every turn, when no queue is in the middle of a command: some messages are in
  // neither of two queues then.
  void continue_collecting();

  // Pages on the disk that only wait for a state to be saved.
  std::size_t gone_pages() const { return pages_.gone(); }
  std::uint64_t pages_being_written() const { return pages_.being_written(); }
  PageCompaction& compaction() { return compaction_; }

 private:
  struct Record {
    std::vector<MessageTarget> targets;
    std::vector<QueueSeq> settles;
    std::int64_t published_wall_ms = 0;
    bool appended = false;
    bool apart = false;
  };
  struct Wait {
    JournalPosition position;
    std::function<void(bool)> then;
  };

  friend class OpenRecord;
  void begin_record();
  bool end_record(const MessageRef& message);
  const std::vector<MessageTarget>& hold_record(bool* apart);
  static void add_run(StoreId id, std::uint64_t seq, std::uint32_t count,
                      std::vector<SettleRun>* runs);
  void add_settle(StoreId id, std::uint64_t seq, std::uint32_t count) {
    add_run(id, seq, count, &settles_);
  }
  MessageTarget* find_in_open_record(const QueueSeq& place);
  // The message has gone before its record was written: it need not be. Returns the record it was
  // to stand in; null: in none.
  Record* take_from_open_record(const QueueSeq& place);

  const Parts parts_;
  std::int64_t wall_minus_monotonic_ = 0;  // StoreClock::shift()
  std::uint32_t journal_file_ = 0;
  AttachedQueues queues_;
  HeldRecords held_{queues_};
  PageJobs pages_{parts_, queues_};
  PageCompaction compaction_{parts_, queues_, pages_};
  StateCollector collector_{queues_, held_, pages_, compaction_, *parts_.budget, parts_.state_step};

  RecordBatch batch_;
  std::vector<SettleRun> settles_;
  std::vector<SettleRun> settles_ahead_;          // of queues of other loops
  std::vector<std::unique_ptr<Record>> records_;  // the open ones, then those to use again
  std::size_t open_records_ = 0;

  JournalPosition position_ = 0;  // behind what was written last
  std::vector<std::function<void(bool)>> waits_of_turn_;
  std::deque<Wait> waits_;
  bool failed_ = false;
};

}  // namespace leveret::queue::store
