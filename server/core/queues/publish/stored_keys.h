#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "config/model/arguments.h"
#include "queue/message/message.h"

namespace leveret::exchange {
class DeduplicationCache;
}  // namespace leveret::exchange
namespace leveret::queue::store {
class Store;
}  // namespace leveret::queue::store

// The values of a deduplicating exchange on the disk (x-cache-persistence: disk).
//
// Each such exchange has a hidden queue without consumers, its key queue. A key is an entry of that
// queue. The journal record of a message names the key queue as one more target, so a crash leaves
// both or neither. The length limit of the queue and the expiration of its entries bound the keys.
// Compaction, paging, replication, backups and repair treat them like any other message.
namespace leveret::server {

inline constexpr std::string_view kKeyQueuePrefix = "amq.deduplication-";
inline std::string key_queue_name(std::string_view exchange) {
  return std::string(kKeyQueuePrefix) + std::string(exchange);
}
// Clients cannot declare a queue whose name begins with "amq.".
inline bool is_key_queue(std::string_view name) {
  return name.starts_with(kKeyQueuePrefix);
}

config::QueueSettings key_queue_settings(const exchange::DeduplicationCache& cache);

// What the key queue of `cache` holds for the message: only x-deduplication-header or its digest,
// x-cache-ttl and x-delay. It expires with the value. The key of a key is the same key. Any thread.
queue::MessageRef key_of(const queue::Message& message, const exchange::DeduplicationCache& cache);

// Fills the cache with the keys that the store has recovered for the key queue `store_id`. `now` is
// by the store's clock. Blocks while it reads pages, and reports damage through the store.
// REQUIRES: no loop runs yet, and the key queue has not taken its messages.
void restore_keys(queue::store::Store& store, std::uint64_t store_id, std::int64_t now,
                  exchange::DeduplicationCache* cache);

}  // namespace leveret::server
