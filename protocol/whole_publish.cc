#include "protocol/whole_publish.h"

#include "protocol/big_endian.h"
#include "protocol/frame.h"
#include "protocol/limits.h"
#include "protocol/methods.h"
#include "protocol/properties.h"

namespace leveret::protocol {
namespace {

constexpr std::size_t kMethodIdBytes = 4;
// Ticket, two empty short strings, bits.
constexpr std::size_t kArgsBytesMin = 2 + 1 + 1 + 1;
constexpr std::uint32_t kPublish =
    std::uint32_t{BasicPublish::class_id} << 16 | BasicPublish::method_id;
constexpr std::uint32_t kHeaderStart = std::uint32_t{BasicPublish::class_id} << 16;  // weight 0

// The payload of the frame at the front of `input`, which is moved behind it. False: it is not a
// whole frame of that type and channel.
bool cut(std::string_view* input, FrameType type, std::uint16_t channel, std::uint32_t frame_max,
         std::string_view* payload) {
  if (input->size() < kFrameOverhead) return false;
  const char* at = input->data();
  const std::size_t size = load_u32(at + 3);
  if (at[0] != static_cast<char>(type) || load_u16(at + 1) != channel || size > frame_max ||
      input->size() < size + kFrameOverhead || at[size + kFrameHeaderBytes] != kFrameEnd) {
    return false;
  }
  *payload = {at + kFrameHeaderBytes, size};
  input->remove_prefix(size + kFrameOverhead);
  return true;
}

}  // namespace

// Calls to cut() and substr() would take a sixth of all instructions of a relayed message.
[[gnu::flatten]] bool cut_whole_publish(std::string_view input, std::uint32_t frame_max,
                                        WholePublish* publish) {
  if (input.size() < kFrameHeaderBytes + kMethodIdBytes + kArgsBytesMin ||
      load_u32(input.data() + kFrameHeaderBytes) != kPublish) {
    return false;
  }
  const std::uint16_t channel = load_u16(input.data() + 1);
  std::string_view rest = input;
  std::string_view payload;
  if (!cut(&rest, FrameType::kMethod, channel, frame_max, &payload) ||
      payload.size() < kMethodIdBytes + kArgsBytesMin) {
    return false;
  }
  publish->args = payload.substr(kMethodIdBytes);
  const std::string_view content = rest;
  if (!cut(&rest, FrameType::kHeader, channel, frame_max, &payload) ||
      payload.size() < kContentHeaderFixedBytes || load_u32(payload.data()) != kHeaderStart) {
    return false;
  }
  publish->properties = payload.substr(kContentHeaderFixedBytes);
  publish->header_size = payload.size() + kFrameOverhead;
  const std::uint64_t body_size = load_u64(payload.data() + 4);
  publish->body = {};
  if (body_size > 0 && (!cut(&rest, FrameType::kBody, channel, frame_max, &publish->body) ||
                        publish->body.size() != body_size)) {
    return false;
  }
  publish->channel = ChannelId(channel);
  publish->content = content.substr(0, content.size() - rest.size());
  publish->bytes = input.size() - rest.size();
  return true;
}

}  // namespace leveret::protocol
