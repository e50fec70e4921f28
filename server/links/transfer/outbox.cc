#include "server/links/transfer/outbox.h"

#include <algorithm>
#include <fmt/format.h>
#include <stdexcept>

#include "protocol/limits.h"
#include "queue/message_headers.h"
#include "server/links/transfer/maker.h"
#include "server/links/transfer/properties.h"

namespace leveret::server {
namespace {

std::size_t held_bytes(const ShovelMessage& message) {
  return message.properties.size() + message.body.size();
}

// Empty: the properties cannot be made to fit.
std::string shortened_properties(std::string_view properties, std::uint32_t frame_max) {
  const queue::MessageRef shorter =
      queue::fitted(queue::Message::create({"", "", properties, 0}), frame_max);
  return shorter == nullptr ? "" : std::string(shorter->properties());
}

}  // namespace

ShovelOutbox::ShovelOutbox(const config::ShovelSettings& settings, OnConfirm on_confirm)
    : settings_(settings),
      keeps_routing_(keeps_routing(settings)),
      on_confirm_(std::move(on_confirm)) {}

ShovelMessage& ShovelOutbox::draft() {
  if (spares_.empty()) {
    Held single;
    spares_.push_back(single.extract(single.try_emplace(0).first));
  }
  return spares_.back().mapped();
}

void ShovelOutbox::add_draft() {
  bytes_ += held_bytes(draft());
  spares_.back().key() = ++last_number_;
  held_.insert(held_.end(), std::move(spares_.back()));
  spares_.pop_back();
}

void ShovelOutbox::release_spares() {
  spares_ = std::vector<Held::node_type>();
  in_flight_.shrink_to_fit();
}

void ShovelOutbox::forget_delivery_tags() {
  // The source delivers these again, and each copy would stay here.
  for (const std::uint64_t number : std::exchange(oversized_, {}))
    bytes_ -= held_bytes(held_.extract(number).mapped());
  for (auto& [number, message] : held_) message.delivery_tag = 0;
}

void ShovelOutbox::clear() {
  held_.clear();
  oversized_.clear();
  bytes_ = 0;
  in_flight_.clear();
  refusal_.clear();
  start_over();
}

void ShovelOutbox::forget_destination() {
  in_flight_.clear();
  published_ = 0;
  oversized_.clear();
  refusal_.clear();
  queue_is_gone_ = false;
  start_over();
}

void ShovelOutbox::start_over() {
  retry_at_.reset();
  paused_ = false;
  unroutable_.clear();
  next_number_ = 0;
  window_ = 1;
}

protocol::BasicPublish ShovelOutbox::method_for(const ShovelMessage& message) const {
  const config::ShovelSettings::End& to = settings_.destination;
  // Without `mandatory` the destination would confirm and drop what it cannot route.
  if (keeps_routing_) return {0, message.exchange, message.routing_key, /*mandatory=*/true};
  if (to.queue) return {0, "", *to.queue, /*mandatory=*/true};
  return {0, to.exchange ? *to.exchange : message.exchange, to.key ? *to.key : message.routing_key,
          /*mandatory=*/!settings_.drop_unroutable};
}

bool ShovelOutbox::may_publish() {
  if (queue_is_gone_) return false;
  // Messages behind an unroutable one get their turn before it is tried again.
  const bool round_is_over = paused_ || next_number_ > round_ends_at_;
  if (retry_at_ && round_is_over && std::chrono::steady_clock::now() >= *retry_at_) {
    if (!in_flight_.empty()) return false;
    start_over();
  }
  return !paused_;
}

void ShovelOutbox::publish(AmqpClient& destination, const std::string& stamp) {
  constexpr std::size_t kOutputMax = std::size_t{1} << 20;
  if (!may_publish()) return;
  if (in_flight_.empty()) waiting_since_ = std::chrono::steady_clock::now();
  for (auto at = held_.lower_bound(next_number_); at != held_.end(); ++at) {
    if (in_flight_.size() >= window_ || destination.stream().output().size() >= kOutputMax) return;
    const ShovelMessage& message = at->second;
    next_number_ = at->first + 1;
    if (oversized_.contains(at->first)) continue;
    protocol::BasicPublish method = method_for(message);
    if (!unroutable_.empty() && unroutable_.contains(Route(method.exchange, method.routing_key)))
      continue;
    std::string changed;
    if (changes_properties(settings_))
      changed = forwarded_properties(settings_, stamp, message.properties);
    std::string_view properties = changed.empty() ? message.properties : changed;
    if (properties.size() + protocol::kContentHeaderFixedBytes + protocol::kFrameOverhead >
        destination.frame_max()) [[unlikely]] {
      changed = shortened_properties(properties, destination.frame_max());
      if (changed.empty()) {
        oversized_.insert(at->first);
        continue;
      }
      properties = changed;
    }
    // RabbitMQ's delayed-message exchange returns every mandatory message that it delays.
    if (!method.exchange.empty() && !destination.peer_is_leveret() &&
        find_header(properties, "x-delay"))
      method.mandatory = false;
    destination.publish(method, properties, message.body);
    in_flight_.push_back({++published_, at});
  }
  next_number_ = last_number_ + 1;
}

void ShovelOutbox::take_outcome(const AmqpClient::Event& event) {
  if (const auto ack = event.as<protocol::BasicAck>())
    return settle(ack->delivery_tag, ack->multiple, true);
  if (const auto nack = event.as<protocol::BasicNack>())
    return settle(nack->delivery_tag, nack->multiple, false);
  if (const auto returned = event.as<protocol::BasicReturn>())
    return take_return(*returned, event.body);
  throw std::runtime_error("expected a confirm, but the broker sent another method");
}

// A return has no sequence number, and the broker may have changed the properties. So every
// publish with that route and body counts as returned: a wrong guess could lose a message.
void ShovelOutbox::take_return(const protocol::BasicReturn& method, const std::string& body) {
  const auto mark_returned = [this](const auto& matches) {
    bool found = false;
    for (InFlight& publish : in_flight_) {
      if (!matches(publish.held->second)) continue;
      publish.returned = found = true;
    }
    return found;
  };
  const bool found = mark_returned([&](const ShovelMessage& message) {
    const protocol::BasicPublish sent = method_for(message);
    return sent.routing_key == method.routing_key && sent.exchange == method.exchange &&
           message.body == body;
  });
  // RabbitMQ may report another routing key than it was given, for example with a CC header.
  if (!found) mark_returned([&](const ShovelMessage& message) { return message.body == body; });
  if (settings_.destination.queue) queue_is_gone_ = true;
}

void ShovelOutbox::settle(std::uint64_t tag, bool multiple, bool accepted) {
  waiting_since_ = std::chrono::steady_clock::now();
  const auto first =
      std::partition_point(in_flight_.begin(), in_flight_.end(),
                           [=](const InFlight& it) { return !multiple && it.tag < tag; });
  auto at = first;
  for (; at != in_flight_.end() && at->tag <= tag; ++at) {
    const auto held = at->held;
    window_ = std::min(window_ + 1, kMessagesMax);
    if (!accepted) {
      paused_ = true;
      schedule_retry(
          "the destination refuses messages (basic.nack); check whether it is full, or "
          "its content rules exceed the work limit");
    } else if (at->returned) {
      if (queue_is_gone_) continue;
      const protocol::BasicPublish method = method_for(held->second);
      unroutable_.emplace(method.exchange, method.routing_key);
      schedule_retry(fmt::format(
          "destination exchange '{}' routes key '{}' to no queue; bind a queue, or set "
          "dest-unroutable to drop",
          method.exchange.empty() ? "amq.default" : method.exchange, method.routing_key));
    } else {
      if (!retry_at_) {
        refusal_.clear();
        retry_delay_ = kRetryDelayMin;
      }
      const bool was_oldest = held == held_.begin();
      auto confirmed = held_.extract(held);
      bytes_ -= held_bytes(confirmed.mapped());
      on_confirm_(confirmed.mapped(), was_oldest);
      if (confirmed.mapped().properties.capacity() + confirmed.mapped().body.capacity() <=
          kSpareBytesMax)
        spares_.push_back(std::move(confirmed));
    }
  }
  in_flight_.erase(first, at);
}

void ShovelOutbox::schedule_retry(std::string reason) {
  if (retry_at_) return;
  refusal_ = std::move(reason);
  retry_at_ = std::chrono::steady_clock::now() + retry_delay_;
  retry_delay_ = std::min(2 * retry_delay_, kRetryDelayMax);
  round_ends_at_ = last_number_;
}

std::string ShovelOutbox::obstacle() const {
  constexpr std::chrono::seconds kSilenceMax(30);
  if (awaits_outcomes() && std::chrono::steady_clock::now() - waiting_since_ > kSilenceMax)
    return fmt::format("the destination has confirmed nothing for {} s", kSilenceMax.count());
  if (refusal_.empty() && !oversized_.empty()) {
    return "the properties of a message are larger than frame_max at the destination, so it stays "
           "unacknowledged; raise that limit";
  }
  return refusal_;
}

}  // namespace leveret::server
