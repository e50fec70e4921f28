#include "server/frontends/amqp/message_frames.h"

#include <cstring>

#include "protocol/big_endian.h"
#include "protocol/frame.h"
#include "protocol/limits.h"
#include "protocol/methods.h"
#include "protocol/properties.h"
#include "queue/message/expiration.h"

namespace leveret::server {
namespace {

using protocol::kFrameHeaderBytes;
using protocol::store_u16;
using protocol::store_u32;
using protocol::store_u64;

constexpr std::size_t kDeliverIdBytes = 4;
constexpr std::size_t kTagAndFlagBytes = 8 + 1;

// Of the method frame without exchange, routing key and frame end, which follow.
std::size_t start_bytes(const DeliverStart& start) {
  return kFrameHeaderBytes + kDeliverIdBytes + 1 + start.consumer_tag.size() + kTagAndFlagBytes;
}

// `names_and_end`: bytes that follow in the frame, its end included.
char* put_start(char* at, ChannelId channel, const DeliverStart& start, std::size_t names_and_end) {
  const std::size_t payload = start_bytes(start) - kFrameHeaderBytes + names_and_end - 1;
  *at++ = static_cast<char>(protocol::FrameType::kMethod);
  at = store_u16(at, channel.value);
  at = store_u32(at, static_cast<std::uint32_t>(payload));
  at = store_u16(at, protocol::BasicDeliver::class_id);
  at = store_u16(at, protocol::BasicDeliver::method_id);
  *at++ = static_cast<char>(start.consumer_tag.size());
  std::memcpy(at, start.consumer_tag.data(), start.consumer_tag.size());
  at = store_u64(at + start.consumer_tag.size(), start.delivery_tag);
  *at++ = start.redelivered ? 1 : 0;
  return at;
}

bool body_fits(const queue::Message& message, std::uint32_t frame_max) {
  return message.body_size() <= frame_max - protocol::kFrameOverhead;
}

// Body frames for a body that is larger than a frame, or that is borrowed.
void write_body_frames(OutputQueue& output, std::uint32_t frame_max, ChannelId channel,
                       const queue::MessageRef& message) {
  std::string_view body = message->body();
  const std::size_t piece_max = frame_max - protocol::kFrameOverhead;
  while (!body.empty()) {
    const std::string_view piece = body.substr(0, piece_max);
    body.remove_prefix(piece.size());
    Buffer& out = output.buffer();
    char* at = out.prepare(kFrameHeaderBytes);
    *at = static_cast<char>(protocol::FrameType::kBody);
    store_u32(store_u16(at + 1, channel.value), static_cast<std::uint32_t>(piece.size()));
    out.commit(kFrameHeaderBytes);
    if (piece.size() >= OutputQueue::kBorrowFrom) {
      output.borrow(message, piece);
    } else {
      out.append(piece);
    }
    out.append(&protocol::kFrameEnd, 1);
  }
}

}  // namespace

void write_message_frames(OutputQueue& output, std::uint32_t frame_max, ChannelId channel,
                          const queue::MessageRef& message, const DeliverStart& start) {
  const char* image = message->before_body().data();
  const std::uint32_t header_at = message->header_frame_at();
  const std::uint32_t body_at = message->body_frame_at();
  const bool whole = message->body_size() < OutputQueue::kBorrowFrom && !message->borrows_body() &&
                     body_fits(*message, frame_max);
  const std::size_t copied = whole ? message->trailer_at() : body_at;

  Buffer& out = output.buffer();
  char* at = out.prepare(start_bytes(start) + copied);
  at = put_start(at, channel, start, header_at);
  std::memcpy(at, image, copied);
  store_u16(at + header_at + 1, channel.value);
  if (body_at < copied) store_u16(at + body_at + 1, channel.value);
  out.commit(start_bytes(start) + copied);
  if (!whole) write_body_frames(output, frame_max, channel, message);
}

void write_relayed_frames(OutputQueue& output, ChannelId channel,
                          const protocol::WholePublish& publish, const DeliverStart& start) {
  const std::string_view names = publish.names();
  const std::size_t bytes = start_bytes(start) + names.size() + 1 + publish.content.size();
  Buffer& out = output.buffer();
  char* at = out.prepare(bytes);
  at = put_start(at, channel, start, names.size() + 1);
  std::memcpy(at, names.data(), names.size());
  at += names.size();
  *at++ = protocol::kFrameEnd;
  std::memcpy(at, publish.content.data(), publish.content.size());
  store_u16(at + 1, channel.value);
  if (!publish.body.empty()) store_u16(at + publish.header_size + 1, channel.value);
  out.commit(bytes);
}

queue::MessageRef read_relayed_frames(std::string_view* frames) {
  const auto next_payload = [frames] {
    const std::string_view payload =
        frames->substr(kFrameHeaderBytes, protocol::load_u32(frames->data() + 3));
    frames->remove_prefix(payload.size() + protocol::kFrameOverhead);
    return payload;
  };
  std::string_view method = next_payload().substr(kDeliverIdBytes);
  const auto next_string = [&method] {
    const std::string_view text = method.substr(1, static_cast<std::uint8_t>(method.front()));
    method.remove_prefix(1 + text.size());
    return text;
  };
  next_string();
  method.remove_prefix(kTagAndFlagBytes);
  queue::Message::Parts parts;
  parts.exchange = next_string();
  parts.routing_key = next_string();
  const std::string_view header = next_payload();
  parts.properties = header.substr(protocol::kContentHeaderFixedBytes);
  // The properties have passed IncomingPublish::check().
  protocol::BasicProperties properties;
  protocol::parse_properties(parts.properties, &properties);
  parts.persistent = properties.delivery_mode == 2;
  parts.priority = properties.priority.value_or(0);
  if (properties.expiration) queue::parse_expiration(*properties.expiration, &parts.expiration_ms);
  const bool has_body = protocol::load_u64(header.data() + 4) > 0;
  return queue::Message::create(parts, has_body ? next_payload() : std::string_view());
}

void write_content_frames(OutputQueue& output, std::uint32_t frame_max, ChannelId channel,
                          const queue::MessageRef& message) {
  const char* image = message->before_body().data();
  const std::uint32_t header_at = message->header_frame_at();
  const std::size_t header_size = message->body_frame_at() - header_at;
  Buffer& out = output.buffer();
  char* at = out.prepare(header_size);
  std::memcpy(at, image + header_at, header_size);
  store_u16(at + 1, channel.value);
  out.commit(header_size);
  write_body_frames(output, frame_max, channel, message);
}

}  // namespace leveret::server
