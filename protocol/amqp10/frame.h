#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/base/buffer.h"

// The framing of AMQP 1.0 (section 2.3).
namespace leveret::protocol::amqp10 {

inline constexpr std::string_view kAmqpHeader{"AMQP\0\1\0\0", 8};
inline constexpr std::string_view kSaslHeader{"AMQP\3\1\0\0", 8};
// A heartbeat.
inline constexpr std::string_view kEmptyFrame{"\0\0\0\x08\2\0\0\0", 8};
inline constexpr std::uint32_t kFrameHeaderSize = 8;
// Every peer must accept frames of this size.
inline constexpr std::uint32_t kMinMaxFrameSize = 512;

enum class FrameType : std::uint8_t { kAmqp, kSasl };

struct Frame {
  std::uint32_t size = 0;  // including the header
  FrameType type = FrameType::kAmqp;
  std::uint16_t channel = 0;
  // Empty for a heartbeat. read_value() cuts the performative off, and leaves a transfer's payload.
  std::string_view body;
};

enum class FrameStatus : std::uint8_t { kComplete, kIncomplete, kTooLarge, kMalformed };

// Reads the frame at the front of `input`. The header alone is enough to detect an error.
// out->size is always set; while the header is incomplete, it is the size of a header.
FrameStatus parse_frame(std::string_view input, std::uint32_t max_frame_size, Frame* out);

// Appends a frame header, and returns its offset for end_frame().
std::size_t begin_frame(Buffer& out, FrameType type, std::uint16_t channel);
// Sets the size: all that has been appended since, and `payload_bytes` that the caller sends next.
void end_frame(Buffer& out, std::size_t start, std::size_t payload_bytes = 0);

}  // namespace leveret::protocol::amqp10
