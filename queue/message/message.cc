#include "queue/message/message.h"

#include <algorithm>
#include <cstdlib>
#include <new>
#include <optional>
#include <unordered_map>
#include <utility>

#include "protocol/amqp10/stored_form.h"
#include "protocol/base/assert.h"
#include "protocol/big_endian.h"
#include "protocol/frame.h"
#include "protocol/limits.h"
#include "queue/memory/block_cache.h"
#include "queue/memory/memory_count.h"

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
// A std::shared_ptr at the end of a block, and its alignment.
constexpr std::size_t kLenderRoom = 3 * sizeof(void*);

// The body that this thread has last restored from a source, while some message still borrows it.
std::weak_ptr<const MessageRef>& restored_body(std::uint64_t source) {
  constexpr std::size_t kSweepSlack = 256;
  thread_local std::unordered_map<std::uint64_t, std::weak_ptr<const MessageRef>> bodies;
  thread_local std::size_t sweep_at = 0;
  if (bodies.size() >= sweep_at) {
    std::erase_if(bodies, [](const auto& body) { return body.second.expired(); });
    sweep_at = 2 * bodies.size() + kSweepSlack;
  }
  return bodies[source];
}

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
  if (message->borrows_body_ || message->pool_ != MemoryPool::kBudget) [[unlikely]]
    message->let_go();
  message->~Message();
  BlockCache::release(message, bytes);
}

void Message::let_go() noexcept {
  if (pool_ != MemoryPool::kBudget) MemoryClaim::used(pool_) -= capacity_;
  if (borrows_body_) std::destroy_at(&lender());
}

void Message::charge_to(MemoryPool reserve) {
  if (reserve == MemoryPool::kBudget || pool_ != MemoryPool::kBudget) return;
  // A body that other messages borrow too has taken no new memory.
  if (borrows_body_) {
    if (lender().use_count() == 1) body_owner().charge_to(reserve);
    return;
  }
  pool_ = reserve;
  MemoryClaim::used(reserve) += capacity_;
}

Message::Lender& Message::lender() const {
  static_assert(sizeof(Lender) + alignof(Lender) <= kLenderRoom);
  const std::size_t at = (capacity_ - sizeof(Lender)) / alignof(Lender) * alignof(Lender);
  return *reinterpret_cast<Lender*>(reinterpret_cast<char*>(const_cast<Message*>(this)) + at);
}

Message::Lender Message::lend() const {
  return borrows_body_ ? lender() : std::make_shared<const MessageRef>(const_cast<Message*>(this));
}

void Message::borrow_from(Lender owner) {
  std::construct_at(&lender(), std::move(owner));
  borrows_body_ = true;
  image_size_ += body_size_;
}

MessageRef Message::begin(const Parts& parts, std::size_t room) {
  const std::size_t start = 1 + parts.exchange.size() + 1 + parts.routing_key.size() + 1;
  const std::size_t header = kFrameHeaderBytes + kHeaderFixed + parts.properties.size() + 1;
  const std::size_t body = room + (parts.body_size == 0 ? 0 : protocol::kFrameOverhead);
  Message* message = allocate(sizeof(Message) + start + header + body, parts);
  message->header_at_ = static_cast<std::uint16_t>(start);
  message->body_at_ = static_cast<std::uint32_t>(start + header);
  message->body_size_ = static_cast<std::uint32_t>(parts.body_size);

  char* at = put_short_string(message->bytes(), parts.exchange);
  at = put_short_string(at, parts.routing_key);
  *at++ = kFrameEnd;
  at = put_frame_header(at, protocol::FrameType::kHeader, kHeaderFixed + parts.properties.size());
  if (parts.verified_sender) store_u16(message->bytes() + start + kChannelAt, kVerifiedSender);
  message->bytes()[start + kChannelAt] = static_cast<char>(parts.own_deaths);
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
  message->header_at_ = static_cast<std::uint16_t>(start);
  message->body_at_ = static_cast<std::uint32_t>(start + frames.header_size);
  message->body_size_ = static_cast<std::uint32_t>(parts.body_size);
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
  message->put_trailer(message->bytes() + message->image_size_, trailer);
  return message;
}

void Message::put_trailer(char* at, std::string_view trailer) {
  image_size_ += static_cast<std::uint32_t>(trailer.copy(at, trailer.size()));
  char* flags = bytes() + header_at_ + kChannelAt;
  store_u16(flags, protocol::load_u16(flags) | kHasTrailer);
}

MessageRef Message::copy_with(const Message& from, const Parts& parts, std::string_view trailer) {
  if (from.body_size() < kSharedBodyBytes) return create(parts, from.body(), trailer);
  Parts complete = parts;
  complete.body_size = from.body_size();
  MessageRef message = begin(complete, trailer.size() + kLenderRoom);
  message->bytes()[message->image_size_++] = kFrameEnd;
  if (!trailer.empty()) message->put_trailer(message->bytes() + message->image_size_, trailer);
  message->borrow_from(from.lend());
  return message;
}

