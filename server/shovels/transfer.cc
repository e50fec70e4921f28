#include "server/shovels/transfer.h"

#include <chrono>
#include <cstddef>
#include <stdexcept>
#include <utility>

#include "protocol/named_properties.h"

namespace leveret::server {
namespace {

// A queue that is there is taken as it is, whatever its type. Returns its ready messages.
std::uint32_t provide_queue(AmqpClient& client, const config::ShovelSettings::End& end) {
  protocol::QueueDeclare declare;
  declare.queue = *end.queue;
  declare.passive = true;
  try {
    return client.call(declare).as<protocol::QueueDeclareOk>().value().message_count;
  } catch (const AmqpRefusal& refusal) {
    if (refusal.code != protocol::ReplyCode::kNotFound || end.predeclared) throw;
  }
  client.open_channel();
  declare.passive = false;
  declare.durable = true;
  declare.arguments = protocol::FieldTable(end.queue_arguments);
  client.call(declare);
  return 0;
}

std::string tap_exchange(AmqpClient& client, const config::ShovelSettings::End& end) {
  protocol::QueueDeclare declare;
  declare.exclusive = true;
  std::string name(client.call(declare).as<protocol::QueueDeclareOk>().value().queue);
  client.call(protocol::QueueBind{0, name, *end.exchange, end.key.value_or(""), false, {}});
  return name;
}

}  // namespace

Transfer::Transfer(const config::ShovelSettings& settings, AmqpClient& source,
                   AmqpClient& destination, std::string stamp, ShovelProgress& progress)
    : settings_(settings),
      source_(source),
      destination_(destination),
      stamp_(std::move(stamp)),
      progress_(progress) {
  if (settings.destination.queue) provide_queue(destination, settings.destination);
  if (settings.ack == Ack::kOnConfirm) destination.call(protocol::ConfirmSelect{});
  const std::uint32_t ready = settings.source.queue ? provide_queue(source, settings.source) : 0;
  const std::string queue =
      settings.source.queue ? *settings.source.queue : tap_exchange(source, settings.source);
  // An acknowledgement that a lost connection has swallowed, or another consumer, changes the
  // count.
  if (settings.delete_after == config::ShovelSettings::kQueueLength) progress.remaining = ready;
  if (progress.remaining == 0) return;
  source.call(protocol::BasicQos{0, settings.prefetch, false});
  protocol::BasicConsume consume;
  consume.queue = queue;
  consume.no_ack = settings.ack == Ack::kNever;
  consume.arguments = protocol::FieldTable(settings.consumer_arguments);
  source.call(consume);
}

void Transfer::run(const std::atomic<bool>& stop) {
  while (!stop && progress_.remaining != 0) step(/*takes_more=*/true);
  // An orderly end makes no duplicates, unless the destination hangs.
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  while (!unconfirmed_.empty() && std::chrono::steady_clock::now() < until)
    step(/*takes_more=*/false);
  source_.close();
  destination_.close();
}

void Transfer::step(bool takes_more) {
  constexpr std::size_t kOutputMax = 1U << 20;
  bool busy = destination_.exchange(/*reads=*/true);
  while (const auto event = destination_.next()) take_outcome(*event);
  takes_more = takes_more && destination_.stream().output().size() < kOutputMax &&
               std::chrono::steady_clock::now() >= rests_until_;
  busy |= source_.exchange(takes_more && wants_more());
  while (takes_more && wants_more()) {
    const auto event = source_.next();
    if (!event) break;
    forward(*event);
  }
  progress_.pending = unconfirmed_.size();
  progress_.blocked = destination_.blocked();
  if (!busy) ClientStream::wait({&source_.stream(), &destination_.stream()});
}

void Transfer::forward(const AmqpClient::Event& event) {
  const auto delivery = event.as<protocol::BasicDeliver>();
  if (!delivery) throw std::runtime_error("the source has cancelled the consumer");
  const config::ShovelSettings::End& to = settings_.destination;
  protocol::BasicPublish publish{0, delivery->exchange, delivery->routing_key};
  if (to.exchange) publish.exchange = *to.exchange;
  if (to.key) publish.routing_key = *to.key;
  // Without `mandatory` a queue that is deleted would swallow all that follows, with confirms.
  if (to.queue) publish = {0, "", *to.queue, /*mandatory=*/true};
  destination_.publish(publish, changed_properties(event.properties), event.body);
  if (settings_.ack == Ack::kOnConfirm) {
    unconfirmed_.emplace_hint(unconfirmed_.end(), ++published_, delivery->delivery_tag);
    return;
  }
  if (settings_.ack == Ack::kOnPublish)
    source_.send(protocol::BasicAck{delivery->delivery_tag, false});
  count_forwarded(1);
}

std::string Transfer::changed_properties(std::string_view encoded) const {
  const bool stamps = settings_.add_forward_headers || settings_.add_timestamp_header;
  if (!stamps && settings_.publish_properties.empty()) return std::string(encoded);
  protocol::BasicProperties properties;
  if (protocol::parse_properties(encoded, &properties) != protocol::WireError::kNone)
    throw std::runtime_error("a message has malformed properties");
  protocol::set_named_properties(protocol::FieldTable(settings_.publish_properties), &properties);
  protocol::FieldTableBuilder headers;
  std::string trail;
  protocol::append_array_table(trail, stamp_);
  for (const auto& [name, value] : properties.headers.value_or(protocol::FieldTable())) {
    if (settings_.add_forward_headers && name == "x-shovelled") {
      trail += value.array().value_or(protocol::FieldArray()).bytes();
    } else if (!settings_.add_timestamp_header || name != "x-shovelled-timestamp") {
      headers.value(name, value);
    }
  }
  if (settings_.add_forward_headers) headers.array("x-shovelled", trail);
  if (settings_.add_timestamp_header) headers.int64("x-shovelled-timestamp", std::time(nullptr));
  if (stamps) properties.headers = protocol::FieldTable(headers.bytes());
  return protocol::encode_properties(properties);
}

void Transfer::take_outcome(const AmqpClient::Event& event) {
  if (const auto ack = event.as<protocol::BasicAck>())
    return settle(ack->delivery_tag, ack->multiple, true);
  if (const auto nack = event.as<protocol::BasicNack>())
    return settle(nack->delivery_tag, nack->multiple, false);
  throw std::runtime_error("the destination queue is gone");
}

void Transfer::settle(std::uint64_t tag, bool multiple, bool accepted) {
  const auto first = multiple ? unconfirmed_.begin() : unconfirmed_.lower_bound(tag);
  const auto end = unconfirmed_.upper_bound(tag);
  if (first == end) return;
  const std::uint64_t delivery = std::prev(end)->second;
  if (accepted) {
    source_.send(protocol::BasicAck{delivery, multiple});
    count_forwarded(std::distance(first, end));
  } else {
    source_.send(protocol::BasicNack{delivery, multiple, /*requeue=*/true});
    rests_until_ = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  }
  unconfirmed_.erase(first, end);
}

void Transfer::count_forwarded(std::int64_t messages) {
  progress_.forwarded += static_cast<std::uint64_t>(messages);
  if (progress_.remaining > 0) progress_.remaining -= messages;
}

}  // namespace leveret::server
