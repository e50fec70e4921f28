#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/entry.h"

namespace leveret::queue {

// Names a page within its queue; 0: none.
using PageNumber = std::uint32_t;

// How badly memory is needed when a queue pages out.
enum class Pressure : std::uint8_t {
  kNormal,
  kHigh,      // Pages that were read ahead are dropped.
  kStarving,  // Consumers wait for memory. Partly consumed pages are cut into small ones.
};

// How large pages become; tests make them small.
struct PageSizes {
  // A page is read and written in one go.
  std::uint64_t page_bytes = 1024 * 1024;
  // Of each level so much stays in memory, so that a consumer finds the first messages at hand.
  std::uint64_t keep_bytes = 256 * 1024;
  Pressure pressure = Pressure::kNormal;
  // False: the disk has no room, so only messages that are in pages already can leave memory.
  bool may_write = true;
  // Returned messages that expire before this time stay in memory.
  MonotonicMs keep_due_before = 0;
  // No page is written for unacked messages that were published from this time on.
  MonotonicMs keep_published_from = kNever;
};

// The records of one segment file whose images a page refers to.
struct SharedRecords {
  std::uint32_t segment = 0;
  std::uint64_t bytes = 0;
};

// Where the store keeps a page.
struct PageLocation {
  std::uint32_t segment = 0;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
  // Wall clock minus monotonic clock when its messages' times were written. Not stored itself.
  std::int64_t wall_minus_monotonic = 0;
  std::vector<SharedRecords> shared = {};  // One item for each file, which may be `segment` itself.
  // The store id of the page's queue, if records of other queues may lie between its own; else 0.
  std::uint64_t queue = 0;

  void add_shared(std::uint32_t in_segment, std::uint64_t record_bytes);
  // What reading the page takes from the disk.
  std::uint64_t total_bytes() const;
  // Calls visit(segment, bytes) for the page's own records, and for each item of `shared`.
  template <typename Visit>
  void for_each_part(Visit&& visit) const {
    visit(segment, bytes);
    for (const SharedRecords& records : shared) visit(records.segment, records.bytes);
  }
};

// A set of seqs between two bounds. It has a bit for each seq, or is a list; see shrink().
class SeqSet {
 public:
  SeqSet() = default;
  SeqSet(std::uint64_t first, std::uint64_t last);
  // REQUIRES: as many words as the bounds need, no bit beyond `last`.
  SeqSet(std::uint64_t first, std::uint64_t last, std::vector<std::uint64_t> words)
      : first_(first), last_(last), words_(std::move(words)) {}

  // REQUIRES: `distances` from `first` ascend, and stay within the bounds.
  static SeqSet from_list(std::uint64_t first, std::uint64_t last,
                          std::vector<std::uint32_t> distances);

  std::uint64_t first() const { return first_; }
  std::uint64_t last() const { return last_; }
  bool contains(std::uint64_t seq) const;
  // The lowest seq in the set that is at least `seq`.
  std::optional<std::uint64_t> first_from(std::uint64_t seq) const;
  std::uint64_t size() const;
  // Bit i of the whole stands for first() + i.
  std::vector<std::uint64_t> words() const;
  // Turns the set into a list if that is much smaller. A page of a queue with 256 levels would
  // otherwise take 256 bits for each of its messages.
  void shrink();
  // The distances of the seqs from first(). Empty unless the set is a list.
  const std::vector<std::uint32_t>& list() const { return list_; }
  // REQUIRES: within the bounds.
  void insert(std::uint64_t seq);
  // False: it was not in.
  bool erase(std::uint64_t seq);
  // The same with its bounds at its first and last seq. REQUIRES: it is not empty.
  SeqSet trimmed() const;
  // Those that are in the other set, too.
  SeqSet common(const SeqSet& other) const;
  // Calls visit(first, length) for each run of consecutive seqs, in order.
  template <typename Visit>
  void for_each_run(Visit&& visit) const {
    std::uint64_t begin = 0;
    std::uint64_t length = 0;
    for (const std::uint32_t distance : list_) {
      if (length > 0 && first_ + distance != begin + length) visit(begin, std::exchange(length, 0));
      if (length++ == 0) begin = first_ + distance;
    }
    for (std::uint64_t seq = first_; !words_.empty() && seq <= last_; ++seq) {
      if ((seq - first_) % 64 == 0 && words_[(seq - first_) / 64] == 0) {
        if (length > 0) visit(begin, length);
        length = 0;
        seq += 63;
        continue;
      }
      if (contains(seq)) {
        if (length++ == 0) begin = seq;
      } else if (length > 0) {
        visit(begin, length);
        length = 0;
      }
    }
    if (length > 0) visit(begin, length);
  }
  template <typename Visit>
  void for_each(Visit&& visit) const {
    for_each_run([&](std::uint64_t first, std::uint64_t length) {
      for (std::uint64_t seq = first; seq < first + length; ++seq) visit(seq);
    });
  }

