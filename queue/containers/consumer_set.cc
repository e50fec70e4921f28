#include "queue/containers/consumer_set.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "queue/selection/scan_set.h"
#include "queue/selection/selector.h"

namespace leveret::queue {
namespace {

// `terms` is a group or a consumer.
template <typename Terms>
std::pair<std::int64_t, std::string_view> group_order(const Terms& terms) {
  return {-std::int64_t{terms.priority},
          terms.selector ? std::string_view(terms.selector->fingerprint) : std::string_view()};
}

template <typename Terms>
auto group_place(const std::vector<std::unique_ptr<ConsumerGroup>>& groups, const Terms& terms) {
  return std::ranges::lower_bound(groups, group_order(terms), {},
                                  [](const auto& group) { return group_order(*group); });
}

}  // namespace

ConsumerSet::Group& ConsumerSet::group_for(const ConsumerSpec& spec) {
  const auto at = group_place(groups_, spec);
  if (at != groups_.end() && group_order(**at) == group_order(spec)) return **at;
  auto group = std::make_unique<Group>();
  group->priority = spec.priority;
  group->selector = spec.selector;
  group->turn = ++last_turn_;
  if (scans_ != nullptr) scans_->add(*group);
  return **groups_.insert(at, std::move(group));
}

QueueConsumer& ConsumerSet::next_of(Group& group) {
  QueueConsumer& consumer = group.ready.front();
  group.ready.pop_front();
  group.ready.push_back(consumer);
  group.turn = ++last_turn_;
  return consumer;
}

void ConsumerSet::set_queue_paused(bool paused) {
  if (std::exchange(queue_paused_, paused) == paused) return;
  for (const auto& consumer : consumers_) update(*consumer);
}

std::uint64_t ConsumerSet::would_take(std::uint64_t messages) const {
  std::uint64_t left = messages;
  for (const auto& group : groups_) {
    for (const QueueConsumer& consumer : group->ready) {
      if (!consumer.grants_credit && (consumer.no_ack || consumer.prefetch == 0)) return messages;
      const std::uint64_t credit =
          consumer.grants_credit ? consumer.credit.left() : consumer.prefetch - consumer.unacked;
      if (credit >= left) return messages;
      left -= credit;
    }
  }
  return messages - left;
}

QueueConsumer& ConsumerSet::add(QueueConsumer consumer) {
  consumer.id = ConsumerId(++last_id_);
  consumers_.push_back(std::make_unique<QueueConsumer>(std::move(consumer)));
  QueueConsumer& added = *consumers_.back();
  added.group = &group_for(added);
  ++added.group->consumers;
  exclusive_ += added.exclusive ? 1 : 0;
  update(added);
  return added;
}

std::vector<std::unique_ptr<QueueConsumer>>::iterator ConsumerSet::place_of(ConsumerId id) {
  const auto at = std::lower_bound(
      consumers_.begin(), consumers_.end(), id,
      [](const auto& consumer, ConsumerId wanted) { return consumer->id < wanted; });
  return at == consumers_.end() || (*at)->id != id ? consumers_.end() : at;
}

QueueConsumer* ConsumerSet::find(ConsumerId id) {
  const auto at = place_of(id);
  return at == consumers_.end() ? nullptr : at->get();
}

const QueueConsumer* ConsumerSet::find(ConsumerId id) const {
  return const_cast<ConsumerSet*>(this)->find(id);
}

void ConsumerSet::remove(ConsumerId id) {
  const auto at = place_of(id);
  if (at == consumers_.end()) return;
  Group& group = *(*at)->group;
  if ((*at)->is_linked()) group.ready.erase(group.ready.iterator_to(**at));
  exclusive_ -= (*at)->exclusive ? 1 : 0;
  consumers_.erase(at);
  // Clients may consume with ever new priorities, and next() looks at every group.
  if (--group.consumers == 0) {
    if (scans_ != nullptr) scans_->remove(group);
    groups_.erase(group_place(groups_, group));
  } else if (group.sharing.is_on) {
    scans_->update(group);
  }
  if (single_active_ && !consumers_.empty()) update(*consumers_.front());
}

void ConsumerSet::update(QueueConsumer& consumer) {
  const bool ready = consumer.has_credit() && is_served(consumer);
  if (ready == consumer.is_linked()) return;
  Group& group = *consumer.group;
  if (ready) {
    group.ready.push_back(consumer);
  } else {
    group.ready.erase(group.ready.iterator_to(consumer));
  }
  if (group.sharing.is_on) scans_->update(group);
}

void ConsumerSet::clear() {
  for (const auto& group : groups_) group->ready.clear();
  groups_.clear();
  consumers_.clear();
  exclusive_ = 0;
}

}  // namespace leveret::queue
