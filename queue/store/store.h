#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/mutex.h"
#include "queue/store/disk/disk.h"
#include "queue/store/disk/worker.h"
#include "queue/store/journal.h"
#include "queue/store/pages/segments.h"
#include "queue/store/queue_store.h"
#include "queue/store/recovery/recovery.h"

namespace leveret::queue::store {

// The durable store of one broker: journal, pages and saved states in one directory.
//
// A short-lived message is written once, to the journal. When the journal has grown to its limit,
// or a file of it is full, the state is saved: messages that still need the oldest files move, the
// state of all queues is written, and then the files go. A queue that grows beyond the memory
// budget moves messages to pages long before that.
class Store {
 public:
  struct Options {
    std::uint64_t journal_file_bytes = 32u << 20;
    std::uint64_t journal_bytes = 256u << 20;  // all files together, about
    std::uint64_t reserve_bytes = 0;           // for a full disk; see Reserve
    std::uint64_t segment_bytes = UINT64_MAX;  // of pages in one file, about
    // Less than this of a loop's messages that need an old file is appended again; more goes to
    // pages.
    std::uint64_t rewrite_bytes = 2u << 20;
    // Segment files are compacted when they have taken more than three times their live bytes plus
    // the slack for this long. A backlog that is being consumed often frees its files by then.
    std::uint64_t compaction_slack_bytes = 16u << 20;
    MonotonicMs compaction_delay_ms = 3000;
    std::uint64_t shared_body_bytes = kSharedBodyBytes;
    // For a saved state, a loop visits about so many queues and pages in one turn. At least 1.
    std::size_t state_step = 1024;
    std::function<std::uint64_t()> random;  // any thread
    RecoveryOptions recovery;
    // Runs when a failed disk ends all durability; any thread, once.
    std::function<void(const std::string&)> on_failed;
    std::function<void(const Damage&)> on_damage;             // any thread
    std::function<void(const std::string&)> on_disk_trouble;  // any thread; nothing is lost
    StoreClock::OnStep on_clock_step = nullptr;
    // How far the wall clock is ahead of that of the machine which has written the files. The
    // owner must call store_clock_lead().
    std::int64_t clock_lead_ms = 0;
    // Gets each format that the store begins to use, once; any thread. It must not call the store.
    std::function<void(std::uint32_t)> on_format_raised = nullptr;
  };

  // Reads what the disk holds. Throws StoreError if it must not be touched.
  Store(Disk& disk, const Clock& clock, Worker& worker, Options options);
  ~Store();

  // The format that a release must read to open this store. Any thread.
  std::uint32_t format() const { return reported_format_; }
  // Keeps the format from being raised beyond this one. Any thread.
  void set_max_format(std::uint32_t most);
  // Makes Options::clock_lead_ms durable, unless that needs a format above `max_format`. Blocks.
  void store_clock_lead(std::uint32_t max_format);

  Journal& journal() { return *journal_; }
  StoreClock& clock() { return *store_clock_; }
  DiskBudget& budget() { return *budget_; }
  const Segments& segments() const { return segments_; }
  std::uint64_t journal_file_bytes() const { return options_.journal_file_bytes; }
  // As found at the start, but for the queues, which are taken. REQUIRES: no loop runs yet.
  const Recovered& recovered() const LV_ANALYSIS(no_thread_safety_analysis) { return recovered_; }
  // What is known of a durable queue; empty if nothing. Any thread; once for each.
  RestoredQueue take_restored(StoreId id);
  // Shows each message of a queue that is not taken yet, in no particular order. Blocks while it
  // reads pages. `visit` may replace the message of an entry that is in no page.
  // Throws StoreError after a read error. REQUIRES: no loop runs yet.
  void visit_restored(StoreId id, const std::function<void(Entry&)>& visit);
  // The queues that have messages and are not taken yet, each with the x-max-priority that its
  // pages need; 0: none.
  std::map<StoreId, std::size_t> unclaimed();
  struct Unclaimed {
    std::uint64_t messages = 0;
    std::uint64_t body_bytes = 0;    // may be too high
    std::uint64_t stored_bytes = 0;  // see stored_bytes_of()
    MonotonicMs oldest_published_at = kNever;
    std::vector<MessageRef> in_memory;  // The others are in pages.
  };
  // The messages of such a queue.
  Unclaimed look_at_unclaimed(StoreId id);
  // Forgets messages of queues that nobody asked for: how many messages of how many queues. No
  // state is saved before.
  std::pair<std::uint64_t, std::uint64_t> drop_unclaimed();
  // Greatest id that the store has seen: new ones must be greater.
  StoreId last_id() const { return last_id_; }
  // Must succeed before the first message with a trailer is created. It raises the store's format
  // permanently, so that older releases refuse the store. False: another node or a standby has not
  // reported that it reads that format. Any thread; after a success it is only an atomic load.
  bool allow_trailers();

