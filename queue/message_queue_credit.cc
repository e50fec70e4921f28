#include <algorithm>
#include <cstdint>

#include "queue/message_queue.h"

// Consumers that grant credit; see granted_credit.h.
namespace leveret::queue {

void MessageQueue::grant_credit(ConsumerId id, std::uint64_t total) {
  if (QueueConsumer* consumer = consumers_.find(id)) {
    consumer->credit.grant(total);
    consumers_.update(*consumer);
  }
}

Supply MessageQueue::supply_of(ConsumerId id) const {
  const QueueConsumer* consumer = consumers_.find(id);
  if (consumer == nullptr || ready_.empty() || !consumers_.is_served(*consumer)) return {};
  const bool can_take = consumer->credit.left() > 0 && !consumer->withheld_too_many;
  if (!selection_) return {ready_.size(), can_take};
  return {ready_.size() - std::min(ready_.size(), selection_->delayed()),
          can_take && selection_->has_more_for(*consumer->group)};
}

}  // namespace leveret::queue
