#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/stomp/frame.h"

namespace leveret::protocol::stomp {

// Removes the line ends and spare NULs between frames. A heart-beat is such a line end.
std::string_view skip_padding(std::string_view input);

// Reads a client's frames. The caller keeps the bytes of an incomplete frame, and passes them again
// with more. The parser remembers how far it has searched, so a frame that arrives in many pieces
// costs no more than one that arrives at once.
class FrameParser {
 public:
  enum class Status : std::uint8_t { kIncomplete, kComplete, kInvalid };
  struct Result {
    Status status = Status::kIncomplete;
    std::size_t bytes = 0;  // of a complete frame, with its NUL
  };

  // `input` begins with a frame; see skip_padding(). `bytes_max` limits the size of that frame.
  // After kComplete, the next call may pass the same frame or the next one. After kInvalid, the
  // parser must not be called again.
  Result parse(std::string_view input, Version version, std::size_t bytes_max);
  // After kComplete, and until the next call. After kInvalid, it has the headers that were read.
  const Frame& frame() const { return frame_; }
  // After kInvalid, and for a frame with Command::kUnknown.
  const Error& error() const { return error_; }
  // From now on, a frame with an unknown command is read to its end. Until then, it is invalid at
  // once, because its sender may speak another protocol.
  void pass_unknown_commands() { passes_unknown_commands_ = true; }

 private:
  // These set error_ if they return kInvalid or false.
  Status find_head(std::string_view input, std::size_t bytes_max);
  bool read_command(std::string_view line);
  bool read_head(std::string_view head, Version version);
  bool read_header(std::string_view line, Version escapes);
  bool unescape(std::string_view* text, Version version);
  Status find_end(std::string_view input, std::size_t bytes_max);
  Status refuse(std::string message, std::string detail);
  Status refuse_size(std::size_t bytes_max);

  // Offsets in the frame that is being read.
  std::size_t searched_ = 0;
  std::size_t line_start_ = 0;
  std::size_t head_bytes_ = 0;  // 0: the head is incomplete
  std::optional<std::size_t> content_length_;

  Frame frame_;
  std::string unescaped_;
  Error error_;
  bool passes_unknown_commands_ = false;
};

}  // namespace leveret::protocol::stomp