  // One for each loop; before the loops run. `post` runs a task on that loop.
  std::unique_ptr<QueueStore> make_queue_store(std::function<void(std::function<void()>)> post);
  void set_loops(std::vector<QueueStore*> loops,
                 std::vector<std::function<void(std::function<void()>)>> posts);

  // Saves the state if the journal asks for it; `always`: in any case. Any thread.
  void save_state(bool always) { post_save({always}); }
  // The disk is short of space: gives back that of journal files which hold little that is needed.
  // Any thread; to be called again and again while that lasts.
  void shrink_journal();
  // DiskBudget::release(), for claims that include the move of a large message. On a small disk,
  // the journal then gets shorter before the next such move begins. Call it on a loop.
  void release_large_move(std::uint64_t claimed_bytes);
  // The journal is longer than it should be, and the state under way will shorten it. Whoever
  // publishes had better wait: a restart takes time and memory for each message of the journal. Any
  // thread; the loops get a turn when a state was saved.
  bool journal_overflows() const;

 private:
  struct Wish {
    bool always = false;
    bool shrink = false;  // no message is to need a closed file any more
  };
  void post_save(Wish wish);
  bool is_journal_long() const;
  // On the worker:
  void begin_saving(Wish wish);
  void collect();
  void state_collected(QueueStore::State state);
  void finish_saving();
  void write_state();
  void plan_compaction(const SegmentUse& use);
  // The state could not be written whole. What it would have told is told with the next.
  void postpone_state(const DiskError& error);
  void note_journal_length();
  // To all loops, which see then what has changed.
  void give_turns();
  void fail(const std::string& what);
  // Something could not be written: tells of a full disk, and ends the store otherwise.
  void take_error(const DiskError& error);
  void report_format(std::uint32_t format);

  Disk& disk_;
  const Clock& clock_;
  Worker& worker_;
  const Options options_;
  Recovered recovered_ LV_GUARDED_BY(restored_mutex_);
  StoreId last_id_ = 0;
  Mutex restored_mutex_;
  Segments segments_;
  std::unique_ptr<Journal> journal_;
  std::unique_ptr<DiskBudget> budget_;
  std::unique_ptr<StoreClock> store_clock_;

  std::vector<QueueStore*> loops_;
  std::vector<std::function<void(std::function<void()>)>> posts_;

  std::atomic<std::uint32_t> reported_format_{kFirstFormat};
  std::atomic<bool> claimed_{false};
  std::atomic<bool> save_posted_{false};
  std::atomic<bool> saving_{false};
  std::atomic<bool> needs_later_state_{false};  // The one under way may have lacked the space.
  // Position from which on the journal is kept, if all its files were of this process.
  std::atomic<std::int64_t> journal_begin_{0};
  // Bytes by which the journal may be longer than its limit: twice what cannot go to pages. With
  // less room those messages would be appended again without end, each time filling the files they
  // left.
  std::atomic<std::uint64_t> journal_extra_{0};
  // What shrink_journal() has last seen of the journal.
  std::atomic<std::uint64_t> shrunk_at_{0};
  std::atomic<bool> is_shrinking_{false};  // one file with each state, because the disk is short
  std::size_t turns_missing_ = 0;
  std::size_t states_missing_ = 0;
  std::vector<QueueStore::State> states_;
  std::vector<PageLocation> gone_unsaved_;
  std::uint32_t retire_up_to_ = 0;  // files that messages are to leave
  std::uint32_t closed_up_to_ = 0;  // files that are complete
  std::uint32_t saved_file_ = 0;    // journal's current file when the last state was saved
  std::uint32_t state_number_ = 0;
  std::uint32_t first_unmeasured_segment_ = 0;  // The loops report the use of all before it.
  MonotonicMs compact_at_ = kNever;
  std::atomic<bool> failed_{false};
};

class StoreError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

}  // namespace leveret::queue::store
