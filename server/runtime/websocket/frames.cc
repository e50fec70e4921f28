#include "server/runtime/websocket/frames.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "protocol/utf8.h"

// Beast's websocket::stream is not used, because it keeps buffers for idle connections.

namespace leveret::server::websocket {
namespace {

constexpr unsigned kFinalBit = 0x80;
constexpr unsigned kReservedBits = 0x70;
constexpr unsigned kOpcodeBits = 0x0F;
constexpr unsigned kMaskBit = 0x80;
constexpr unsigned kLengthBits = 0x7F;
// Larger values of the length bits announce a length of two or of eight bytes.
constexpr unsigned kShortLengthMax = 125;
constexpr unsigned kTwoByteLength = 126;
constexpr unsigned kEightByteLength = 127;
constexpr std::size_t kPendingPongBytesMax = 4096;

void append_big_endian(std::uint64_t number, int bytes, std::string* out) {
  while (bytes-- > 0) out->push_back(static_cast<char>(number >> (8 * bytes)));
}

// The codes that may appear in a close frame (RFC 6455, 7.4, and IANA's additions).
bool is_close_code(unsigned code) {
  return (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) ||
         (code >= 3000 && code <= 4999);
}

// Leaves `mask` rotated for the bytes that follow.
void unmask(char* bytes, std::size_t size, std::array<unsigned char, 4>& mask) {
  const std::uint64_t half = std::bit_cast<std::uint32_t>(mask);
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof word <= size; at += sizeof word) {
    std::memcpy(&word, bytes + at, sizeof word);
    word ^= half << 32 | half;
    std::memcpy(bytes + at, &word, sizeof word);
  }
  for (; at < size; ++at) bytes[at] = static_cast<char>(bytes[at] ^ mask[at % 4]);
  std::rotate(mask.begin(), mask.begin() + size % 4, mask.end());
}

}  // namespace

std::string frame_header(Opcode opcode, std::uint64_t size) {
  std::string header(1, static_cast<char>(kFinalBit | static_cast<unsigned>(opcode)));
  if (size <= kShortLengthMax) {
    append_big_endian(size, 1, &header);
  } else {
    const bool is_long = size > UINT16_MAX;
    append_big_endian(is_long ? kEightByteLength : kTwoByteLength, 1, &header);
    append_big_endian(size, is_long ? 8 : 2, &header);
  }
  return header;
}

std::string close_frame(CloseCode code, std::string_view reason) {
  std::string frame = frame_header(Opcode::kClose, 2 + reason.size());
  append_big_endian(static_cast<std::uint16_t>(code), 2, &frame);
  frame += reason;
  return frame;
}

bool TextCheck::add(std::string_view piece) {
  while (!piece.empty()) {
    if (partial_.empty()) {
      // Only the last character can be incomplete.
      const std::size_t last = protocol::utf8_cut(piece, piece.size() - 1);
      if (!protocol::valid_utf8(piece.substr(0, last))) return false;
      piece.remove_prefix(last);
    }
    partial_ += piece.front();
    piece.remove_prefix(1);
    const auto length = static_cast<std::size_t>(
        std::max(1, std::countl_one(static_cast<unsigned char>(partial_[0]))));
    // A valid start can be completed with the lowest or with the highest continuation byte.
    const auto completes = [&](char filler) {
      return protocol::valid_utf8(partial_ + std::string(length - partial_.size(), filler));
    };
    if (!completes('\x80') && !completes('\xBF')) return false;
    if (partial_.size() == length) partial_.clear();
  }
  return true;
}

std::size_t FrameDecoder::decode(char* bytes, std::size_t size) {
  std::size_t kept = 0;
  for (std::size_t at = 0; at < size && !end_;) {
    if (payload_left_ == 0) {
      header_[header_bytes_++] = static_cast<unsigned char>(bytes[at++]);
      if (header_bytes_ == 2) check_first_bytes();
      if (!end_ && header_bytes_ == header_size()) begin_payload();
      continue;
    }
    const auto count = static_cast<std::size_t>(std::min<std::uint64_t>(payload_left_, size - at));
    if (take_payload(bytes + at, count)) {
      std::memmove(bytes + kept, bytes + at, count);
      kept += count;
    }
    at += count;
    payload_left_ -= count;
    if (payload_left_ == 0 && !end_) end_frame();
  }
  return kept;
}

