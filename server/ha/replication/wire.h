#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

// Encodes structs for other nodes and for the small files of a replica. A struct lists its fields
// in `static void fields(auto& self, auto& visit)`. Numbers are LEB128, and strings and lists begin
// with their length. A reader ignores what follows the last field that it knows, so a later release
// may add fields at the end of a message.

namespace leveret::replication {

using Payload = std::shared_ptr<const std::string>;

inline Payload make_payload(std::string bytes) {
  return std::make_shared<const std::string>(std::move(bytes));
}

template <typename Value>
concept WireNumber = std::unsigned_integral<Value> || std::is_enum_v<Value>;

class Encoder {
 public:
  explicit Encoder(std::string& into) : into_(into) {}
  void operator()(const auto&... values) { (put(values), ...); }
  void added(const auto&... values) { (put(values), ...); }

 private:
  template <WireNumber Number>
  void put(Number value) {
    auto rest = static_cast<std::uint64_t>(value);
    for (; rest >= 0x80; rest >>= 7) into_ += static_cast<char>(rest | 0x80);
    into_ += static_cast<char>(rest);
  }
  void put(std::string_view text) {
    put(text.size());
    into_ += text;
  }
  void put(const Payload& payload) { put(std::string_view(*payload)); }
  template <typename Item>
  void put(const std::vector<Item>& items) {
    put(items.size());
    for (const Item& item : items) put(item);
  }
  template <typename Struct>
  auto put(const Struct& value) -> decltype(Struct::fields(value, *this)) {
    Struct::fields(value, *this);
  }

  std::string& into_;
};

// Accepts any input, including malformed bytes. A string_view that it fills points into the input.
class Decoder {
 public:
  explicit Decoder(std::string_view bytes) : rest_(bytes) {}
  void operator()(auto&... values) { (get(values), ...); }
  // Reads fields that an earlier release does not send. They keep their defaults if they are
  // absent. Only the outermost struct of a message can have such fields.
  void added(auto&... values) {
    if (!at_end()) (get(values), ...);
  }
  // False if the input has ended too early, or if a number was too large for its field.
  bool ok() const { return ok_; }
  bool at_end() const { return rest_.empty(); }

 private:
  std::uint64_t number() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<unsigned char>(rest_.front());
      rest_.remove_prefix(1);
      value |= std::uint64_t{byte & 0x7FU} << shift;
      if (byte < 0x80) return value;
    }
    ok_ = false;
    return 0;
  }
  template <WireNumber Number>
  void get(Number& value) {
    const std::uint64_t wide = number();
    value = static_cast<Number>(wide);
    ok_ = ok_ && static_cast<std::uint64_t>(value) == wide;
  }
  void get(std::string_view& text) {
    const std::uint64_t size = number();
    ok_ = ok_ && size <= rest_.size();
    text = rest_.substr(0, ok_ ? size : 0);
    rest_.remove_prefix(text.size());
  }
  void get(std::string& text) {
    std::string_view view;
    get(view);
    text = view;
  }
  void get(Payload& payload) {
    std::string bytes;
    get(bytes);
    payload = make_payload(std::move(bytes));
  }
  template <typename Item>
  void get(std::vector<Item>& items) {
    for (std::uint64_t count = number(); count > 0 && ok_; --count) get(items.emplace_back());
  }
  template <typename Struct>
  auto get(Struct& value) -> decltype(Struct::fields(value, *this)) {
    Struct::fields(value, *this);
  }

  std::string_view rest_;
  bool ok_ = true;
};

// The first byte of every encoded message. A node ignores kinds that it does not know.
enum class Kind : std::uint8_t {
  kListRequest = 1,
  kListing = 2,
  kBlockRequest = 3,
  kBlock = 4,
  kPull = 5,
  kPulled = 6,
  kStatusHeartbeat = 7,
  kRaft = 8,
  kTunnel = 9,
  kMembers = 10,
  kCheckpoint = 11,
  kHardState = 12,
  kClusterId = 13,
  kHello = 15,
  kAddressProbe = 16,
};

template <typename Message>
std::string encode(const Message& message, std::size_t expected_bytes = 0) {
  std::string bytes;
  bytes.reserve(expected_bytes);
  Encoder{bytes}(Message::kKind, message);
  return bytes;
}

// Returns what encode() would put before the bytes of the payload with which the message ends.
// REQUIRES: that payload, of `payload_bytes`, has been replaced by an empty one.
template <typename Message>
std::string encode_head(const Message& message, std::size_t payload_bytes,
                        std::size_t expected_bytes = 0) {
  std::string bytes = encode(message, expected_bytes);
  bytes.pop_back();
  Encoder{bytes}(payload_bytes);
  return bytes;
}

// Returns nothing if the message is of another kind, or malformed.
template <typename Message>
std::optional<Message> decode(std::string_view bytes) {
  if (!bytes.starts_with(static_cast<char>(Message::kKind))) return std::nullopt;
  Decoder decoder(bytes.substr(1));
  Message message;
  decoder(message);
  if (!decoder.ok()) return std::nullopt;
  return message;
}

}  // namespace leveret::replication
