#pragma once

#include <algorithm>
#include <cstdint>

#include "config/model/arguments.h"
#include "queue/memory/budget.h"
#include "queue/paging/page.h"

namespace leveret::queue {

class FieldReader;
class PageReader;

struct QueueOptions {
  bool durable = false;
  bool auto_delete = false;
  config::QueueSettings settings;
  // Number of the journal file that appends go to at the moment, or a lower one; kept up to date by
  // its owner. Null: 0.
  const std::uint32_t* journal_file = nullptr;
  PageSizes page_sizes = {};
  // Must outlive the queue. It may be null if the queue will have neither selectors nor groups.
  FieldReader* field_reader = nullptr;
  Budget* budget = &Budget::unlimited();  // Must outlive the queue.
  // Must outlive the queue. If it is null, deduplication knows a page only after page_loaded().
  PageReader* page_reader = nullptr;
};

// Whether a durable queue with these settings stores messages whatever their delivery_mode.
// A delayed message is stored because it may be on its way to a quorum queue or a stream.
inline bool stores_every_message(const config::QueueSettings& settings) {
  return settings.type != config::QueueType::kClassic || settings.delays || settings.holds_discards;
}

// When the queue's TTL ends for a message; kNever: it does not.
inline MonotonicMs end_of_ttl(const config::QueueSettings& settings, MonotonicMs published_at) {
  if (!settings.message_ttl_ms) return kNever;
  const std::int64_t ttl = settings.message_ttl_at(published_at);
  return ttl == INT64_MAX ? kNever : published_at + ttl;
}

// When a message expires in a queue with these settings; kNever: it does not.
inline MonotonicMs expiry(const config::QueueSettings& settings, const Message& message,
                          MonotonicMs published_at) {
  MonotonicMs at = end_of_ttl(settings, published_at);
  if (message.expiration_ms() >= 0 && settings.type != config::QueueType::kStream &&
      !settings.ignores_expiration) {
    at = std::min(at, published_at + message.expiration_ms());
  }
  return at;
}

}  // namespace leveret::queue
