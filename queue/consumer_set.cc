#include "queue/consumer_set.h"

#include <algorithm>
#include <utility>

#include "queue/selection/selector.h"

namespace leveret::queue {

ConsumerSet::Group& ConsumerSet::group_for(const ConsumerSpec& spec) {
  auto at = std::find_if(groups_.begin(), groups_.end(),
                         [&spec](const auto& group) { return group->priority <= spec.priority; });
  for (; at != groups_.end() && (*at)->priority == spec.priority; ++at) {
    const auto& selector = (*at)->selector;
    if (selector && spec.selector ? selector->fingerprint == spec.selector->fingerprint
                                  : selector == spec.selector)
      return **at;
  }
  auto group = std::make_unique<Group>();
  group->priority = spec.priority;
  group->selector = spec.selector;
  return **groups_.insert(at, std::move(group));
}

QueueConsumer& ConsumerSet::next_of(Group& group) {
  QueueConsumer& consumer = group.ready.front();
  group.ready.pop_front();
  group.ready.push_back(consumer);
  auto at = std::find_if(groups_.begin(), groups_.end(),
                         [&group](const auto& other) { return other.get() == &group; });
  for (; at + 1 != groups_.end() && at[1]->priority == group.priority; ++at) at->swap(at[1]);
  return consumer;
}

bool ConsumerSet::may_take(const QueueConsumer& consumer) const {
  if (queue_paused_) return false;
  return consumer.has_credit() && (!single_active_ || consumers_.front()->id == consumer.id);
}

void ConsumerSet::set_queue_paused(bool paused) {
  if (std::exchange(queue_paused_, paused) == paused) return;
  for (const auto& consumer : consumers_) update(*consumer);
}

std::uint64_t ConsumerSet::would_take(std::uint64_t messages) const {
  std::uint64_t left = messages;
  for (const auto& group : groups_) {
    for (const QueueConsumer& consumer : group->ready) {
      if (consumer.no_ack || consumer.prefetch == 0) return messages;
      const std::uint64_t credit = consumer.prefetch - consumer.unacked;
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
    std::erase_if(groups_, [&group](const auto& it) { return it.get() == &group; });
  }
  if (single_active_ && !consumers_.empty()) update(*consumers_.front());
}

void ConsumerSet::update(QueueConsumer& consumer) {
  const bool ready = may_take(consumer);
  if (ready == consumer.is_linked()) return;
  Group& group = *consumer.group;
  if (ready) {
    group.ready.push_back(consumer);
  } else {
    group.ready.erase(group.ready.iterator_to(consumer));
  }
}

void ConsumerSet::clear() {
  for (const auto& group : groups_) group->ready.clear();
  groups_.clear();
  consumers_.clear();
  exclusive_ = 0;
}

}  // namespace leveret::queue
