#include "server/tools/ctl/migrate/move_rule.h"

#include <algorithm>

namespace leveret::ctl::migration {

MoveDecision decide_move(const QueueSituation& queue) {
  using enum MoveDecision;
  // A shovel that competed with a consumer would break the order, and exclusive consumers.
  if (queue.has_old_consumer) return kAwaitOldConsumers;
  if (queue.is_named) return kMove;
  if (!queue.has_new_consumer && !queue.clients_have_left) return kAwaitNewConsumer;
  if (queue.was_read_recently) return kAwaitOldReaders;
  if (queue.has_new_consumer) return kMove;
  if (queue.delays_messages) return kAwaitDueTime;
  return queue.has_shorter_new_ttl ? kAvoidShorterTtl : kMove;
}

std::int64_t connection_share(std::int64_t limit, std::int64_t used, bool clients_have_left) {
  const std::int64_t free = std::max<std::int64_t>(limit - used, 0);
  const std::int64_t available = clients_have_left && used == 0 ? free : free - 1;
  return std::max(free / 2, std::min<std::int64_t>(available, 2));
}

}  // namespace leveret::ctl::migration
