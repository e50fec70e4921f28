#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/effects.h"
#include "queue/store/queue_store.h"
#include "server/core/queues/discards/discard_bound.h"
#include "server/core/queues/discards/discarded_message.h"
#include "server/core/queues/discards/queue_drains.h"

namespace leveret::server {

class QueueHost;
struct VhostView;

// Brings the messages that a loop discards to the queue leveret.discarded of their vhost.
//
// A stored message moves as a dead letter does, with one record, so a crash leaves it in its old
// queue or among the kept ones. Messages wait in a list for the LoopBudget's window.
//
// Home loop: the one given. Its HomeQueues creates the keeper when keeping is first turned on.
class DiscardKeeper {
 public:
  // `budget` must outlive the loop's last iteration.
  DiscardKeeper(Loop& loop, DiscardBudget& budget);

  // 0 turns keeping off.
  void set_max_bytes(std::uint64_t max_bytes);
  std::uint64_t max_bytes() const { return max_bytes_; }
  // The queues that take no more messages; see DiscardBound.
  void set_full_queues(const std::set<QueueId>& queues) { full_queues_ = queues; }
  QueueDrains& drains() { return drains_; }

  // These three may be called in the middle of a queue's command.

  // Returns false if the list is too long. Otherwise the message counts until the next add().
  bool expect(const queue::Message& message);
  // Takes effect.message. If that is `appended`, the keeper settles it in the queue `source`.
  void add(std::string_view vhost, DiscardLabel label, queue::store::QueueKey source,
           const queue::Effect& effect);
  // For a message that no queue has to settle.
  void add(std::string_view vhost, DiscardLabel label, const queue::MessageRef& message);

  // Returns a copy that the caller must publish to RouteTables::discarded_queue at once. Null: the
  // message cannot be kept.
  queue::MessageRef copy_for_publisher(const VhostView& vhost, const DiscardLabel& label,
                                       const queue::Message& message);

  // Whether the vhost has its queue, and memory and disk have room for that many bytes.
  bool has_room(const VhostView* vhost, std::uint64_t bytes) const;
  bool is_congested() const { return waiting_bytes_ > kWaitingBytesMax; }
  void count_not_kept(std::uint64_t messages);

  // Call it in each loop iteration, outside the commands of queues.
  void proceed();
  // Whether proceed() needs another iteration even if nothing else happens.
  bool is_due() const { return is_due_ || drains_.is_due() || (bound_ && bound_->is_due()); }
  bool holds_publishers() const { return holds_publishers_; }

 private:
  // The memory that a move takes besides the message, roughly.
  static constexpr std::uint64_t kMoveOverhead = 1024;
  // With more in the list, queues hold on to the messages that they discard.
  static constexpr std::uint64_t kWaitingBytesMax = std::uint64_t{2} << 20;

  // Consecutive messages with the same label.
  struct Batch {
    std::string vhost;
    DiscardLabel label;
    queue::store::QueueKey source = 0;
    std::vector<queue::Effect> effects = {};
    std::uint64_t bytes = 0;
    // See DeadLetters::begin_move(). Each is called when its count reaches 0.
    std::function<void()> moved = {};
    std::function<void()> durable = {};
    std::size_t unmoved = 1;
    std::size_t not_durable = 1;
  };

  // Counts the message as kept, or as not kept. In that case it returns null.
  queue::MessageRef admit(const VhostView* vhost, const DiscardLabel& label,
                          const queue::Message& message);
  void send_batches();
  void send(const std::shared_ptr<Batch>& batch, const VhostView* vhost);
  void report_added();

  Loop& loop_;
  DiscardBudget& budget_;
  QueueDrains drains_{loop_, *this};
  std::optional<DiscardBound> bound_;  // only on home_of_discarded()
  DeadlineTimer poll_{loop_, [] {}};   // causes a loop iteration
  std::uint64_t max_bytes_ = 0;
  std::deque<std::shared_ptr<Batch>> waiting_;
  std::uint64_t waiting_bytes_ = 0;
  std::uint64_t expected_bytes_ = 0;
  std::map<QueueId, std::uint64_t> added_bytes_;  // not yet reported to the bound
  std::set<QueueId> full_queues_;
  MonotonicMs next_warning_at_ = 0;
  bool has_publisher_ = false;  // copy_for_publisher() was called since the bound last kept up
  bool holds_publishers_ = false;
  bool is_due_ = false;
};

}  // namespace leveret::server
