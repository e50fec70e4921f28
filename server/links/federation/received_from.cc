#include "server/links/federation/received_from.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "exchange/extra_keys.h"
#include "protocol/properties.h"

namespace leveret::server {
namespace {

constexpr std::string_view kReceivedFrom = "x-received-from";

// `added` replaces the headers of the same names. The header `removed` is left out.
std::string encode_with_hop(protocol::BasicProperties properties, std::string_view added,
                            bool keeps_user_id, std::optional<std::string_view> removed = {}) {
  protocol::FieldTableBuilder kept;
  kept.copy_unless(properties.header_table(), [added, removed](std::string_view name) {
    return name == removed || protocol::FieldTable(added).find(name);
  });
  std::string headers = kept.take();
  headers += added;
  properties.headers = protocol::FieldTable(headers);
  if (!keeps_user_id) properties.user_id.reset();
  return protocol::encode_properties(properties);
}

}  // namespace

ExchangeHop::ExchangeHop(const Url& uri, const std::string& cluster_name,
                         const std::string& upstream_exchange, exchange::HopLimit limit,
                         bool keeps_user_id)
    : limit_(std::move(limit)), keeps_user_id_(keeps_user_id) {
  for (const bool redelivered : {false, true}) {
    protocol::FieldTableBuilder entry;
    entry.string("uri", uri.shown())
        .string("exchange", upstream_exchange)
        .boolean("redelivered", redelivered);
    entry.string("cluster-name", cluster_name).string("vhost", config::vhost_of(uri));
    protocol::append_array_table(entries_[redelivered ? 1 : 0], entry.bytes());
  }
}

bool ExchangeHop::record(ShovelMessage& message, bool redelivered) {
  if (!redelivered && message.properties == last_received_) {
    message.properties = last_recorded_;
    return true;
  }
  protocol::BasicProperties properties;
  if (protocol::parse_properties(message.properties, &properties) != protocol::WireError::kNone)
    return true;
  if (properties.headers && !limit_.allows(*properties.headers)) return false;
  std::string trail = entries_[redelivered ? 1 : 0];
  trail += properties.header_table().get(kReceivedFrom).items().bytes();
  std::string recorded =
      encode_with_hop(properties, protocol::FieldTableBuilder().array(kReceivedFrom, trail).bytes(),
                      keeps_user_id_);
  if (!redelivered) {
    last_received_ = message.properties;
    last_recorded_ = recorded;
  }
  message.properties = std::move(recorded);
  return true;
}

void QueueHop::record(ShovelMessage& message, bool redelivered) {
  if (!redelivered && message.properties == last_received.properties &&
      message.exchange == last_received.exchange &&
      message.routing_key == last_received.routing_key) {
    message.properties = last_recorded;
    return;
  }
  protocol::BasicProperties properties;
  if (protocol::parse_properties(message.properties, &properties) != protocol::WireError::kNone)
    return;
  const protocol::FieldArray before = properties.header_table().get(kReceivedFrom).items();
  std::int64_t visits = 0;
  std::string others;
  for (const protocol::FieldValue& hop : before) {
    if (hop.entries().get("uri").string() == uri && hop.entries().get("queue").string() == queue) {
      visits = hop.entries().integer_or("visit-count", 0);
    } else {
      protocol::append_array_value(others, hop);
    }
  }
  protocol::FieldTableBuilder entry;
  entry.string("uri", uri).string("queue", queue).boolean("redelivered", redelivered);
  entry.int64("visit-count", std::clamp<std::int64_t>(visits, 0, INT64_MAX - 1) + 1);
  std::string trail;
  protocol::append_array_table(trail, entry.bytes());
  trail += others;
  protocol::FieldTableBuilder added;
  added.array(kReceivedFrom, trail);
  if (before.bytes().empty()) {
    added.string("x-original-exchange", message.exchange);
    added.string("x-original-routing-key", message.routing_key);
  }
  // The upstream has served these keys. A dead letter would be routed by them again.
  if (const auto keys = properties.header_table().find(exchange::kCc))
    added.value("x-original-cc", *keys);
  std::string recorded = encode_with_hop(properties, added.bytes(), keeps_user_id, exchange::kCc);
  if (!redelivered) {
    last_received = {message.exchange, message.routing_key, std::move(message.properties), ""};
    last_recorded = recorded;
  }
  message.properties = std::move(recorded);
}

}  // namespace leveret::server
