#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

// The frames of RFC 6455, from the server's side and without sockets.

namespace leveret::server::websocket {

enum class Opcode : std::uint8_t {
  kContinuation = 0,
  kText = 1,
  kBinary = 2,
  kClose = 8,
  kPing = 9,
  kPong = 10,
};

enum class CloseCode : std::uint16_t {
  kNormal = 1000,
  kProtocolError = 1002,
  kUnsupportedData = 1003,
  kInvalidText = 1007,
};

// The header of an unfragmented frame from the server with `size` bytes of payload.
std::string frame_header(Opcode opcode, std::uint64_t size);
// A complete close frame. `reason` must be ASCII of at most 123 bytes.
std::string close_frame(CloseCode code, std::string_view reason);

// Validates UTF-8 that arrives in pieces, which may end within a character.
class TextCheck {
 public:
  // Returns false if the text is invalid, whatever follows. No call may follow then.
  bool add(std::string_view piece);
  bool is_complete() const { return partial_.empty(); }

 private:
  std::string partial_;  // the first bytes of a character
};

// True if the pieces, one after the other, are valid UTF-8.
bool is_text(std::span<const std::string_view> pieces);

// Turns a client's frames into the byte stream that they carry. Message boundaries have no meaning,
// so it holds no payload between calls, and a message of any size takes no memory.
class FrameDecoder {
 public:
  struct End {
    CloseCode code;
    std::string_view problem;  // static text; empty if the client has sent a valid close frame
  };

  explicit FrameDecoder(bool accepts_text) : accepts_text_(accepts_text) {}

  // Replaces the next `size` received bytes by the payload in them, and returns its size. Whatever
  // follows a close frame or an error is dropped.
  std::size_t decode(char* bytes, std::size_t size);
  // Set after a close frame or an error.
  const std::optional<End>& end() const { return end_; }
  // The pong frames that answer the pings so far. The caller sends them and clears the string. If
  // they pile up, older ones are dropped, which RFC 6455 allows.
  std::string& pongs() { return pongs_; }

 private:
  bool is_control() const { return opcode_ >= Opcode::kClose; }
  // The size of the current header, as far as its first bytes tell.
  std::size_t header_size() const;
  void check_first_bytes();
  void begin_payload();
  // Unmasks `size` bytes of the current frame. False: they are not part of the stream.
  bool take_payload(char* bytes, std::size_t size);
  void end_frame();
  void take_close();
  void fail(CloseCode code, std::string_view problem) { end_ = End{code, problem}; }

  std::array<unsigned char, 14> header_{};
  std::uint8_t header_bytes_ = 0;
  std::array<unsigned char, 4> mask_{};
  Opcode opcode_ = Opcode::kContinuation;   // of the current frame
  Opcode message_ = Opcode::kContinuation;  // of the unfinished message, if there is one
  bool is_final_ = false;
  const bool accepts_text_;
  std::uint64_t payload_left_ = 0;
  std::string control_;  // the payload of the current control frame, at most 125 bytes
  std::string pongs_;
  TextCheck text_;
  std::optional<End> end_;
};

}  // namespace leveret::server::websocket
