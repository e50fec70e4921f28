#include "server/core/queues/publish/stored_keys.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "exchange/types/deduplication_cache.h"
#include "exchange/types/delayed.h"
#include "protocol/deduplication_value.h"
#include "queue/message/message_editor.h"
#include "queue/store/store.h"

namespace leveret::server {
namespace {

// Replaces a long x-deduplication-header in a key.
constexpr std::string_view kKeyDigestHeader = "x-deduplication-digest";

// Only a key lacks x-deduplication-header, so a digest that a client has sent is never read.
std::optional<std::string> value_of_key(protocol::FieldTable headers) {
  if (auto value = protocol::deduplication_value(headers)) return value;
  const auto digest = headers.find(kKeyDigestHeader);
  return digest ? std::optional(std::string(digest->payload)) : std::nullopt;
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
  const protocol::FieldTable headers = headers_of(message);
  protocol::FieldTableBuilder builder;
  if (const auto value = value_of_key(headers);
      value && protocol::is_deduplication_digest(*value)) {
    builder.string(kKeyDigestHeader, *value);
  } else if (const auto header = headers.find(protocol::kDeduplicationHeader)) {
    builder.value(protocol::kDeduplicationHeader, *header);
  }
  if (const auto ttl = exchange::own_cache_ttl(headers))
    builder.int64(exchange::kCacheTtlHeader, *ttl);
  if (const auto delay = exchange::delay_of(headers); delay > 0)
    builder.int64(exchange::kDelayHeader, delay);
  protocol::BasicProperties properties;
  properties.headers = protocol::FieldTable(builder.bytes());
  queue::Message::Parts parts;
  parts.persistent = true;
  // A queue adds the expiration to the time, which a longer one could overflow.
  const std::int64_t lifetime = key_lifetime_ms(headers, cache).value_or(INT64_MAX);
  if (lifetime <= config::kExpiryMaxMs) parts.expiration_ms = lifetime;
  return queue::create_message(parts, properties, "");
}

void restore_keys(queue::store::Store& store, std::uint64_t store_id, std::int64_t now,
                  exchange::DeduplicationCache* cache) {
  struct Key {
    MessageSeq seq;
    std::string value;
    std::int64_t remaining_ms = INT64_MAX;
    exchange::Arrival arrival;
  };
  std::vector<Key> keys;
  store.visit_restored(store_id, [&](queue::Entry& entry) {
    // The journal has the complete message, with its body and its own expiration.
    if (entry.page == 0) entry.message = key_of(*entry.message, *cache);
    const protocol::FieldTable headers = headers_of(*entry.message);
    std::optional<std::string> value = value_of_key(headers);
    const std::int64_t age = std::max<std::int64_t>(now - entry.published_at, 0);
    const std::int64_t lifetime = key_lifetime_ms(headers, *cache).value_or(INT64_MAX);
    exchange::Arrival arrival;
    if (exchange::delay_of(headers) > 0) arrival.stage = exchange::Arrival::Stage::kBeforeDelay;
    if (value && lifetime > age)
      keys.push_back({entry.seq, std::move(*value), lifetime - age, arrival});
  });
  std::sort(keys.begin(), keys.end(), [](const Key& a, const Key& b) { return a.seq < b.seq; });
  for (const Key& key : keys) {
    // A value that the cache had forgotten may have been stored again. The later key counts.
    cache->forget(key.value);
    cache->enter(key.value, key.remaining_ms, key.arrival);
  }
}

}  // namespace leveret::server
