#include "queue/stream/chunk.h"

#include <algorithm>

#include "protocol/big_endian.h"
#include "queue/message/message_editor.h"
#include "queue/store/records/record.h"

namespace leveret::queue::stream {
namespace {

using store::get_u32, store::get_u64, store::put_u32, store::put_u64;

constexpr std::size_t kItemHeadBytes = 20;
constexpr std::uint16_t kHasHeaders = 0x2000;

// Returns the position that the headers have or would have in the properties. They follow the flags
// and up to two short strings.
std::size_t headers_at(std::string_view properties) {
  std::size_t at = 2;
  for (const unsigned flag : {0x8000U, 0x4000U}) {
    if ((protocol::load_u16(properties.data()) & flag) != 0)
      at += 1U + static_cast<unsigned char>(properties[at]);
  }
  return at;
}

void add_item_head(std::string& items, Offset offset, std::int64_t time_ms,
                   std::size_t image_bytes) {
  std::array<char, kItemHeadBytes> head;
  put_u64(head.data(), offset);
  put_u64(&head[8], static_cast<std::uint64_t>(time_ms));
  put_u32(&head[16], static_cast<std::uint32_t>(image_bytes));
  items.append(head.data(), head.size());
}

// Removes x-stream-offset from a message that was read from a stream and is published again.
MessageRef without_offset(const Message& message) {
  MessageEditor editor(message);
  editor.replace_headers({kOffsetHeader});
  return editor.build();
}

}  // namespace

std::optional<protocol::FieldValue> header_of(const Message& message, std::string_view name) {
  return headers_of(message).find(name);
}

FilterBits::Places FilterBits::places_of(std::optional<std::string_view> value) {
  if (!value) return {};
  const std::uint64_t hash = (store::payload_crc(*value) + 1ULL) * 0x9E3779B97F4A7C15U;
  const auto place = [hash](int shift) {
    return static_cast<std::uint16_t>(1 + (hash >> shift & 0xFFFF) % (sizeof bytes * 8 - 1));
  };
  return {place(16), place(32), place(48)};
}

void FilterBits::add(const Places& places) {
  for (const unsigned bit : places) bytes[bit / 8] |= static_cast<std::uint8_t>(1U << bit % 8);
}

bool FilterBits::may_have_any(const std::vector<Places>& wanted) const {
  const auto is_set = [this](unsigned bit) { return (bytes[bit / 8] >> bit % 8 & 1) != 0; };
  return wanted.empty() || std::any_of(wanted.begin(), wanted.end(), [&](const Places& it) {
           return std::all_of(it.begin(), it.end(), is_set);
         });
}

std::shared_ptr<Chunk> Chunk::parse(std::string_view payload) {
  if (payload.size() < kHeadBytes) return nullptr;
  auto chunk = std::make_shared<Chunk>(Chunk{get_u64(payload.data()),
                                             {get_u64(&payload[8]), get_u64(&payload[16]),
                                              static_cast<std::int64_t>(get_u64(&payload[24]))}});
  const std::string& all = chunk->items = payload.substr(kHeadBytes);
  Offset least = chunk->begin;
  for (std::size_t at = 0; at < all.size(); ++chunk->count) {
    if (all.size() - at < kItemHeadBytes ||
        all.size() - at - kItemHeadBytes < get_u32(&all[at + 16]))
      return nullptr;
    const Offset offset = chunk->next(&at).offset;
    if (offset < least || offset >= chunk->frontier.end) return nullptr;
    least = offset + 1;
  }
  return least <= chunk->frontier.end ? chunk : nullptr;
}

void Chunk::write_head(char* into) const {
  put_u64(into, begin);
  put_u64(into + 8, frontier.end);
  put_u64(into + 16, frontier.seq);
  put_u64(into + 24, static_cast<std::uint64_t>(frontier.time_ms));
}

// The header is spliced in here, once, so that every delivery can send the image as it is.
void Chunk::append(const Message& message, std::uint64_t seq, std::int64_t time_ms) {
  const bool had_headers = has_property(message, Property::kHeaders);
  const protocol::FieldTable headers = headers_of(message);
  if (had_headers && headers.find(kOffsetHeader))
    return append(*without_offset(message), seq, time_ms);
  filter.add(
      FilterBits::places_of(had_headers ? headers.get(kFilterHeader).string() : std::nullopt));

  // These bytes are the size of the header table and its first entry.
  std::array<char, 4 + 1 + kOffsetHeader.size() + 1 + 8> start;
  protocol::store_u32(start.data(),
                      static_cast<std::uint32_t>(start.size() - 4 + headers.bytes().size()));
  start[4] = static_cast<char>(kOffsetHeader.size());
  start[5 + kOffsetHeader.copy(&start[5], kOffsetHeader.size())] = 'l';
  protocol::store_u64(&start[start.size() - 8], frontier.end);

  const std::string_view image = message.before_body();
  const auto flags_at = static_cast<std::size_t>(message.properties().data() - image.data());
  const std::size_t cut = flags_at + headers_at(message.properties());
  const std::size_t replaced = had_headers ? 4 : 0;
  const auto growth = static_cast<std::uint32_t>(start.size() - replaced);
  frontier = {frontier.end + 1, seq, std::max(frontier.time_ms, time_ms)};
  add_item_head(items, frontier.end - 1, frontier.time_ms, message.image_size() + growth);
  items.append(image.substr(0, cut))
      .append(start.data(), start.size())
      .append(image.substr(cut + replaced))
      .append(message.body())
      .append(message.after_body());
  char* copy = &items[items.size() - message.image_size() - growth];
  char* frame_size = copy + message.header_frame_at() + 3;
  protocol::store_u32(frame_size, protocol::load_u32(frame_size) + growth);
  protocol::store_u16(copy + flags_at, protocol::load_u16(copy + flags_at) | kHasHeaders);
  ++count;
}

void Chunk::keep(const Item& item, const Message& message) {
  filter.add(FilterBits::places_of(filter_value_of(message)));
  add_item_head(items, item.offset, item.time_ms, item.image.size());
  items.append(item.image);
  ++count;
}

Chunk::Item Chunk::next(std::size_t* at) const {
  const char* head = &items[*at];
  const Item item{get_u64(head),
                  static_cast<std::int64_t>(get_u64(head + 8)),
                  {head + kItemHeadBytes, get_u32(head + 16)}};
  *at += kItemHeadBytes + item.image.size();
  return item;
}

}  // namespace leveret::queue::stream
