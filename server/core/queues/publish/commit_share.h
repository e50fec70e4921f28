#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "queue/command_types.h"
#include "server/core/queues/publish/atomic_commit.h"

namespace leveret::server {

class QueueHost;

// The work of one commit in the queues of one loop. The functions that take a Loop run on that
// loop. The commit's own loop uses the rest, but only while none of those is pending.
class CommitShare {
 public:
  // One message in one queue. place() fills in the fields after `queue`.
  struct Copy {
    std::size_t publish = 0;  // an index of Commit::publishes
    QueueId queue;
    std::optional<queue::store::MessageTarget> target = {};
    queue::MessageRef delayed = {};  // what a delay queue stores in place of the message
    bool is_taken = false;
    bool is_storable = false;
  };
  // What the queues have dropped as duplicates.
  enum class Duplicates : std::uint8_t { kNone, kOfWritten, kOfUnwritten };

  void add(std::size_t publish, const QueueId& queue) {
    constexpr std::size_t kUsualCopies = 12;
    if (copies_.empty()) copies_.reserve(kUsualCopies);
    copies_.push_back({publish, queue});
  }
  void add(Commit::Settlement settlement);
  void drop_settlements() { settlements_.clear(); }
  const std::vector<Copy>& copies() const { return copies_; }
  bool has_unplaced() const { return placed_ < copies_.size(); }
  bool has_settlements() const { return !settlements_.empty(); }
  // Whether it has settlements that are not acks.
  bool has_returns() const { return has_returns_; }
  bool needs_finish() const { return has_settlements() || !held_.empty(); }
  const std::optional<QueueId>& refused_by() const { return refused_by_; }
  Duplicates duplicates() const { return duplicates_; }

  // Returns a destination whose deletion is undecided, or null.
  QueueHost* find_leaving(const Loop& home) const;
  // Returns false if a queue has no room. Nothing is reserved then.
  bool reserve(Loop& home, const Commit& commit);
  // As reserve(), but keeps no room that another publisher could be refused for. If the share needs
  // such room, needs_room() is true until reserve() is called.
  bool check_room(Loop& home, const Commit& commit);
  bool needs_room() const { return needs_room_; }
  void cancel_reservations(const Loop& home);
  // Enqueues the copies that were added since the last call.
  void place(Loop& home, const Commit& commit);
  // Releases the messages and applies the settlements. Calls then(is_durable) when the returns are
  // durable.
  void finish(Loop& home, const std::function<void(bool)>& then);

 private:
  void release_deduplication_values(const Loop& home) const;
  // Returns false if the queue has dropped the message as a duplicate of a stored one.
  bool place_copy(Loop& home, const Commit& commit, Copy* copy);

  std::vector<Copy> copies_;
  std::size_t placed_ = 0;
  std::vector<Commit::Settlement> settlements_;
  std::vector<std::pair<QueueId, queue::CommitRoom>> reservations_;
  std::vector<queue::store::MessageTarget> held_;
  Duplicates duplicates_ = Duplicates::kNone;
  std::optional<QueueId> refused_by_;
  bool has_returns_ = false;
  bool needs_room_ = false;
};

}  // namespace leveret::server
