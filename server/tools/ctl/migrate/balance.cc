#include "server/tools/ctl/migrate/balance.h"

#include <algorithm>
#include <utility>

namespace leveret::ctl::migration {

void Balance::begin_shovel(std::int64_t backlog) {
  expected = std::max(was_interrupted ? expected : 0, moved + backlog);
  last_forwarded = 0;
}

void Balance::observe(const std::optional<QueueReading>& queue,
                      std::optional<std::int64_t> forwarded) {
  const QueueReading now = queue.value_or(QueueReading());
  const bool is_same_queue = queue && now.store_id == seen.store_id;
  const bool has_restarted = now.epoch != seen.epoch;
  if (!is_same_queue) missing += std::exchange(queued, 0);
  if (has_restarted) seen = {};
  if (forwarded) {
    // A shovel counts from 0 again after a restart. If it has overtaken its last count by now, too
    // little is added here, and reconcile() corrects that.
    const std::int64_t added = *forwarded - (*forwarded < last_forwarded ? 0 : last_forwarded);
    moved += added;
    queued += added;
    last_forwarded = *forwarded;
    was_interrupted |= has_restarted;
  }
  // A restart keeps the stored messages, but not the counts of those that had left before it.
  if (has_restarted)
    before_restart = is_same_queue && now.store_id != 0 ? before_restart + queued : 0;
  const auto take = [this](std::int64_t most, std::int64_t* into) {
    const std::int64_t count = std::clamp<std::int64_t>(most, 0, queued);
    queued -= count;
    *into += count;
    return count;
  };
  had_readers |= now.consumed > 0;
  const std::int64_t used = seen.consumed + take(now.consumed - seen.consumed, &consumed);
  const std::int64_t gone = seen.dropped + take(now.dropped - seen.dropped,
                                                now.has_stricter_limits ? &missing : &dropped);
  take(now.purged - seen.purged, &missing);
  before_restart -= take(std::min(queued - now.held, before_restart), &consumed);
  take(queued - now.held, &missing);
  seen = now;
  if (!forwarded) {
    before_restart = 0;
    return;
  }
  // A message can leave the queue before its shovel has counted it.
  seen.consumed = used;
  seen.dropped = gone;
}

void Balance::reconcile(std::int64_t left, bool absence_is_loss) {
  if (!std::exchange(was_interrupted, false)) return;
  const std::int64_t uncounted = std::max<std::int64_t>(expected - moved - left, 0);
  const std::int64_t found = std::clamp<std::int64_t>(seen.held - queued, 0, uncounted);
  const std::int64_t lost = absence_is_loss && !had_readers ? uncounted - found : 0;
  moved += found + lost;
  queued += found;
  missing += lost;
}

}  // namespace leveret::ctl::migration
