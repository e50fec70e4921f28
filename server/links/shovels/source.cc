#include "server/links/shovels/source.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <ctime>
#include <fmt/format.h>
#include <openssl/sha.h>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "server/links/shovels/properties.h"

namespace leveret::server {
namespace {

using config::ShovelSettings;

constexpr std::string_view kOffsetArgument = "x-stream-offset";
// The source's clock may be behind ours by this much without a message being skipped.
constexpr std::int64_t kClockSkewSeconds = 5;
constexpr std::size_t kDigestsMax = 16'384;

std::string configured_stream_start(const ShovelSettings& settings) {
  const auto start = protocol::FieldTable(settings.consumer_arguments).find(kOffsetArgument);
  return start ? start->to_text() : "next";
}

std::string source_identity(const ShovelSettings& settings) {
  std::string identity;
  for (const Url& uri : settings.source.uris)
    identity += fmt::format("{}/{} ", uri.authority(), config::vhost_of(uri));
  return identity + settings.source.queue.value_or("") + " " + configured_stream_start(settings);
}

std::string sha256_of(std::string_view bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
  return {digest.begin(), digest.end()};
}

std::string message_digest(const ShovelMessage& message) {
  return sha256_of(sha256_of(message.exchange) + sha256_of(message.routing_key) +
                   sha256_of(without_delivery_count(message.properties)) + sha256_of(message.body));
}

std::string bind_temporary_queue(AmqpClient& client, const ShovelSettings::End& end) {
  protocol::QueueDeclare declare;
  declare.exclusive = true;
  const AmqpClient::Event answer = client.call(declare);
  const auto declared = answer.as<protocol::QueueDeclareOk>();
  if (!declared) throw std::runtime_error("expected queue.declare-ok");
  client.call(protocol::QueueBind{
      0, declared->queue, end.exchange.value_or(""), end.key.value_or(""), false, {}});
  return std::string(declared->queue);
}

bool mentions(const AmqpRefusal& refusal, std::string_view words) {
  return std::string_view(refusal.what()).find(words) != std::string_view::npos;
}

}  // namespace

ShovelSource::ShovelSource(const ShovelSettings& settings, std::string name, SavedPosition& saved,
                           ShovelProgress& progress)
    : settings_(settings),
      name_(std::move(name)),
      saved_(saved),
      progress_(progress),
      configured_start_(configured_stream_start(settings)),
      position_(saved.get()) {
  if (position_.source != source_identity(settings)) position_ = {};
  if (position_.kind == Kind::kOffset && position_.delete_after == settings.delete_after)
    progress_.remaining = position_.remaining;
}

void ShovelSource::prepare(AmqpClient& client, const std::function<bool()>& is_plain_queue) {
  if (!settings_.source.queue) {
    queue_ = bind_temporary_queue(client, settings_.source);
    return;
  }
  queue_ = *settings_.source.queue;
  const ProvidedQueue queue = find_queue(client);
  // With "resume" the stream itself remembers the position.
  tracks_offsets_ = configured_start_ != "resume" && !is_plain_queue();
  if (!tracks_offsets_ || queue.is_new) position_ = {};
  if (tracks_offsets_ && position_.kind == Kind::kUnknown) note_start(queue);
  save();
}

ProvidedQueue ShovelSource::find_queue(AmqpClient& client) {
  try {
    return provide_queue(client, settings_.source, queue_);
  } catch (const AmqpRefusal& refusal) {
    // If a stream of this name appears later, all of its messages are new to the shovel.
    if (refusal.code == protocol::ReplyCode::kNotFound && mentions(refusal, "no queue") &&
        (position_.kind == Kind::kOffset || configured_start_ == "next")) {
      position_.kind = Kind::kOffset;
      position_.offset = 0;
    }
    throw;
  }
}

// "next" and "last" move with the end of the stream. If the shovel cannot consume now, or loses
// its connection before the first delivery, it must still start at today's end. The message count
// is a lower bound of the end offset.
void ShovelSource::note_start(const ProvidedQueue& queue) {
  if (configured_start_ == "next") {
    position_.kind = Kind::kSince;
    position_.since_s = std::time(nullptr) - kClockSkewSeconds;
    position_.offset = queue.ready;
  } else if (configured_start_ == "last") {
    position_.kind = Kind::kOffset;
    position_.offset = std::max<std::int64_t>(queue.ready, 1) - 1;
  }
  start_noted_at_ = std::chrono::steady_clock::now();
}

void ShovelSource::subscribe(AmqpClient& client) {
  const bool just_noted = start_noted_at_ && std::chrono::steady_clock::now() - *start_noted_at_ <
                                                 std::chrono::seconds(1);
  start_noted_at_.reset();
  const bool has_position = position_.kind == Kind::kSince || position_.kind == Kind::kOffset;
  if (!tracks_offsets_ || !has_position || just_noted) return consume(client, false);
  try {
    consume(client, true);
  } catch (const AmqpRefusal& refusal) {
    if (refusal.code != protocol::ReplyCode::kPreconditionFailed ||
        !mentions(refusal, kOffsetArgument))
      throw;
    position_.kind = Kind::kNoStream;
    tracks_offsets_ = false;
    client.open_channel();
    consume(client, false);
  }
}

void ShovelSource::consume(AmqpClient& client, bool at_position) {
  // A lost acknowledgement or another consumer changes the length of a queue, but not of a stream.
  if (settings_.delete_after == ShovelSettings::kQueueLength &&
      (!at_position || progress_.remaining < 0)) {
    progress_.remaining = settings_.source.queue ? find_queue(client).ready : 0;
  }
  const std::int64_t remaining = progress_.remaining;
  if (remaining == 0) return;
  std::uint16_t prefetch = settings_.prefetch;
  if (remaining > 0 && remaining < prefetch) prefetch = static_cast<std::uint16_t>(remaining);
  client.call(protocol::BasicQos{0, prefetch, false});

  const protocol::FieldTable configured(settings_.consumer_arguments);
  protocol::FieldTableBuilder arguments;
  for (const auto& [name, value] : configured) {
    if (!at_position || name != kOffsetArgument) arguments.value(name, value);
  }
  if (at_position && position_.kind == Kind::kOffset) {
    arguments.int64(kOffsetArgument, position_.offset);
  } else if (at_position) {
    arguments.timestamp(kOffsetArgument, static_cast<std::uint64_t>(position_.since_s));
  }
  // The shovel holds messages for as long as the destination is down. Only Leveret reads 0 as
  // "no timeout".
  if (client.peer_is_leveret() && !configured.find("x-consumer-timeout"))
    arguments.int64("x-consumer-timeout", 0);
  const std::string tag =
      configured_start_ == "resume" ? ("shovel-" + name_).substr(0, UINT8_MAX) : "";
  protocol::BasicConsume consume;
  consume.queue = queue_;
  consume.consumer_tag = tag;
  consume.arguments = protocol::FieldTable(arguments.bytes());
  const AmqpClient::Event answer = client.call(consume);
  const auto accepted = answer.as<protocol::BasicConsumeOk>();
  if (!accepted) throw std::runtime_error("expected basic.consume-ok");
  consumer_tag_ = accepted->consumer_tag;
  subscribed_ = true;
  if (at_position) requested_ = position_;
  last_offset_ = -1;
}

void ShovelSource::cancel(AmqpClient& client) {
  if (!consumer_tag_.empty()) client.send(protocol::BasicCancel{consumer_tag_, false});
  consumer_tag_.clear();
}

std::optional<ShovelMessage> ShovelSource::take(AmqpClient& client, AmqpClient::Event event) {
  if (event.as<protocol::BasicCancelOk>()) {
    cancelled_ = true;
    return std::nullopt;
  }
  const auto delivery = event.as<protocol::BasicDeliver>();
  if (!delivery) throw std::runtime_error("the broker has cancelled the consumer");
  ShovelMessage message{std::string(delivery->exchange), std::string(delivery->routing_key),
                        std::move(event.properties), std::move(event.body), delivery->delivery_tag};
  bool forwards = !tracks_offsets_ || track_offset(message);
  // Returned messages come first, so no redelivery is to be expected after a new message.
  if (!delivery->redelivered) forwarded_early_.clear();
  if (!forwarded_early_.empty() && forwarded_early_.extract(message_digest(message))) {
    forwards = false;
    count_done();
  }
  if (forwards) return message;
  client.send(protocol::BasicAck{message.delivery_tag, false});
  return std::nullopt;
}

bool ShovelSource::track_offset(ShovelMessage& message) {
  const auto header = find_header(message.properties, kOffsetArgument);
  const std::int64_t offset = header ? header->integer().value_or(-1) : -1;
  if (offset < 0 || offset == INT64_MAX) {
    position_.kind = Kind::kNoStream;
    tracks_offsets_ = false;
    return true;
  }
  if (requested_ && offset < requested_->offset) {
    if (requested_->kind == Kind::kSince) return false;
    position_.offset = 0;
    throw std::runtime_error("the stream was replaced; the shovel reads it from its start");
  }
  if (last_offset_ < 0) {
    position_.kind = Kind::kOffset;
    position_.offset = offset;
  }
  message.offset = last_offset_ = offset;
  return true;
}

void ShovelSource::confirm(AmqpClient* client, const ShovelMessage& message, bool was_oldest,
                           const ShovelMessage* oldest) {
  ++progress_.forwarded;
  // last_offset_ is still that of the message's own consumer, since a new one waits for it.
  if (was_oldest && message.offset >= 0 && position_.kind == Kind::kOffset)
    position_.offset = oldest != nullptr ? oldest->offset : last_offset_ + 1;
  if (message.delivery_tag == 0 || client == nullptr) {
    if (!settings_.source.queue || message.offset >= 0) return count_done();
    if (forwarded_early_.size() < kDigestsMax) forwarded_early_.insert(message_digest(message));
    return;
  }
  if (was_oldest) {
    ack_up_to_ = message.delivery_tag;
  } else {
    client->send(protocol::BasicAck{message.delivery_tag, false});
  }
  count_done();
}

void ShovelSource::count_done() {
  if (progress_.remaining > 0) --progress_.remaining;
}

void ShovelSource::flush(AmqpClient& client) {
  if (ack_up_to_ != 0) client.send(protocol::BasicAck{std::exchange(ack_up_to_, 0), true});
}

void ShovelSource::forget_connection() {
  subscribed_ = cancelled_ = false;
  consumer_tag_.clear();
  requested_.reset();
  start_noted_at_.reset();
  ack_up_to_ = 0;
}

bool ShovelSource::redelivers_for_free(bool is_local) const {
  return configured_start_ == "resume" || (is_local && settings_.source.queue && !tracks_offsets_);
}

void ShovelSource::save() {
  if (position_.kind == Kind::kUnknown) return saved_.save({});
  const bool counts = position_.kind == Kind::kOffset;
  position_.source = source_identity(settings_);
  position_.delete_after = settings_.delete_after;
  position_.remaining = counts ? progress_.remaining.load() : settings_.delete_after;
  saved_.save(position_);
}

}  // namespace leveret::server
