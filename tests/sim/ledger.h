#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "queue/store/journal.h"
#include "tests/sim/bodies.h"

namespace leveret::sim {

// A broken promise.
struct Violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A queue for its whole life: its StoreId, or a number beyond those if it is transient.
using QueueName = std::uint64_t;

// How far something has come on its way to the disk.
enum class Stage : std::uint8_t {
  kNone,
  kAsked,    // told to the store
  kWritten,  // in the journal below a position
  kSafe,     // on the disk whatever happens
};

struct Progress {
  Stage stage = Stage::kNone;
  queue::store::JournalPosition at = 0;
};

// One message in one queue, as far as clients can know.
struct Copy {
  enum class Live : std::uint8_t { kReady, kUnacked, kGone };

  Id id = 0;
  std::uint64_t seq = 0;
  std::size_t level = 0;
  std::uint64_t body_bytes = 0;
  bool persistent = false;
  Live live = Live::kReady;
  Progress publish;
  Progress settle;
  bool seen = false;               // by a client, so its redelivered flag must be set
  bool settled_elsewhere = false;  // by another loop; its own settles it again
  bool damaged = false;            // lost to damage on the disk; may be back
  std::vector<std::pair<std::uint32_t, Progress>> counts;  // of returns, as written
  std::string group;                                       // Empty: the queue has no groups.
  std::int64_t retry_at = 0;  // The wall clock time before which it must not be delivered.
  std::uint32_t returns = 0;  // The count of the record that has retry_at.
  // Dead letters that took its place.
  std::vector<std::pair<QueueName, Id>> moved_to;
  bool moved_by_one_record = true;
};

// Something the store was told in a turn.
struct Note {
  enum class Kind : std::uint8_t { kPublish, kSettle, kCount };
  Kind kind = Kind::kPublish;
  QueueName queue = 0;
  Id id = 0;
  std::uint32_t count = 0;
};

// A message that a restarted store has.
struct Found {
  Id id = 0;
  std::uint64_t seq = 0;
  std::uint32_t count = 0;
  bool redelivered = false;
};
using FoundQueues = std::map<QueueName, std::vector<Found>>;

// How a life ended.
struct Crash {
  bool power_cut = false;  // else killed: what was written is there
  queue::store::JournalPosition durable = 0;
  std::size_t flips = 0;         // bits that rotted since
  bool damage_reported = false;  // by the recovery
};

// Everything that was promised, and what came of it.
class Ledger {
 public:
  Id new_id() { return ++last_id_; }
  // Damage was done at some time: promises about settlements, flags and counts do not hold.
  bool damaged() const { return damaged_; }
  void set_damaged() { damaged_ = true; }

  // Deliveries are then checked for the order of their group and the time of their retry, and not
  // for the order of the queue.
  void expect_selection(const Clock& clock) { clock_ = &clock; }
  // A consumer has returned the message, which must wait at least `ms`.
  void returned(Copy& copy, std::int64_t ms) const {
    if (clock_ == nullptr) return;
    copy.retry_at = clock_->wall_ms() + ms;
    // Until its record is noted. A message that exceeds its delivery limit gets none.
    copy.returns = UINT32_MAX;
  }

  void add_queue(QueueName queue, bool has_delivery_limit);
  void forget_queue(QueueName queue);
  bool knows(QueueName queue) const { return queues_.contains(queue); }
  Copy& add(QueueName queue, Copy copy);
  Copy& at(QueueName queue, Id id);
  Copy* find(QueueName queue, Id id);
  // The one that has this seq now. Damage may have taken it without the queue's knowledge.
  bool knows(QueueName queue, std::uint64_t seq) const {
    return !damaged_ || queues_.at(queue).by_seq.contains(seq);
  }
  Copy& at_seq(QueueName queue, std::uint64_t seq);

  // Its publisher was told that the message is safe.
  void confirmed(Id id);
  void asked(const Note& note);
  void written(const std::vector<Note>& notes, queue::store::JournalPosition at);
  // A client sees the delivery: it must be the message that is due.
  // `awaits_disk`: the queue holds dead letters that the ledger still takes for ready.
  void check_delivery(QueueName queue, std::uint64_t seq, Id id, bool redelivered,
                      bool awaits_disk);
  std::uint64_t ready(QueueName queue) const;
  std::uint64_t ready_bytes(QueueName queue) const;
  // Those that are not persistent may go at any time, and nobody is told.
  std::uint64_t transient_ready(QueueName queue) const;
  void purge_transient(QueueName queue);

  // After a crash, before anything else happened.
  void check_recovered(const FoundQueues& found, const Crash& crash) const;
  // From now on these are there, and safe.
  void take_recovered(const FoundQueues& found);

 private:
  struct Queue {
    bool has_delivery_limit = false;
    std::map<Id, Copy> copies;
    std::map<std::uint64_t, Id> by_seq;
  };
  using FoundById = std::map<std::pair<QueueName, Id>, Found>;

  void check_copy(QueueName name, const Queue& queue, const Copy& copy, const FoundById& found,
                  const Crash& crash, std::vector<Id>* missing) const;
  void check_moved(QueueName name, const Copy& copy, const FoundById& found,
                   const Crash& crash) const;
  void check_groups(const FoundById& found) const;

  void check_selection(QueueName queue, const Copy& copy) const;

  const Clock* clock_ = nullptr;
  Id last_id_ = 0;
  bool damaged_ = false;
  std::map<QueueName, Queue> queues_;
};

}  // namespace leveret::sim
