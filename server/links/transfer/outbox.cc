#include "server/links/transfer/outbox.h"

#include <algorithm>
#include <fmt/format.h>
#include <iterator>
#include <stdexcept>

#include "exchange/types/delayed.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"
#include "queue/message/message_headers.h"
#include "server/links/transfer/properties.h"

namespace leveret::server {
namespace {

std::size_t held_bytes(const ShovelMessage& message) {
  return message.properties.size() + message.body.size();
}

bool is_same_message(const ShovelMessage& one, const ShovelMessage& other) {
  return one.exchange == other.exchange && one.routing_key == other.routing_key &&
         one.body == other.body &&
         without_delivery_count(one.properties) == without_delivery_count(other.properties);
}

// Empty: the properties cannot be made to fit.
std::string shortened_properties(std::string_view properties, std::uint32_t frame_max) {
  const queue::MessageRef shorter =
      queue::fitted(queue::Message::create({"", "", properties, 0}), frame_max);
  return shorter == nullptr ? "" : std::string(shorter->properties());
}

// RabbitMQ's delayed-message exchange returns every mandatory message that it delays. AMQP does not
// tell the type of an exchange, but the predeclared ones have other types.
bool may_be_delayed(std::string_view exchange_name, std::string_view properties) {
  if (exchange_name.empty() || exchange_name.starts_with("amq.")) return false;
  const auto delay = find_header(properties, exchange::kDelayHeader);
  return delay && exchange::delay_of(*delay) > 0;
}

// Both brokers say "message size 9 is larger than configured max size 8".
std::optional<std::size_t> size_limit_in(std::string_view failure) {
  constexpr std::string_view kWords = " max size ";
  const std::size_t at = failure.rfind(kWords);
  if (at == std::string_view::npos) return std::nullopt;
  return whole_number<std::size_t>(failure.substr(at + kWords.size()));
}

}  // namespace

ShovelOutbox::ShovelOutbox(const config::ShovelSettings& settings, OnConfirm on_confirm,
                           bool keeps_routing)
    : settings_(settings), keeps_routing_(keeps_routing), on_confirm_(std::move(on_confirm)) {}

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
  for (auto& [number, message] : held_) message.delivery_tag = 0;
}

void ShovelOutbox::clear() {
  held_.clear();
  forget_size_limits();
  bytes_ = 0;
  in_flight_.clear();
  refusal_.clear();
  start_over();
}

void ShovelOutbox::forget_destination() {
  in_flight_.clear();
  published_ = 0;
  forget_size_limits();
  refusal_.clear();
  queue_is_gone_ = false;
  start_over();
}

bool ShovelOutbox::learn_from(std::string_view failure) {
  const std::optional<std::size_t> limit = size_limit_in(failure);
  const bool was_exceeded = limit && *limit < largest_sent_;
  forget_destination();
  if (!was_exceeded) return false;
  body_max_ = limit;
  test_body_max_at_ = std::chrono::steady_clock::now() + body_max_lifetime_;
  body_max_lifetime_ = std::min(2 * body_max_lifetime_, std::chrono::seconds(300));
  return true;
}

void ShovelOutbox::forget_size_limits() {
  oversized_.clear();
  oversized_bytes_ = largest_sent_ = 0;
  body_max_.reset();
}

std::size_t ShovelOutbox::oversized_unacked() const {
  const auto has_tag = [this](std::uint64_t number) { return held_.at(number).delivery_tag != 0; };
  const auto first = std::find_if(oversized_.begin(), oversized_.end(), has_tag);
  return oversized_.size() - static_cast<std::size_t>(std::distance(oversized_.begin(), first));
}

void ShovelOutbox::set_aside(const Held::value_type& held) {
  // A redelivery replaces the copy from a lost connection. Such copies are the oldest.
  for (auto at = oversized_.begin(); at != oversized_.end() && held.second.delivery_tag != 0;
       ++at) {
    const ShovelMessage& copy = held_.at(*at);
    if (copy.delivery_tag != 0) break;
    if (!is_same_message(copy, held.second)) continue;
    bytes_ -= held_bytes(copy);
    oversized_bytes_ -= held_bytes(copy);
    held_.erase(*at);
    oversized_.erase(at);
    break;
  }
  oversized_.insert(held.first);
  oversized_bytes_ += held_bytes(held.second);
}

