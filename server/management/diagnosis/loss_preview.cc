#include "server/management/diagnosis/loss_preview.h"

#include <algorithm>

#include "config/model/queue_hold.h"
#include "server/core/queues/inspection/browser.h"

namespace leveret::server {

std::uint64_t LossPreview::lost_of(const QueueRow& queue, const config::QueueSettings& then) {
  if (queue.state.stream) return stream_would_drop(node_.loops, queue.listed.id, then);
  const bool drops = then.overflow == config::Overflow::kDropHead;
  const auto limit = [drops](const std::optional<std::int64_t>& most) {
    return drops && most ? static_cast<std::uint64_t>(*most) : UINT64_MAX;
  };
  const std::uint64_t ready = queue.state.depth.ready;
  // Delayed messages that wait for room all enter a queue that drops its head.
  const std::uint64_t waiting = drops ? queue.state.depth.waiting : 0;
  const std::uint64_t waiting_bytes = queue.state.depth.waiting_bytes;
  const std::uint64_t by_length =
      ready + waiting - std::min(ready + waiting, limit(then.max_length));
  if (waiting > 0 && waiting_bytes > limit(then.max_length_bytes)) {
    // This assumes that the waiting messages have equal sizes.
    const std::uint64_t each = std::max<std::uint64_t>(waiting_bytes / waiting, 1);
    const std::uint64_t kept = std::min(waiting - 1, limit(then.max_length_bytes) / each);
    return std::max(by_length, ready + waiting - kept);
  }
  std::uint64_t bytes = queue.state.depth.ready_bytes + waiting_bytes;
  if (ready == 0 ||
      (bytes <= limit(then.max_length_bytes) && !config::shortens_ttl(queue.listed.settings, then)))
    return by_length;
  std::uint64_t lost = 0;
  for (QueueBrowser browser(node_.loops, queue.listed.id); scan_bytes_left_ > 0;) {
    const std::vector<queue::Entry> batch = browser.next();
    const std::uint64_t before = lost;
    for (const queue::Entry& entry : batch) {
      scan_bytes_left_ -= static_cast<std::int64_t>(entry.message->footprint());
      if (bytes <= limit(then.max_length_bytes) &&
          node_.clock().now_ms() - entry.published_at < then.message_ttl_at(entry.published_at))
        continue;
      bytes -= std::min<std::uint64_t>(bytes, entry.message->body_size());
      ++lost;
    }
    const bool has_priorities = then.max_priority || queue.listed.settings.implicit_priorities;
    if (batch.empty() || (lost == before && !has_priorities)) return std::max(lost, by_length);
  }
  return std::max(ready, by_length);
}

bool LossPreview::expires_sooner(const QueueRow& queue, const config::QueueSettings& then) {
  return queue.state.depth.consumers == 0 &&
         then.expires_ms.value_or(INT64_MAX) < queue.listed.settings.expires_ms.value_or(INT64_MAX);
}

}  // namespace leveret::server
