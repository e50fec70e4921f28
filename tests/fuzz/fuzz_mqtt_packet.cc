#include <cstddef>
#include <cstdint>
#include <string>

#include "protocol/mqtt/decoder.h"
#include "protocol/mqtt/encoder.h"
#include "protocol/mqtt/topics.h"

namespace fuzz_mqtt_packet {

// A stream of MQTT packets. The first octet picks the version until a CONNECT sets it.
namespace {

using namespace leveret;
using namespace leveret::protocol::mqtt;

void require(bool condition) {
  if (!condition) __builtin_trap();
}

// What the decoder accepts, the encoder must write in a form that decodes to the same.
void check_publish(Version version, Publish publish) {
  std::string properties;
  Property property;
  for (std::string_view rest = publish.properties; !rest.empty();) {
    require(next_property(&rest, &property));
    append_property(&properties, property);
  }
  publish.properties = properties;
  Buffer out;
  write_publish_header(out, version, publish);
  out.append(publish.payload);
  require(out.size() == publish_size(version, publish));
  Publish again;
  require(!decode_publish(peek_frame(out.view()), version, &again));
  require(again.topic == publish.topic && again.payload == publish.payload &&
          again.properties == properties && again.id == publish.id && again.alias == publish.alias);
}

void check_subscribe(const Subscribe& request) {
  for (const Subscribe::Entry& entry : request.entries) {
    require(entry.options.qos <= 2 && entry.options.id <= kVarintMax);
    // Without wildcards a filter matches itself.
    if (!split_shared(entry.filter) && is_valid_topic(entry.filter))
      require(levels_match(entry.filter, entry.filter));
    if (!split_shared(entry.filter)) levels_match(entry.filter, request.entries.front().filter);
  }
}

void decode(const Frame& frame, Version* version) {
  if (frame.type == PacketType::kConnect) {
    if (Connect connect; !decode_connect(frame, &connect)) *version = connect.version;
  } else if (frame.type == PacketType::kPublish) {
    if (Publish publish; !decode_publish(frame, *version, &publish))
      check_publish(*version, publish);
  } else if (frame.type == PacketType::kSubscribe || frame.type == PacketType::kUnsubscribe) {
    if (Subscribe request; !decode_subscribe(frame, *version, 100, &request))
      check_subscribe(request);
  } else if (frame.type == PacketType::kDisconnect) {
    Disconnect disconnect;
    decode_disconnect(frame, *version, &disconnect);
  } else if (Ack ack; !decode_ack(frame, *version, &ack)) {
    require(ack.id != 0);
  }
}

}  // namespace

extern "C" int leveret_fuzz_mqtt_packet(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  auto version = static_cast<Version>(3 + data[0] % 3);
  std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
  for (Frame frame; (frame = peek_frame(input)).status == Frame::Status::kComplete;) {
    decode(frame, &version);
    input.remove_prefix(frame.size);
  }
  return 0;
}

}  // namespace fuzz_mqtt_packet
