#include "server/core/queues/stored_keys.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "exchange/deduplication_cache.h"
#include "protocol/deduplication_value.h"
#include "protocol/properties.h"
#include "queue/store/store.h"

namespace leveret::server {
namespace {

protocol::FieldTable headers_for_key(const queue::Message& message) {
  protocol::BasicProperties properties;
  protocol::parse_properties(message.properties(), &properties);
  return properties.headers.value_or(protocol::FieldTable());
}

// Empty: the value does not expire.
std::optional<std::int64_t> key_lifetime_ms(protocol::FieldTable headers,
                                            const exchange::DeduplicationCache& cache) {
  const std::optional<std::int64_t> own = exchange::own_cache_ttl(headers);
  return own ? own : cache.settings().ttl_ms;
}

}  // namespace

config::QueueSettings key_queue_settings(const exchange::DeduplicationCache& cache) {
  config::QueueSettings settings;
  settings.max_length = static_cast<std::int64_t>(cache.settings().size);
  return settings;
}

queue::MessageRef key_of(const queue::Message& message, const exchange::DeduplicationCache& cache) {
  const protocol::FieldTable headers = headers_for_key(message);
  protocol::FieldTableBuilder builder;
  for (const std::string_view name : {protocol::kDeduplicationHeader, exchange::kCacheTtlHeader}) {
    if (const auto value = headers.find(name)) builder.value(name, *value);
  }
  const std::string kept = builder.take();
  protocol::BasicProperties properties;
  properties.headers = protocol::FieldTable(kept);
  const std::string encoded = protocol::encode_properties(properties);
  queue::Message::Parts parts;
  parts.properties = encoded;
  parts.persistent = true;
  // A queue adds the expiration to the time, which a longer one could overflow.
  const std::int64_t lifetime = key_lifetime_ms(headers, cache).value_or(INT64_MAX);
  if (lifetime <= config::kExpiryMaxMs) parts.expiration_ms = lifetime;
  return queue::Message::create(parts, "");
}

void restore_keys(queue::store::Store& store, std::uint64_t store_id, std::int64_t now,
                  exchange::DeduplicationCache* cache) {
  struct Key {
    MessageSeq seq;
    std::string value;
    std::int64_t remaining_ms = INT64_MAX;
  };
  std::vector<Key> keys;
  store.visit_restored(store_id, [&](queue::Entry& entry) {
    // The journal has the complete message, with its body and its own expiration.
    if (entry.page == 0) entry.message = key_of(*entry.message, *cache);
    const protocol::FieldTable headers = headers_for_key(*entry.message);
    std::optional<std::string> value = protocol::deduplication_value(headers);
    const std::int64_t age = std::max<std::int64_t>(now - entry.published_at, 0);
    const std::int64_t lifetime = key_lifetime_ms(headers, *cache).value_or(INT64_MAX);
    if (value && lifetime > age) keys.push_back({entry.seq, std::move(*value), lifetime - age});
  });
  std::sort(keys.begin(), keys.end(), [](const Key& a, const Key& b) { return a.seq < b.seq; });
  for (const Key& key : keys) {
    // A value that the cache had forgotten may have been stored again. The later key counts.
    cache->forget(key.value);
    cache->enter(key.value, key.remaining_ms);
  }
}

}  // namespace leveret::server
