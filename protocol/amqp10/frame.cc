#include "protocol/amqp10/frame.h"

#include "protocol/big_endian.h"

namespace leveret::protocol::amqp10 {

FrameStatus parse_frame(std::string_view input, std::uint32_t max_frame_size, Frame* out) {
  out->size = kFrameHeaderSize;
  if (input.size() < kFrameHeaderSize) return FrameStatus::kIncomplete;
  out->size = load_u32(input.data());
  // An extended header may precede the body. It has no defined content.
  const std::uint32_t body_offset = 4U * static_cast<std::uint8_t>(input[4]);
  out->type = static_cast<FrameType>(input[5]);
  out->channel = load_u16(input.data() + 6);
  if (body_offset < kFrameHeaderSize || body_offset > out->size || out->type > FrameType::kSasl)
    return FrameStatus::kMalformed;
  if (out->size > max_frame_size) return FrameStatus::kTooLarge;
  if (input.size() < out->size) return FrameStatus::kIncomplete;
  out->body = {input.data() + body_offset, out->size - body_offset};
  return FrameStatus::kComplete;
}

std::size_t begin_frame(Buffer& out, FrameType type, std::uint16_t channel) {
  const std::size_t start = out.size();
  char* const header = out.prepare(kFrameHeaderSize);
  header[4] = kFrameHeaderSize / 4;
  header[5] = static_cast<char>(type);
  store_u16(header + 6, channel);
  out.commit(kFrameHeaderSize);
  return start;
}

void end_frame(Buffer& out, std::size_t start, std::size_t payload_bytes) {
  store_u32(out.data() + start, static_cast<std::uint32_t>(out.size() - start + payload_bytes));
}

}  // namespace leveret::protocol::amqp10
