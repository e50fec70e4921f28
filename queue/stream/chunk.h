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
#include "queue/message.h"

namespace leveret::queue::stream {

// Counts the messages of a stream from 0.
using Offset = std::uint64_t;

inline constexpr std::string_view kOffsetHeader = "x-stream-offset";
inline constexpr std::string_view kFilterHeader = "x-stream-filter-value";
inline constexpr std::size_t kChunkBytes = 64 * 1024;

// A view into the message. Empty: it has no such header.
std::optional<protocol::FieldValue> header_of(const Message& message, std::string_view name);
inline std::optional<std::string_view> filter_value_of(const Message& message) {
  return header_of(message, kFilterHeader).value_or(protocol::FieldValue()).string();
}

// A Bloom filter of filter values, "none" among them. With 50 in it, it errs once in a hundred.
struct FilterBits {
  using Places = std::array<std::uint16_t, 3>;
  static Places places_of(std::optional<std::string_view> value);
  void add(const Places& places);
  // An empty list wants everything.
  bool may_have_any(const std::vector<Places>& wanted) const;

  std::array<std::uint8_t, 72> bytes{};
};

// How far a stream has come with some message. None of the three ever goes back.
struct Frontier {
  Offset end = 0;            // behind that message
  std::uint64_t seq = 0;     // its number in the journal
  std::int64_t time_ms = 0;  // since 1970
};

// Messages that are written, checked and read together: all that there are from `begin` to the
// frontier.
struct Chunk {
  static constexpr std::size_t kHeadBytes = 32;
  struct Item {
    Offset offset = 0;
    std::int64_t time_ms = 0;
    std::string_view image;  // with the header x-stream-offset

    // Null: the bytes are no image.
    MessageRef message() const { return Message::restore(image, false, 0, -1); }
  };

  // Null: that is not the payload of a chunk. Its filter stays empty.
  static std::shared_ptr<Chunk> parse(std::string_view payload);
  // What stands before `items` in the payload.
  void write_head(char* into) const;

  // Gives the message the next offset.
  void append(const Message& message, std::uint64_t seq, std::int64_t time_ms);
  // One of another chunk, with its offset. The frontier is the caller's to set.
  void keep(const Item& item, const Message& message);
  // The item at that byte, and moves *at behind it. REQUIRES: *at < items.size().
  Item next(std::size_t* at) const;

  Offset begin = 0;
  Frontier frontier;
  std::uint64_t count = 0;
  FilterBits filter = {};
  std::string items = {};
};

using ChunkRef = std::shared_ptr<const Chunk>;

}  // namespace leveret::queue::stream