void ShovelOutbox::start_over() {
  retry_at_.reset();
  paused_ = false;
  refused_routes_.clear();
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
  if (body_max_ && std::chrono::steady_clock::now() >= test_body_max_at_) {
    if (!in_flight_.empty()) return false;
    forget_size_limits();
    start_over();
  }
  // Messages behind a refused one get their turn before it is tried again.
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
    const bool is_too_large = body_max_ && message.body.size() > *body_max_;
    // A body that is too large closes the channel. The confirms of earlier messages would be lost
    // with it, and those messages would arrive twice.
    if (message.body.size() > largest_sent_ && !is_too_large && !in_flight_.empty()) return;
    next_number_ = at->first + 1;
    if (oversized_.contains(at->first)) continue;
    if (is_too_large) {
      set_aside(*at);
      continue;
    }
    protocol::BasicPublish method = method_for(message);
    if (!refused_routes_.empty() &&
        refused_routes_.contains(Route(method.exchange, method.routing_key)))
      continue;
    std::string changed;
    if (changes_properties(settings_))
      changed = forwarded_properties(settings_, stamp, message.properties);
    std::string_view properties = changed.empty() ? message.properties : changed;
    const std::size_t size_max =
        destination.frame_max() - protocol::kContentHeaderFixedBytes - protocol::kFrameOverhead;
    if (!destination.peer_takes_trailers() || properties.size() > size_max) {
      if (auto converted = without_trailer(properties))
        properties = changed = std::move(*converted);
    }
    if (properties.size() > size_max) [[unlikely]] {
      changed = shortened_properties(properties, destination.frame_max());
      if (changed.empty()) {
        set_aside(*at);
        continue;
      }
      properties = changed;
    }
    if (!destination.peer_is_leveret() && may_be_delayed(method.exchange, properties))
      method.mandatory = false;
    destination.publish(method, properties, message.body);
    largest_sent_ = std::max(largest_sent_, message.body.size());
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
      take_nack(held->second);
    } else if (at->returned) {
      if (queue_is_gone_) continue;
      const protocol::BasicPublish method = method_for(held->second);
      refused_routes_.emplace(method.exchange, method.routing_key);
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

void ShovelOutbox::take_nack(const ShovelMessage& message) {
  constexpr const char* kReason =
      "the destination refuses messages (basic.nack); check whether it is full, or its content "
      "rules exceed the work limit";
  const config::ShovelSettings::End& to = settings_.destination;
  // A full queue of this broker refuses a link only if there is no other route; see WaitsForRoom.
  if (to.queue || to.uris.front().host.empty()) {
    paused_ = true;
    return schedule_retry(kReason);
  }
  const protocol::BasicPublish method = method_for(message);
  refused_routes_.emplace(method.exchange, method.routing_key);
  schedule_retry(kReason, method.exchange.empty() ? kRetryDelayMax : kDuplicatingRetryDelayMax);
}

void ShovelOutbox::schedule_retry(std::string reason, std::chrono::milliseconds delay_max) {
  if (retry_at_) return;
  refusal_ = std::move(reason);
  retry_at_ = std::chrono::steady_clock::now() + retry_delay_;
  retry_delay_ = std::min(2 * retry_delay_, delay_max);
  round_ends_at_ = last_number_;
}

std::string ShovelOutbox::obstacle() const {
  constexpr std::chrono::seconds kSilenceMax(30);
  if (awaits_outcomes() && std::chrono::steady_clock::now() - waiting_since_ > kSilenceMax)
    return fmt::format("the destination has confirmed nothing for {} s", kSilenceMax.count());
  if (refusal_.empty() && !oversized_.empty()) {
    if (body_max_) {
      return fmt::format(
          "a message is larger than max_message_size at the destination ({} bytes), so it stays "
          "unacknowledged; raise that limit",
          *body_max_);
    }
    return "the properties of a message are larger than frame_max at the destination, so it stays "
           "unacknowledged; raise that limit";
  }
  return refusal_;
}

}  // namespace leveret::server
