#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include <boost/intrusive/list.hpp>

#include "protocol/base/ids.h"
#include "queue/containers/granted_credit.h"
#include "queue/selection/scan.h"

namespace leveret::queue {

class ScanSet;
struct ConsumerGroup;
struct Selector;

// The terms on which a consumer gets messages, from its channel to its queue.
struct ConsumerSpec {
  // The server's own handle; comes back in effects.
  void* cookie = nullptr;
  bool no_ack = false;
  bool exclusive = false;
  std::uint16_t prefetch = 0;  // unacked messages at most; 0: no limit; ignored with no_ack
  std::int32_t priority = 0;
  // A message whose header cannot be made to fit is withheld from it: see Effect::withheld.
  std::uint32_t frame_max = UINT32_MAX;
  std::shared_ptr<const Selector> selector = {};  // Null: it takes every message.
  // It gets only as many messages as it has granted, at first none. Its prefetch must be 0.
  bool grants_credit = false;
};

// A consumer and its credit.
struct QueueConsumer : ConsumerSpec, boost::intrusive::list_base_hook<> {
  ConsumerId id;
  ConsumerGroup* group = nullptr;
  bool paused = false;
  std::uint32_t unacked = 0;
  // Messages whose headers it cannot take. They count as unacked until it leaves.
  std::vector<MessageSeq> withheld;
  bool withheld_too_many = false;
  GrantedCredit credit;  // Used only with grants_credit.

  bool has_credit() const {
    if (paused || withheld_too_many) return false;
    if (!no_ack && prefetch != 0) return unacked < prefetch;
    return !grants_credit || credit.left() > 0;
  }
};

// The consumers of one queue that have the same priority and the same rule.
struct ConsumerGroup {
  std::int32_t priority = 0;
  std::shared_ptr<const Selector> selector;
  std::size_t consumers = 0;
  boost::intrusive::list<QueueConsumer> ready;  // Those with credit, the next one first.
  Scan scan;                                    // Used only while the queue has a Selection.
  Scan refused_tickets;    // As `scan`, for FairDelivery: it counts tickets instead of seqs.
  std::uint64_t turn = 0;  // Within a priority, the lowest is offered a message first.
  // The group's part in the shared scan. Only the ScanSet changes it.
  struct Sharing {
    bool is_on = false;
    bool has_credit = false;
    bool has_notes = false;
    bool is_listed = false;

    bool needs_listing() const { return !is_on || (has_credit && has_notes); }
  } sharing;

  bool comes_before(const ConsumerGroup& other) const {
    return priority != other.priority ? priority > other.priority : turn < other.turn;
  }
};

// The consumers of one queue, and which of them is next.
//
// Those with credit wait in a ring for each priority, so that choosing does not look at the others,
// however many there are. With a single active consumer only the longest registered one waits.
class ConsumerSet {
 public:
  using Group = ConsumerGroup;

  explicit ConsumerSet(bool single_active) : single_active_(single_active) {}

  QueueConsumer& add(QueueConsumer consumer);
  // Null: unknown.
  QueueConsumer* find(ConsumerId id);
  const QueueConsumer* find(ConsumerId id) const;
  void remove(ConsumerId id);
  // Credit may have come or gone.
  void update(QueueConsumer& consumer);
  // Calls apply(QueueConsumer&) and update(), unless the consumer is unknown.
  template <typename Apply>
  void change(ConsumerId id, const Apply& apply) {
    if (QueueConsumer* consumer = find(id)) {
      apply(*consumer);
      update(*consumer);
    }
  }
  // While the queue is paused, no consumer is next, whatever its credit.
  void set_queue_paused(bool paused);
  // The next in turn, moved to the end of its ring; null if nobody has credit.
  QueueConsumer* next() {
    for (const auto& group : groups_) {
      if (group->ready.empty()) continue;
      QueueConsumer& consumer = group->ready.front();
      if (&consumer != &group->ready.back()) {
        group->ready.pop_front();
        group->ready.push_back(consumer);
      }
      return &consumer;
    }
    return nullptr;
  }
  // As next(), within one group. Other groups of its priority then come before it.
  // REQUIRES: one of its consumers has credit.
  QueueConsumer& next_of(Group& group);
  // `scans` learns of new and removed groups, and of the credit of sharing groups. It may be null.
  void report_to(ScanSet* scans) { scans_ = scans; }
  bool has_single_active() const { return single_active_; }
  // The highest priority comes first.
  const std::vector<std::unique_ptr<Group>>& groups() const { return groups_; }
  // False: all of its consumers wait for their turn as the single active consumer.
  bool is_active(const Group& group) const {
    return !single_active_ || consumers_.front()->group == &group;
  }
  // False: it gets nothing whatever its credit, because the queue is paused or another is active.
  bool is_served(const QueueConsumer& consumer) const {
    return !queue_paused_ && (!single_active_ || consumers_.front()->id == consumer.id);
  }
  // The one that next() would give.
  const QueueConsumer* front() const {
    for (const auto& group : groups_) {
      if (!group->ready.empty()) return &group->ready.front();
    }
    return nullptr;
  }
  bool any_ready() const { return front() != nullptr; }
  template <typename Test>
  bool any_ready(Test test) const {
    return std::ranges::any_of(groups_, [&](const auto& group) {
      return std::any_of(group->ready.begin(), group->ready.end(), test);
    });
  }
  // How many of so many messages those with credit would take now.
  std::uint64_t would_take(std::uint64_t messages) const;

  std::size_t size() const { return consumers_.size(); }
  bool empty() const { return consumers_.empty(); }
  bool has_exclusive() const { return exclusive_ > 0; }
  // How many priorities next() may have to look at.
  std::size_t priorities() const { return groups_.size(); }
  // In order of registration.
  const std::vector<std::unique_ptr<QueueConsumer>>& all() const { return consumers_; }
  // REQUIRES: it reports to no ScanSet.
  void clear();

 private:
  Group& group_for(const ConsumerSpec& spec);
  std::vector<std::unique_ptr<QueueConsumer>>::iterator place_of(ConsumerId id);

  const bool single_active_;
  bool queue_paused_ = false;
  std::size_t exclusive_ = 0;                              // how many are
  std::vector<std::unique_ptr<QueueConsumer>> consumers_;  // by id
  std::vector<std::unique_ptr<Group>> groups_;             // highest priority first, then by rule
  std::uint64_t last_id_ = 0;
  std::uint64_t last_turn_ = 0;
  ScanSet* scans_ = nullptr;
};

}  // namespace leveret::queue
