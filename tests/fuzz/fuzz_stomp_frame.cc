#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/base/assert.h"
#include "protocol/properties.h"
#include "protocol/stomp/destination.h"
#include "protocol/stomp/frame_parser.h"
#include "protocol/stomp/message_mapping.h"
#include "protocol/stomp/negotiation.h"

namespace fuzz_stomp_frame {

namespace {

using namespace leveret::protocol::stomp;
using Status = FrameParser::Status;

constexpr std::size_t kFrameBytesMax = 2048;

// Whatever a client sends, the frame that delivers it is valid and has the same body.
void check_delivery(const Frame& frame, Version version) {
  std::string properties;
  if (encode_send_properties(frame, "", &properties)) return;
  leveret::protocol::BasicProperties decoded;
  LEVERET_ASSERT(parse_properties(properties, &decoded) == leveret::protocol::WireError::kNone);
  if (frame.headers.size() == kHeadersMax) return;
  leveret::Buffer out;
  // The parser reads only the commands of clients.
  FrameWriter writer(out, version, "SEND");
  write_properties(leveret::protocol::decode_properties(properties), writer);
  writer.finish(frame.body);
  FrameParser parser;
  LEVERET_ASSERT(parser.parse(out.view(), version, SIZE_MAX).status == Status::kComplete);
  LEVERET_ASSERT(parser.frame().body == frame.body);
}

void read_headers(const Frame& frame, Version version) {
  Agreement agreement;
  negotiate(frame, &agreement);
  DeliveryId id;
  read_delivery_id(frame, version, "s", &id);
  Destination destination;
  if (!read_destination(frame, "amq.topic", &destination))
    LEVERET_ASSERT(destination.exchange.size() < 256 && destination.key.size() < 256);
  check_delivery(frame, version);
}

}  // namespace

// The first byte chooses the version, and the second the size of the pieces. A frame that arrives
// in pieces has the same result as one that arrives at once.
extern "C" int leveret_fuzz_stomp_frame(const std::uint8_t* data, std::size_t size) {
  if (size < 2) return 0;
  const auto version = static_cast<Version>(data[0] % 3);
  const std::size_t step = data[1] + 1U;
  std::string_view input(reinterpret_cast<const char*>(data) + 2, size - 2);
  FrameParser whole;
  FrameParser pieces;
  if (data[0] >= 128) {
    whole.pass_unknown_commands();
    pieces.pass_unknown_commands();
  }
  while (!(input = skip_padding(input)).empty()) {
    const auto expected = whole.parse(input, version, kFrameBytesMax);
    FrameParser::Result result;
    // A new copy for each call, so that a view into an earlier one is found.
    std::string arrived;
    while (result.status == Status::kIncomplete && arrived.size() < input.size()) {
      std::string(input.substr(0, arrived.size() + step)).swap(arrived);
      result = pieces.parse(arrived, version, kFrameBytesMax);
    }
    LEVERET_ASSERT(result.status == expected.status && result.bytes == expected.bytes);
    LEVERET_ASSERT(result.status != Status::kIncomplete || input.size() < kFrameBytesMax);
    if (result.status != Status::kComplete) break;
    LEVERET_ASSERT(pieces.frame().headers == whole.frame().headers);
    LEVERET_ASSERT(pieces.frame().body == whole.frame().body);
    read_headers(whole.frame(), version);
    input.remove_prefix(result.bytes);
  }
  return 0;
}

}  // namespace fuzz_stomp_frame