// Where the parts of a stored image begin.
struct Message::Layout {
  // Returns nothing for an invalid image. Without `has_body`, the bytes of the body are left out.
  static std::optional<Layout> of(std::string_view image, bool has_body);

  std::size_t exchange_size = 0;
  std::size_t key_size = 0;
  std::size_t header_at = 0;
  std::uint64_t body_at = 0;
  std::uint64_t body_size = 0;
};

std::optional<Message::Layout> Message::Layout::of(std::string_view image, bool has_body) {
  const auto byte = [image](std::size_t at) { return static_cast<unsigned char>(image[at]); };
  const auto number = [&](std::size_t at, int bytes) {
    std::uint64_t value = 0;
    for (int i = 0; i < bytes; ++i) value = value << 8 | byte(at + static_cast<std::size_t>(i));
    return value;
  };
  if (image.size() < 2) return std::nullopt;
  const std::size_t exchange = byte(0);
  if (image.size() < 1 + exchange + 1) return std::nullopt;
  const std::size_t key = byte(1 + exchange);
  const std::size_t header_at = 1 + exchange + 1 + key + 1;
  if (image.size() < header_at + kFrameHeaderBytes + kHeaderFixed + 1) return std::nullopt;
  const std::uint64_t header_size = number(header_at + 3, 4);
  const std::uint64_t body_at = header_at + kFrameHeaderBytes + header_size + 1;
  if (header_size < kHeaderFixed || image.size() < body_at) return std::nullopt;
  const std::uint64_t body = number(header_at + kFrameHeaderBytes + 4, 8);
  if (body > protocol::kBodySizeMax) return std::nullopt;
  const std::uint64_t trailer_at =
      body_at + (body == 0 ? 0 : protocol::kFrameOverhead) + (has_body ? body : 0);
  if ((number(header_at + kChannelAt, 2) & kHasTrailer) == 0) {
    if (image.size() != trailer_at) return std::nullopt;
  } else if (image.size() < trailer_at ||
             !protocol::amqp10::Trailer::parse(image.substr(trailer_at), body)) {
    return std::nullopt;
  }
  return Layout{exchange, key, header_at, body_at, body};
}

MessageRef Message::assemble(const Layout& layout, const Parts& parts, std::string_view first,
                             std::string_view second, Lender owner) {
  const std::size_t size = first.size() + second.size();
  Message* message = allocate(sizeof(Message) + size + (owner ? kLenderRoom : 0), parts);
  message->exchange_size_ = static_cast<std::uint8_t>(layout.exchange_size);
  message->key_size_ = static_cast<std::uint8_t>(layout.key_size);
  message->header_at_ = static_cast<std::uint16_t>(layout.header_at);
  message->body_at_ = static_cast<std::uint32_t>(layout.body_at);
  message->body_size_ = static_cast<std::uint32_t>(layout.body_size);
  message->image_size_ = static_cast<std::uint32_t>(size);
  second.copy(message->bytes() + first.copy(message->bytes(), first.size()), second.size());
  if (owner) message->borrow_from(std::move(owner));
  return MessageRef(message);
}

MessageRef Message::restore(std::string_view image, bool persistent, std::uint8_t priority,
                            std::int64_t expiration_ms, std::uint64_t source) {
  const std::optional<Layout> layout = Layout::of(image, /*has_body=*/true);
  if (!layout) return nullptr;
  const Parts parts{{}, {}, {}, 0, persistent, priority, expiration_ms};
  if (source == 0 || layout->body_size < kSharedBodyBytes)
    return assemble(*layout, parts, image, {}, nullptr);
  const std::size_t body_begin = layout->body_at + kFrameHeaderBytes;
  std::weak_ptr<const MessageRef>& known = restored_body(source);
  Lender owner = known.lock();
  if (!owner || (*owner)->body() != image.substr(body_begin, layout->body_size))
    known = owner = assemble(*layout, parts, image, {}, nullptr)->lend();
  return assemble(*layout, parts, image.substr(0, body_begin),
                  image.substr(body_begin + layout->body_size), std::move(owner));
}

MessageRef Message::restore_around(const Message& lender, std::string_view rest, bool persistent,
                                   std::uint8_t priority, std::int64_t expiration_ms) {
  const std::optional<Layout> layout = Layout::of(rest, /*has_body=*/false);
  if (!layout || layout->body_size != lender.body_size()) return nullptr;
  return assemble(*layout, {{}, {}, {}, 0, persistent, priority, expiration_ms}, rest, {},
                  lender.lend());
}

std::string Message::image() const {
  std::string image;
  image.reserve(image_size_);
  image.append(before_body()).append(body()).append(after_body());
  return image;
}

std::uint8_t Message::own_deaths() const {
  return static_cast<std::uint8_t>(bytes()[header_at_ + kChannelAt]);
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
  const Message& owner = borrows_body_ ? **lender() : *this;
  return {owner.bytes() + owner.body_at_ + kFrameHeaderBytes, body_size_};
}

}  // namespace leveret::queue
