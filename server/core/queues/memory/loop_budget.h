#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>

#include "queue/memory/budget.h"
#include "queue/store/disk/disk_budget.h"
#include "server/core/queues/queue_identity.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::server {

class QueueHost;

// Lets the queues of one loop draw on the memory plan and the DiskBudget. Messages that move
// between queues pass one window, and queues that find it full take turns.
//
// Home loop: the one given.
class LoopBudget final : public queue::Budget {
 public:
  explicit LoopBudget(Loop& loop) : loop_(loop) {}

  queue::Room claim_dead_letter(const queue::Message& message,
                                queue::DeadLetterReason reason) override;
  bool claim_rewrite(const queue::Message& message, bool frees_file) override;
  queue::Room claim_discard(const queue::Message& message) override;
  bool may_store_return() override;
  bool may_store_return_in_page() override;
  bool may_store_dead_letters_in_page() override;
  bool may_read_ahead(std::uint64_t bytes) const override;

  // For a record that this loop is about to make. The claim ends when that is durable.
  bool claim(queue::store::DiskUse use, const queue::Message& message);
  // `is_urgent`: a client has caused the move, which then gets a larger window.
  bool has_window(bool is_urgent) const;

  // The queue has MessageQueue::held_deaths(). May be called in the middle of its command.
  void note_held(QueueHost& host);
  // Fences wait while the queue has rejections or amendments that it could not store at once.
  void note_settlements(QueueHost& host);
  // A letter of `source` has joined a backlog. On a nearly full disk, the next ones wait until
  // consumers have taken that. They cannot wait for disk space, which only those consumers free.
  void note_target_backlog(const QueueId& source, const QueueId& target);
  static bool has_target_backlog(const QueueHost& target);
  bool has_waiting_queues() const { return !waiting_.empty(); }
  // Publishes make messages die faster than those can be written.
  bool holds_publishers() const { return !crowded_.empty(); }

  // Call these in each loop iteration, outside the commands of queues: the first before all other
  // moves, and the second after them.
  void resume_queues() {
    if (!listed_.empty() || !fences_.empty()) [[unlikely]]
      resume_listed();
  }
  void close_claims() {
    if (open_.disk_bytes > 0) [[unlikely]]
      release_when_durable();
  }
  // Whether they need another iteration even if nothing else happens.
  bool is_due() const { return is_due_ || open_.disk_bytes > 0; }

 private:
  struct Claims {
    std::uint64_t disk_bytes = 0;
    std::uint64_t window_bytes = 0;
    bool has_publish = false;
    bool has_large_move = false;
  };

  // Returns Room::kNoDisk.
  queue::Room await_disk(std::uint64_t bytes);
  void resume_listed();
  void release_when_durable();
  void release(const Claims& claims);
  void watch_target(const QueueId& source, const QueueId& target);

  Loop& loop_;
  DeadlineTimer poll_{loop_, [] {}};  // causes a loop iteration
  Claims open_;                       // since close_claims()
  std::uint64_t window_bytes_ = 0;
  std::deque<QueueId> waiting_;                      // for the window
  std::set<QueueId> listed_;                         // the same queues
  std::set<QueueId> crowded_;                        // those of them that hold publishers
  std::map<QueueId, std::function<void()>> fences_;  // results of DeadLetters::begin_hold()
  std::set<QueueId> without_disk_;
  std::set<std::uint64_t> disk_waits_;  // the sizes that DiskBudget::when_room() has been given
  bool is_due_ = false;
};

}  // namespace leveret::server
