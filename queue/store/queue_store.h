#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/base/clock.h"
#include "queue/effects.h"
#include "queue/message_queue.h"
#include "queue/store/journal.h"
#include "queue/store/record_batch.h"
#include "queue/store/segments.h"
#include "queue/store/worker.h"

namespace leveret::queue::store {

// A queue as the store sees it. Its owner carries effects out, those for the store by giving them
// back to the QueueStore.
class StoredQueue {
 public:
  virtual ~StoredQueue() = default;
  virtual MessageQueue& core() = 0;
  // Effects of something the store told the core; deliveries may be possible now.
  virtual void store_answered(Effects& effects) = 0;
};

// The store as the queues of one loop see it. Collects what a turn has to say to the journal and
// writes it at the turn's end, before any answer that relies on it leaves for a client: what was
// written survives the death of this process, what is durable survives the machine's.
//
// Home loop: its loop's. Journal and Worker may be shared with other loops.
class QueueStore {
 public:
  struct Parts {
    Journal* journal = nullptr;
    Worker* worker = nullptr;
    Segments* segments = nullptr;  // touched on the worker only
    const Clock* clock = nullptr;
    std::int64_t wall_minus_monotonic = 0;     // milliseconds, when the process started
    std::uint64_t segment_bytes = UINT64_MAX;  // see Store::Options
    // Runs the task on this loop, soon; any thread.
    std::function<void(std::function<void()>)> post;
    // Damage that was found when a page was read; on this loop.
    std::function<void(const Damage&)> on_damage;
    // A page could not be written; on this loop.
    std::function<void(const DiskError&)> on_disk_error;
  };
  explicit QueueStore(Parts parts);
  ~QueueStore();

  // Number of the journal's current file, for QueueOptions. Kept up to date by begin_turn().
  const std::uint32_t* journal_file() const { return &journal_file_; }
  void begin_turn();

  // Queues.

  // Names the queue in the calls below. `id`: 0 if nothing of it outlives a restart.
  // `restored`: journal files of its messages count from now on.
  using Key = std::uint64_t;
  Key attach(StoreId id, StoredQueue& queue);
  void count_restored(const RestoredQueue& restored);
  // Its messages are settled already.
  void detach(Key key);

  // Effects that the store carries out: kAppend, kSettle, kMark, kPageOut, kPageIn, kPageGone, and
  // the settling part of kDeadLetter.
  void append(Key key, const Effect& effect);
  void settle(Key key, const Effect& effect);
  // A message of another loop's queue, of which that loop will be told, too.
  void settle_elsewhere(Key key, MessageSeq seq) { add_run(key, seq.value, 1, &settles_ahead_); }
  void mark(Key key, const Effect& effect);
  void page_out(Key key, PageNumber page);
  void page_in(Key key, PageNumber page);
  void page_gone(Key key);

  // One message for several queues is one record: appends between begin_record() and end_record()
  // belong together. May be nested: a dead letter is published while another message is.
  void begin_record();
  // True if there was anything to append: a confirm waits for what this turn writes.
  bool end_record(const MessageRef& message);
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
  // `apart`: whether something that belongs to it stands in another record.
  std::vector<MessageTarget> hold_record(bool* apart = nullptr);
  void write_held(const MessageRef& message, const std::vector<MessageTarget>& targets);
  // The message waits for release(): then() runs behind that. False: it does not.
  bool when_released(const QueueSeq& place, std::function<void()> then);
  // Runs when no settlement of that queue is held back any more, of those that are now.
  void when_settled(Key key, const std::function<void()>& then);
  // A dead letter: settles what died, too. That must not be waiting for release().
  void write_held(const MessageRef& message, const std::vector<MessageTarget>& targets, Key source,
                  const Effect& dead);
  void release(const std::vector<MessageTarget>& targets);

  // The turn.