std::size_t FrameDecoder::header_size() const {
  const unsigned length = header_[1] & kLengthBits;
  const std::size_t shortest = 2 + mask_.size();
  if (length <= kShortLengthMax) return shortest;
  return shortest + (length == kTwoByteLength ? 2U : 8U);
}

void FrameDecoder::check_first_bytes() {
  const auto refuse = [this](std::string_view why) { fail(CloseCode::kProtocolError, why); };
  opcode_ = static_cast<Opcode>(header_[0] & kOpcodeBits);
  is_final_ = (header_[0] & kFinalBit) != 0;
  if ((header_[0] & kReservedBits) != 0) return refuse("a frame has a reserved bit set");
  if (opcode_ > (is_control() ? Opcode::kPong : Opcode::kBinary))
    return refuse("a frame has an unknown opcode");
  if ((header_[1] & kMaskBit) == 0) return refuse("a frame is not masked");
  if (is_control()) {
    if (!is_final_ || (header_[1] & kLengthBits) > kShortLengthMax)
      refuse("a control frame is fragmented or longer than 125 bytes");
    return;
  }
  const bool continues = opcode_ == Opcode::kContinuation;
  if (continues == (message_ == Opcode::kContinuation)) {
    return refuse(continues ? "a continuation frame belongs to no message"
                            : "a message begins before the previous one has ended");
  }
  if (opcode_ == Opcode::kText && !accepts_text_)
    return fail(CloseCode::kUnsupportedData, "this protocol needs binary messages, not text");
  if (!continues) message_ = opcode_;
}

void FrameDecoder::begin_payload() {
  const std::size_t mask_at = header_bytes_ - mask_.size();
  payload_left_ = mask_at == 2 ? header_[1] & kLengthBits : 0;
  for (std::size_t i = 2; i < mask_at; ++i) payload_left_ = payload_left_ << 8 | header_[i];
  std::memcpy(mask_.data(), &header_[mask_at], mask_.size());
  header_bytes_ = 0;
  if (payload_left_ > std::uint64_t{INT64_MAX})
    return fail(CloseCode::kProtocolError, "a frame has a negative length");
  if (payload_left_ == 0) end_frame();
}

bool FrameDecoder::take_payload(char* bytes, std::size_t size) {
  unmask(bytes, size, mask_);
  if (is_control()) {
    control_.append(bytes, size);
    return false;
  }
  if (message_ == Opcode::kText && !text_.add({bytes, size})) {
    fail(CloseCode::kInvalidText, "a text message is not UTF-8");
  }
  return !end_;
}

void FrameDecoder::end_frame() {
  if (opcode_ == Opcode::kClose) take_close();
  if (opcode_ == Opcode::kPing) {
    if (pongs_.size() > kPendingPongBytesMax) pongs_.clear();
    pongs_.append(frame_header(Opcode::kPong, control_.size())).append(control_);
  }
  control_.clear();
  if (is_control() || !is_final_) return;
  if (message_ == Opcode::kText && !text_.is_complete())
    fail(CloseCode::kInvalidText, "a text message ends within a character");
  message_ = Opcode::kContinuation;
}

void FrameDecoder::take_close() {
  if (control_.empty()) {
    end_ = End{CloseCode::kNormal, {}};
    return;
  }
  unsigned code = 0;
  for (const char byte : control_.substr(0, 2)) code = code << 8 | static_cast<unsigned char>(byte);
  if (!is_close_code(code)) return fail(CloseCode::kProtocolError, "a close code is not valid");
  if (!protocol::valid_utf8(std::string_view(control_).substr(2)))
    return fail(CloseCode::kInvalidText, "the reason in a close frame is not UTF-8");
  end_ = End{static_cast<CloseCode>(code), {}};
}

bool is_text(std::span<const std::string_view> pieces) {
  TextCheck check;
  for (const std::string_view piece : pieces) {
    if (!check.add(piece)) return false;
  }
  return check.is_complete();
}

}  // namespace leveret::server::websocket
