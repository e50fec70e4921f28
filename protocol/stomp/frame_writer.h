#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/base/buffer.h"
#include "protocol/stomp/frame.h"

namespace leveret::protocol::stomp {

// Ends every frame. As in RabbitMQ, a newline follows the NUL, for clients that read lines.
inline constexpr std::string_view kFrameEnd{"\0\n", 2};

// Appends one frame to a buffer. The last call is finish(), or begin_body() for a caller that adds
// the body and kFrameEnd itself.
class FrameWriter {
 public:
  // CONNECTED has no escapes, so it is written with Version::k10.
  FrameWriter(Buffer& out, Version version, std::string_view command);

  // No version can carry a NUL in a header, so U+FFFD replaces it. STOMP 1.0 has no escapes. It
  // gets those of STOMP 1.1 only for the characters that would break the frame.
  FrameWriter& header(std::string_view name, std::string_view value);
  FrameWriter& number(std::string_view name, std::uint64_t value);

  void finish();
  // These two add the header content-length.
  void finish(std::string_view body);
  void begin_body(std::size_t bytes);

 private:
  void append_escaped(std::string_view text, bool is_name);

  Buffer& out_;
  const Version version_;
};

}  // namespace leveret::protocol::stomp