  bool has_pending() const {
    return !batch_.empty() || !settles_.empty() || !settles_ahead_.empty();
  }
  // write_turn() has something to do.
  bool needs_turn() const {
    return has_pending() || turn_waits() || !page_writes_.empty() || (collecting_ && jobs_ == 0);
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
  // What waits runs. Call when the durable position has moved.
  void run_durable(JournalPosition durable);
  // Nothing will be durable any more.
  void fail();
  bool failed() const { return failed_; }

  // Saving the state; see Store.

  struct State {
    std::vector<std::string> queue_states;
    std::vector<PageLocation> gone;  // pages that the state does not speak of any more
    // The oldest journal file that a message needs.
    std::uint32_t oldest_needed = ~std::uint32_t{0};
  };
  // Gets the messages that need journal files up to `up_to` out of them, then tells the state as of
  // a moment at which everything in it is in the journal or in stored pages. Less than
  // `rewrite_bytes` is appended again; more goes to pages.
  void collect_state(std::uint32_t up_to, std::uint64_t rewrite_bytes,
                     std::function<void(State)> then);
  // To be called every turn, when no queue is in the middle of a command: some messages are in
  // neither of two queues then.
  void continue_collecting();

  // Pages on the disk that only wait for a state to be saved.
  std::size_t gone_pages() const { return gone_.size(); }
  std::uint64_t pages_being_written() const { return jobs_; }

 private:
  struct Queue {
    StoreId id = 0;
    StoredQueue* owner = nullptr;
  };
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
  struct Collecting {
    std::uint32_t up_to = 0;
    std::uint64_t rewrite_bytes = 0;
    std::function<void(State)> then;
    bool left = false;
  };
  // A message whose record another loop writes.
  struct Held {
    std::uint32_t file = 0;  // the record goes to this journal file or a later one
    bool settled = false;
    // It was appended again meanwhile.
    MessageRef again;
    MessageTarget target;
    std::int64_t published_wall_ms = 0;
    std::vector<std::function<void()>> then;
  };
  struct PlaceHash {
    std::size_t operator()(const QueueSeq& place) const {
      return (place.queue * 0x9E3779B97F4A7C15u) ^ place.seq;
    }
  };

  // A message that settle_later() was told of.
  struct Moving {
    MessageTarget target;
    MessageRef message;
    std::int64_t published_wall_ms = 0;
    std::uint32_t file = 0;  // journal file that it needs; 0: none
  };

  static bool is_durable(Key key) { return (key >> 63) == 0; }
  StoredQueue* find(Key key);
  void unneed(std::uint32_t file, std::uint64_t count = 1);
  static void add_run(StoreId id, std::uint64_t seq, std::uint32_t count,
                      std::vector<SettleRun>* runs);
  void add_settle(StoreId id, std::uint64_t seq, std::uint32_t count) {
    add_run(id, seq, count, &settles_);
  }
  // A message that was settled somehow needs its journal file no more.
  void forget_file(Key key, const Effect& effect);
  // The message has gone before its record was written: it need not be. Returns the record it was
  // to stand in; null: in none.
  Record* take_from_open_record(const QueueSeq& place);
  void write_pages();
  void write_segment(std::vector<PageWrite> writes);
  void pages_written(const std::vector<PageWrite>& pages,
                     const DiskResult<std::vector<PageLocation>>& written);
  // On the worker, until there is a descriptor to read it with.
  void read_page(Key key, PageNumber page, const PageLocation& where, std::weak_ptr<int> alive);
  void page_read(Key key, PageNumber page, std::vector<PageMessage> messages,
                 const PageLocation& where, const std::vector<Damage>& damages);
  bool leave_journal(std::uint32_t up_to);
  bool append_moving(std::uint32_t up_to);
  State current_state();

  const Parts parts_;
  std::int64_t wall_minus_monotonic_;  // for what is written now
  std::uint32_t journal_file_ = 0;
  boost::unordered_flat_map<Key, Queue> queues_;
  Key last_transient_ = 0;

  RecordBatch batch_;
  std::vector<SettleRun> settles_;
  std::vector<SettleRun> settles_ahead_;          // of queues of other loops
  std::vector<std::unique_ptr<Record>> records_;  // the open ones, then those to use again
  std::size_t open_records_ = 0;
  boost::unordered_flat_map<QueueSeq, Held, PlaceHash> held_;
  boost::unordered_flat_map<QueueSeq, Moving, PlaceHash> moving_;
  // Messages that need each journal file.
  boost::unordered_flat_map<std::uint32_t, std::uint64_t> needed_;

  JournalPosition position_ = 0;  // behind what was written last
  std::vector<std::function<void(bool)>> waits_of_turn_;
  std::deque<Wait> waits_;
  bool failed_ = false;

  std::vector<PageWrite> page_writes_;  // of this turn
  std::uint64_t jobs_ = 0;              // page writes under way
  std::vector<PageLocation> gone_;
  std::optional<Collecting> collecting_;
  // Answers of jobs may come after this object has gone.
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace leveret::queue::store
