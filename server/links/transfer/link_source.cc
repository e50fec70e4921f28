#include "server/links/transfer/link_source.h"

#include <algorithm>
#include <cstddef>
#include <stdexcept>
#include <utility>

#include "protocol/base/crypto.h"
#include "server/links/transfer/properties.h"

namespace leveret::server {
namespace {

constexpr std::size_t kDigestsMax = 16'384;

std::string message_digest(const ShovelMessage& message) {
  return sha256(sha256(message.exchange) + sha256(message.routing_key) +
                sha256(without_delivery_count(message.properties)) + sha256(message.body));
}

}  // namespace

void LinkSource::consume(AmqpClient& client, const std::string& queue, const std::string& tag,
                         std::string arguments, const AmqpClient::OnRefusal& on_refusal) {
  const std::int64_t remaining = progress_.remaining;
  std::uint16_t prefetch = prefetch_limit();
  if (remaining > 0 && remaining < prefetch) prefetch = static_cast<std::uint16_t>(remaining);
  client.request(protocol::BasicQos{0, prefetch, false});
  // The link holds messages for as long as the destination is down. Only Leveret reads 0 as
  // "no timeout".
  if (client.peer_is_leveret() && !protocol::FieldTable(arguments).find("x-consumer-timeout"))
    arguments += protocol::FieldTableBuilder().int64("x-consumer-timeout", 0).take();
  protocol::BasicConsume method;
  method.queue = queue;
  method.consumer_tag = std::string_view(tag).substr(0, UINT8_MAX);
  method.arguments = protocol::FieldTable(arguments);
  consumer_ = ConsumerState::kStarting;
  consumed_queue_ = queue;
  consumer_arguments_ = arguments;
  consumer_prefetch_ = prefetch;
  const auto started = [this](const AmqpClient::Event& answer) {
    consumer_tag_ = answer.expect<protocol::BasicConsumeOk>().consumer_tag;
    consumer_ = ConsumerState::kActive;
  };
  client.request(method, started, on_refusal);
}

void LinkSource::cancel(AmqpClient& client) {
  if (!is_consuming()) return;
  consumer_ = ConsumerState::kCancelling;
  client.request(protocol::BasicCancel{consumer_tag_, false},
                 [this](const AmqpClient::Event&) { consumer_ = ConsumerState::kNone; });
}

void LinkSource::keep_prefetch_free(AmqpClient& client, std::size_t stuck) {
  stuck_before_ = std::min(stuck_before_, stuck);
  if (!is_consuming() || consumer_prefetch_ == 0 ||
      2 * (stuck - stuck_before_) < consumer_prefetch_)
    return;
  stuck_before_ = stuck;
  consumer_ = ConsumerState::kCancelling;
  // The new consumer comes first, or an auto-delete queue would be deleted.
  protocol::BasicConsume method;
  method.queue = consumed_queue_;
  method.arguments = protocol::FieldTable(consumer_arguments_);
  client.request(method, [this](const AmqpClient::Event& answer) {
    consumer_tag_ = answer.expect<protocol::BasicConsumeOk>().consumer_tag;
  });
  client.request(protocol::BasicCancel{consumer_tag_, false},
                 [this](const AmqpClient::Event&) { consumer_ = ConsumerState::kActive; });
}

bool LinkSource::take(AmqpClient& client, const protocol::BasicDeliver& delivery,
                      ShovelMessage& message) {
  message.exchange = delivery.exchange;
  message.routing_key = delivery.routing_key;
  message.delivery_tag = delivery.delivery_tag;
  message.offset = -1;
  bool forwards = accept(message, delivery.redelivered);
  // Returned messages come first, so no redelivery is to be expected after a new message.
  if (!delivery.redelivered) forwarded_early_.clear();
  if (!forwarded_early_.empty() && forwarded_early_.extract(message_digest(message))) {
    forwards = false;
    note_skipped(message);
    count_done();
  }
  if (!forwards) client.send(protocol::BasicAck{message.delivery_tag, false});
  return forwards;
}

void LinkSource::confirm(AmqpClient* client, const ShovelMessage& message, bool was_oldest,
                         const ShovelMessage* oldest) {
  ++progress_.forwarded;
  if (was_oldest) note_oldest_confirmed(message, oldest);
  if (message.delivery_tag == 0 || client == nullptr) {
    if (!comes_again(message)) return count_done();
    if (forwarded_early_.size() < kDigestsMax) forwarded_early_.insert(message_digest(message));
    return;
  }
  if (was_oldest) {
    ack_up_to_ = message.delivery_tag;
    if (remembers_unacked()) unacked_digests_.push_back(message_digest(message));
  } else {
    client->send(protocol::BasicAck{message.delivery_tag, false});
  }
  count_done();
}

void LinkSource::count_done() {
  if (progress_.remaining > 0) --progress_.remaining;
}

void LinkSource::flush(AmqpClient& client) {
  unacked_digests_.clear();
  if (ack_up_to_ != 0) client.send(protocol::BasicAck{std::exchange(ack_up_to_, 0), true});
}

void LinkSource::forget_connection() {
  for (std::string& digest : std::exchange(unacked_digests_, {}))
    forwarded_early_.insert(std::move(digest));
  consumer_ = ConsumerState::kNone;
  ack_up_to_ = 0;
  stuck_before_ = 0;
}

}  // namespace leveret::server