 private:
  std::uint64_t first_ = 0;
  std::uint64_t last_ = 0;
  std::vector<std::uint64_t> words_;  // Empty if the set is a list.
  std::vector<std::uint32_t> list_;
};

// Seqs between the first and the last message of a page: its sets have a bit for each.
inline constexpr std::uint64_t kPageSeqsMax = 1 << 18;

// How a message differs from its record in a page, after a consumer has returned it.
struct PageReturn {
  std::int64_t retry_after_ms = -1;  // from the time of the publish; -1: it does not wait
  std::uint32_t delivery_count = 0;
  bool is_durable = false;  // The journal has had this return, so a saved state must have it too.
};

// A run of a queue's messages that is, or is about to be, on the disk beside the journal.
//
// Its messages are in memory too while it is resident (they were copied out because the journal
// file that held them goes, or they were read back to be delivered soon), or as long as it is not
// stored. Single messages of a resident page can be offloaded; see OffloadedMessages.
struct Page {
  PageNumber number = 0;
  std::size_t level = 0;         // of the ready list
  bool top_level = false;        // higher priorities are in it, too
  SeqSet alive;                  // not settled
  SeqSet appended;               // those that outlive a restart
  std::uint64_t count = 0;       // alive
  std::uint64_t body_bytes = 0;  // alive; exact, or 0 if the page is `unmeasured`
  // The part of `body_bytes` that does not survive a restart.
  std::uint64_t transient_bytes = 0;
  // What the live messages have besides their bodies. It is 0 after a restart, until the page is
  // read.
  std::uint64_t header_bytes = 0;
  std::uint32_t offloaded = 0;        // messages
  std::uint32_t offloaded_ready = 0;  // those of them that are ready
  MonotonicMs published_min = kNever;
  MonotonicMs own_expiry_min = kNever;  // by the messages' own expiration
  // Messages due before this are in the queue's memory, too; without a value: none is.
  std::optional<MonotonicMs> unread_due;
  bool implicit_priorities = false;  // `level` comes from implicit_priority_of()
  bool resident = false;
  bool stored = false;
  bool failed = false;          // could not be written; `run` stays
  bool loading = false;         // kPageIn is under way
  bool fetched = false;         // Its messages are, or will be, loose entries of the ready list.
  bool unchanged = false;       // It is fetched, and none of its messages has been returned since.
  bool unmeasured = false;      // Its bytes are unknown until it is read.
  bool values_unknown = false;  // So are the deduplication values of its messages.
  bool survey_only = false;     // It is loading only to learn these, and stays on the disk.
  bool amended = false;         // A message in memory differs in more than `returns` says.
  bool is_dead = false;         // It was written for kept dead letters.
  PageLocation location;        // if stored
  // By seq. It may include messages that are no longer alive.
  boost::unordered_flat_map<std::uint64_t, PageReturn> returns;
  // What is to be written; null once stored.
  std::shared_ptr<const std::vector<Entry>> run;

  // Whether some of its messages are not in memory.
  bool has_unread() const { return !resident || offloaded > 0; }
  bool has_unread_ready() const { return !resident || offloaded_ready > 0; }
  // Sets the count and the byte totals. `entries`: all of its messages that are alive.
  void measure(const std::vector<Entry>& entries);
  PageReturn& note_return(const Entry& entry);
  // For an entry that was read from the disk.
  void apply_return(Entry& entry) const;
  // What the page takes while it is read, roughly. REQUIRES: it is stored.
  std::uint64_t memory_to_read() const {
    return location.total_bytes() + count * kMessageOverhead / 2;
  }
  void forget_bytes() {
    body_bytes = 0;
    unmeasured = true;
  }
};

}  // namespace leveret::queue
