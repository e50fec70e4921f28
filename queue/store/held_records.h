#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "queue/store/attached_queues.h"
#include "queue/store/records/record_batch.h"

namespace leveret::queue::store {

// Places in one loop's queues whose fate stands in a record that is not written yet, because that
// record waits for other loops: messages that come in by it are held, dead letters that go out by
// it are moving.
//
// Lifetime: a member of its QueueStore.
class HeldRecords {
 public:
  // A message that is appended once more, for one queue.
  struct Rewrite {
    MessageTarget target;
    MessageRef message;
    std::int64_t published_wall_ms = 0;

    void add_to(RecordBatch* batch) const;
  };
  // What has happened to a held message, and must stand behind its record.
  struct Held {
    bool settled = false;
    std::optional<Rewrite> again;
    std::vector<std::function<void()>> then;
  };

  explicit HeldRecords(AttachedQueues& queues) : queues_(queues) {}

  // The record will go to the journal file `file` or to a later one.
  void hold(const QueueSeq& place, std::uint32_t file);
  bool holds(const QueueSeq& place) const;
  bool holds_any() const { return !blocks_.empty(); }
  // Null, or empty: the place is not held.
  Held* find(const QueueSeq& place);
  std::optional<Held> release(const QueueSeq& place);
  // Runs when no settlement of that queue is held back any more, of those that are now.
  void when_settled(QueueKey key, const std::function<void()>& then);
  // The held ones among `count` consecutive places, in order.
  std::vector<std::uint64_t> held_seqs(const QueueSeq& first, std::uint64_t count) const;
  // No held record goes to a journal file before this one; UINT32_MAX: none is held.
  std::uint32_t oldest_file() const;

  // `file`: the journal file that the dead message needs; 0: none.
  void begin_move(const Rewrite& dead, std::uint32_t file) {
    moving_[dead.target.place] = {dead, file};
  }
  bool is_moving(const QueueSeq& place) const { return moving_.contains(place); }
  // A settled message, moving or not, needs its journal file no more. `file`: as its queue knew it.
  void forget_file(const QueueSeq& place, std::uint32_t file);
  // Appends the moving messages that need files up to `up_to` again, since their queues do not tell
  // a saved state of them. False: there are none.
  bool append_moving(std::uint32_t up_to, std::uint32_t current_file, RecordBatch* batch);

 private:
  // The held places among 64 consecutive ones of a queue. A wide fan-out holds tens of thousands of
  // places, and a table with an entry for each would not fit into the processor's cache.
  struct Block {
    static constexpr std::uint64_t kPlaces = 64;
    static QueueSeq start_of(const QueueSeq& place) {
      return {place.queue, place.seq - place.seq % kPlaces};
    }
    static std::uint64_t bit_of(std::uint64_t seq) { return std::uint64_t{1} << (seq % kPlaces); }

    std::uint64_t bits = 0;           // never 0 in the table
    std::uint32_t file = UINT32_MAX;  // the lowest that hold() was given
  };
  struct Moving {
    Rewrite dead;
    std::uint32_t file = 0;
    bool is_rewritten = false;  // Its claim on the disk covers one more copy.
  };
  struct PlaceHash {
    std::size_t operator()(const QueueSeq& place) const {
      return (place.queue * 0x9E3779B97F4A7C15u) ^ place.seq;
    }
  };

  AttachedQueues& queues_;
  boost::unordered_flat_map<QueueSeq, Block, PlaceHash> blocks_;  // by their start
  boost::unordered_flat_map<QueueSeq, Held, PlaceHash>
      held_;  // only those that find() has returned
  boost::unordered_flat_map<QueueSeq, Moving, PlaceHash> moving_;
};

}  // namespace leveret::queue::store
