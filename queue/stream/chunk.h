#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/field_table.h"
#include "queue/message/message.h"

namespace leveret::queue::stream {

// The position of a message in its stream. The first message has offset 0.
using Offset = std::uint64_t;

inline constexpr std::string_view kOffsetHeader = "x-stream-offset";
inline constexpr std::string_view kFilterHeader = "x-stream-filter-value";
inline constexpr std::size_t kChunkBytes = 64 * 1024;

// Returns a view into the message, or nothing if the message has no such header.
std::optional<protocol::FieldValue> header_of(const Message& message, std::string_view name);
inline std::optional<std::string_view> filter_value_of(const Message& message) {
  return header_of(message, kFilterHeader).value_or(protocol::FieldValue()).string();
}

// A Bloom filter of x-stream-filter-value headers, in which a missing header counts as one value.
// With 50 values, one lookup in a hundred is a false positive.
struct FilterBits {
  using Places = std::array<std::uint16_t, 3>;
  static Places places_of(std::optional<std::string_view> value);
  void add(const Places& places);
  // Returns true if one of the values may be present, and also if the list is empty.
  bool may_have_any(const std::vector<Places>& wanted) const;

  std::array<std::uint8_t, 72> bytes{};
};

// The progress of a stream as of one message. None of the three fields ever decreases.
struct Frontier {
  Offset end = 0;            // The offset after that message.
  std::uint64_t seq = 0;     // The message's sequence number in the journal.
  std::int64_t time_ms = 0;  // The message's time, in milliseconds since 1970.
};

// Messages that are written, checksummed and read as a unit. A chunk has all existing messages from
// `begin` up to frontier.end. Compaction can leave gaps between their offsets.
struct Chunk {
  static constexpr std::size_t kHeadBytes = 32;
  struct Item {
    Offset offset = 0;
    std::int64_t time_ms = 0;
    std::string_view image;  // The encoded message, with the header x-stream-offset.

    // Returns null if the bytes are not a valid message. `source`: see Message::restore().
    MessageRef message(std::uint64_t source = 0) const {
      return Message::restore(image, false, 0, -1, source);
    }
  };

  // Returns null if the payload is invalid. The filter of the result is empty.
  static std::shared_ptr<Chunk> parse(std::string_view payload);
  // Writes the kHeadBytes that precede `items` in the payload.
  void write_head(char* into) const;

  // Appends the message at the next offset.
  void append(const Message& message, std::uint64_t seq, std::int64_t time_ms);
  // Appends an item of another chunk and keeps its offset. The caller must set the frontier.
  void keep(const Item& item, const Message& message);
  // Returns the item at byte *at, and moves *at past it.
  // REQUIRES: *at < items.size().
  Item next(std::size_t* at) const;

  Offset begin = 0;
  Frontier frontier;
  std::uint64_t count = 0;
  FilterBits filter = {};
  std::string items = {};
};

using ChunkRef = std::shared_ptr<const Chunk>;

}  // namespace leveret::queue::stream
