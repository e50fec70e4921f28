#include "server/core/clients/publish/message_stamps.h"

#include "exchange/extra_keys.h"
#include "protocol/properties.h"

namespace leveret::server {

std::string stamp_properties(std::string_view encoded, config::MessageStamps stamps,
                             std::int64_t wall_ms, std::string_view node) {
  using Mode = config::MessageStamps::Mode;
  protocol::BasicProperties properties;
  if (protocol::parse_properties(encoded, &properties) != protocol::WireError::kNone)
    return std::string(encoded);
  std::string headers(properties.header_table().bytes());
  const auto make_room = [&headers](Mode mode, std::string_view name) {
    if (mode == Mode::kOverwrite) headers = exchange::without(protocol::FieldTable(headers), name);
    return mode != Mode::kOff && !protocol::FieldTable(headers).find(name);
  };
  protocol::FieldTableBuilder added;
  if (make_room(stamps.timestamp, "timestamp_in_ms")) added.int64("timestamp_in_ms", wall_ms);
  if (make_room(stamps.node, "x-routed-by")) added.string("x-routed-by", node);
  if (stamps.timestamp == Mode::kOverwrite ||
      (stamps.timestamp == Mode::kIfMissing && !properties.timestamp))
    properties.timestamp = static_cast<std::uint64_t>(wall_ms / 1000);
  headers += added.bytes();
  if (!headers.empty()) properties.headers = protocol::FieldTable(headers);
  return protocol::encode_properties(properties);
}

}  // namespace leveret::server
