#include "queue/message.h"

#include <algorithm>
#include <cstdlib>
#include <new>

#include "protocol/amqp10/stored_form.h"
#include "protocol/base/assert.h"
#include "protocol/big_endian.h"
#include "protocol/frame.h"
#include "protocol/limits.h"
#include "queue/block_cache.h"
#include "queue/memory_count.h"

namespace leveret::queue {
namespace {

using protocol::kFrameEnd;
using protocol::kFrameHeaderBytes;
using protocol::store_u16;
using protocol::store_u32;
using protocol::store_u64;

// class, weight, body size: what a header frame's payload has before the properties.
constexpr std::size_t kHeaderFixed = 12;
// A larger body gets room for this much at first and more as it arrives.
constexpr std::size_t kBodyRoomFirst = 1024 * 1024;
// Offset of the channel in a frame, and the flags that it holds in the header frame.
constexpr std::size_t kChannelAt = 1;
constexpr std::uint16_t kVerifiedSender = 1;
constexpr std::uint16_t kHasTrailer = 2;

char* put_short_string(char* at, std::string_view text) {
  *at++ = static_cast<char>(text.size());
  return at + text.copy(at, text.size());
}

char* put_frame_header(char* at, protocol::FrameType type, std::uint64_t size) {
  *at++ = static_cast<char>(type);
  return store_u32(store_u16(at, 0), static_cast<std::uint32_t>(size));
}

}  // namespace

std::int64_t Message::bytes_alive() {
  return MemoryCount::total();
}

Message* Message::allocate(std::size_t capacity) {
  capacity = BlockCache::rounded(capacity);
  auto* message = new (BlockCache::allocate(capacity)) Message();
  message->capacity_ = static_cast<std::uint32_t>(capacity);
  MemoryCount::add(static_cast<std::int64_t>(capacity));
  return message;
}

Message* Message::allocate(std::size_t capacity, const Parts& parts) {
  Message* message = allocate(capacity);
  message->persistent_ = parts.persistent;
  message->priority_ = parts.priority;
  message->expiration_ms_ = parts.expiration_ms;
  message->exchange_size_ = static_cast<std::uint8_t>(parts.exchange.size());
  message->key_size_ = static_cast<std::uint8_t>(parts.routing_key.size());
  return message;
}

void Message::destroy(Message* message) noexcept {
  const std::size_t bytes = message->capacity_;
  MemoryCount::add(-static_cast<std::int64_t>(bytes));
  message->~Message();
  BlockCache::release(message, bytes);
}

MessageRef Message::begin(const Parts& parts, std::size_t room) {
  const std::size_t start = 1 + parts.exchange.size() + 1 + parts.routing_key.size() + 1;
  const std::size_t header = kFrameHeaderBytes + kHeaderFixed + parts.properties.size() + 1;
  const std::size_t body = room + (parts.body_size == 0 ? 0 : protocol::kFrameOverhead);
  Message* message = allocate(sizeof(Message) + start + header + body, parts);
  message->header_at_ = static_cast<std::uint32_t>(start);
  message->body_at_ = static_cast<std::uint32_t>(start + header);
  message->body_size_ = parts.body_size;

  char* at = put_short_string(message->bytes(), parts.exchange);
  at = put_short_string(at, parts.routing_key);
  *at++ = kFrameEnd;
  at = put_frame_header(at, protocol::FrameType::kHeader, kHeaderFixed + parts.properties.size());
  if (parts.verified_sender) store_u16(message->bytes() + start + kChannelAt, kVerifiedSender);
  at = store_u16(at, 60);  // class basic
  at = store_u16(at, 0);   // weight
  at = store_u64(at, parts.body_size);
  at += parts.properties.copy(at, parts.properties.size());
  *at++ = kFrameEnd;
  if (parts.body_size > 0) {
    at = put_frame_header(at, protocol::FrameType::kBody, parts.body_size);
  }
  message->image_size_ = static_cast<std::uint32_t>(at - message->bytes());
  return MessageRef(message);
}

MessageRef Message::create(const Parts& parts) {
  return begin(parts, std::min<std::uint64_t>(parts.body_size, kBodyRoomFirst));
}

void Message::append_body(MessageRef& message, std::string_view bytes) {
  Message* m = message.get();
  const std::uint64_t whole = sizeof(Message) + m->body_at_ + kFrameHeaderBytes + m->body_size_ + 1;
  const std::uint64_t needed = sizeof(Message) + m->image_size_ + bytes.size() + 1;
  LEVERET_ASSERT(needed <= whole);
  if (needed > m->capacity_) {
    const std::uint64_t capacity =
        std::min(std::max(std::uint64_t{m->capacity_} * 2, needed), whole);
    message.detach();
    void* moved = std::realloc(static_cast<void*>(m), capacity);
    if (moved == nullptr) {
      message = MessageRef(m, false);
      throw std::bad_alloc();
    }
    m = static_cast<Message*>(moved);
    MemoryCount::add(static_cast<std::int64_t>(capacity - m->capacity_));
    m->capacity_ = static_cast<std::uint32_t>(capacity);
    message = MessageRef(m, false);
  }
  m->image_size_ +=
      static_cast<std::uint32_t>(bytes.copy(m->bytes() + m->image_size_, bytes.size()));
  if (m->image_size_ == m->body_at_ + kFrameHeaderBytes + m->body_size_) {
    m->bytes()[m->image_size_++] = kFrameEnd;
  }
}

MessageRef Message::from_frames(const Frames& frames, const Parts& parts) {
  const std::size_t start = frames.names.size() + 1;
  const std::size_t image = start + frames.content.size();
  Message* message = allocate(sizeof(Message) + image, parts);
  message->header_at_ = static_cast<std::uint32_t>(start);
  message->body_at_ = static_cast<std::uint32_t>(start + frames.header_size);
  message->body_size_ = parts.body_size;
  message->image_size_ = static_cast<std::uint32_t>(image);

  char* at = message->bytes();
  at += frames.names.copy(at, frames.names.size());
  *at++ = kFrameEnd;
  frames.content.copy(at, frames.content.size());
  store_u16(at + kChannelAt, 0);
  if (parts.body_size > 0) store_u16(at + frames.header_size + kChannelAt, 0);
  return MessageRef(message);
}

MessageRef Message::create(const Parts& parts, std::string_view body) {
  Parts complete = parts;
  complete.body_size = body.size();
  MessageRef message = create(complete);
  if (!body.empty()) append_body(message, body);
  return message;
}

MessageRef Message::create(const Parts& parts, std::string_view body, std::string_view trailer) {
  if (trailer.empty()) return create(parts, body);
  Parts complete = parts;
  complete.body_size = body.size();
  MessageRef message = begin(complete, body.size() + trailer.size());
  if (!body.empty()) append_body(message, body);
  trailer.copy(message->bytes() + message->image_size_, trailer.size());
  message->image_size_ += static_cast<std::uint32_t>(trailer.size());
  char* flags = message->bytes() + message->header_at_ + kChannelAt;
  store_u16(flags, protocol::load_u16(flags) | kHasTrailer);
  return message;
}

MessageRef Message::copy_with(const Message& from, const Parts& parts) {
  return create(parts, from.body(), from.trailer());
}

MessageRef Message::restore(std::string_view image, bool persistent, std::uint8_t priority,
                            std::int64_t expiration_ms) {
  const auto byte = [image](std::size_t at) { return static_cast<unsigned char>(image[at]); };
  const auto number = [&](std::size_t at, int bytes) {
    std::uint64_t value = 0;
    for (int i = 0; i < bytes; ++i) value = value << 8 | byte(at + static_cast<std::size_t>(i));
    return value;
  };
  if (image.size() < 2) return nullptr;
  const std::size_t exchange = byte(0);
  if (image.size() < 1 + exchange + 1) return nullptr;
  const std::size_t key = byte(1 + exchange);
  const std::size_t header_at = 1 + exchange + 1 + key + 1;
  if (image.size() < header_at + kFrameHeaderBytes + kHeaderFixed + 1) return nullptr;
  const std::uint64_t header_size = number(header_at + 3, 4);
  const std::uint64_t body_at = header_at + kFrameHeaderBytes + header_size + 1;
  if (header_size < kHeaderFixed || image.size() < body_at) return nullptr;
  const std::uint64_t body = number(header_at + kFrameHeaderBytes + 4, 8);
  if (body > protocol::kBodySizeMax) return nullptr;
  const std::uint64_t trailer_at = body_at + (body == 0 ? 0 : kFrameHeaderBytes + body + 1);
  if ((number(header_at + kChannelAt, 2) & kHasTrailer) == 0) {
    if (image.size() != trailer_at) return nullptr;
  } else if (image.size() < trailer_at ||
             !protocol::amqp10::Trailer::parse(image.substr(trailer_at), body)) {
    return nullptr;
  }

  Message* message = allocate(sizeof(Message) + image.size());
  message->persistent_ = persistent;
  message->priority_ = priority;
  message->expiration_ms_ = expiration_ms;
  message->exchange_size_ = static_cast<std::uint8_t>(exchange);
  message->key_size_ = static_cast<std::uint8_t>(key);
  message->header_at_ = static_cast<std::uint32_t>(header_at);
  message->body_at_ = static_cast<std::uint32_t>(body_at);
  message->body_size_ = body;
  message->image_size_ = static_cast<std::uint32_t>(image.size());
  image.copy(message->bytes(), image.size());
  return MessageRef(message);
}

bool Message::has_verified_sender() const {
  return (protocol::load_u16(bytes() + header_at_ + kChannelAt) & kVerifiedSender) != 0;
}

std::string_view Message::exchange() const {
  return {bytes() + 1, exchange_size_};
}

std::string_view Message::routing_key() const {
  return {bytes() + 1 + exchange_size_ + 1, key_size_};
}

std::string_view Message::properties() const {
  const std::size_t begin = header_at_ + kFrameHeaderBytes + kHeaderFixed;
  return {bytes() + begin, body_at_ - 1 - begin};
}

std::string_view Message::body() const {
  if (body_size_ == 0) return {};
  return {bytes() + body_at_ + kFrameHeaderBytes, body_size_};
}

}  // namespace leveret::queue
