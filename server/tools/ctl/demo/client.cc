#include "server/tools/ctl/demo/client.h"

#include <algorithm>
#include <ctime>
#include <fmt/format.h>
#include <random>

#include "protocol/base/words.h"
#include "protocol/properties.h"

namespace leveret::ctl::demo {
namespace {

using std::chrono::milliseconds;

constexpr std::uint16_t kShopPrefetch = 5;
constexpr std::chrono::seconds kReconnectDelay(5);

// The seed is fixed, so that every demo starts with the same messages.
int random_between(int low, int high) {
  static std::minstd_rand generator;
  return low + static_cast<int>(generator() % static_cast<unsigned>(high - low + 1));
}

// Replaces the placeholders that Feed describes.
std::string expand(std::string_view pattern, int serial) {
  std::string text;
  while (!pattern.empty()) {
    const auto [literal, rest] = split_at(pattern, '%');
    const auto [placeholder, after] = split_at(rest, '%');
    const auto [low, high] = split_at(placeholder, '-');
    text += literal;
    if (placeholder == "n") {
      text += std::to_string(serial);
    } else if (!high.empty()) {
      text += std::to_string(random_between(*whole_number<int>(low), *whole_number<int>(high)));
    } else if (!placeholder.empty()) {
      const std::vector<std::string> choices = split_words(placeholder, "|");
      const int last = static_cast<int>(choices.size()) - 1;
      text += choices[static_cast<std::size_t>(random_between(0, last))];
    }
    pattern = after;
  }
  return text;
}

}  // namespace

std::vector<ShopClient> ShopClient::all() {
  std::vector<ShopClient> clients;
  const auto named = [&](std::string_view name) -> ShopClient& {
    for (ShopClient& client : clients) {
      if (client.name_ == name) return client;
    }
    clients.emplace_back().name_ = name;
    return clients.back();
  };
  for (const Feed& feed : shop_feeds()) named(feed.client).publishers_.push_back({&feed});
  for (const Worker& worker : shop_workers()) named(worker.client).consumers_.push_back({&worker});
  return clients;
}

void ShopClient::open(const Connect& connect) {
  amqp_.emplace(connect(name_));
  amqp_->send(protocol::BasicQos{0, kShopPrefetch, false});
  for (Consumer& consumer : consumers_) {
    consumer.unacked.clear();
    protocol::FieldTableBuilder arguments;
    if (!consumer.worker->selector.empty()) arguments.string("x-rule", consumer.worker->selector);
    protocol::BasicConsume method;
    method.queue = consumer.worker->queue;
    method.consumer_tag = consumer.worker->queue;
    method.arguments = protocol::FieldTable(arguments.bytes());
    amqp_->send(method);
  }
  // The broker answers in order, so the consumers exist when this second answer has arrived.
  amqp_->send(protocol::BasicQos{0, kShopPrefetch, false});
  for (int answers = 0; answers < 2;) {
    const server::AmqpClient::Event event = amqp_->wait();
    if (event.as<protocol::BasicQosOk>()) ++answers;
    accept(event, std::chrono::steady_clock::now());
  }
}

void ShopClient::step(const Connect& connect, Time now) {
  try {
    if (!amqp_ && now < reconnect_at_) return;
    if (!amqp_) open(connect);
    amqp_->exchange(/*reads=*/true);
    while (const auto event = amqp_->next()) accept(*event, now);
    for (Publisher& publisher : publishers_) publish(publisher, now);
    for (Consumer& consumer : consumers_) settle(consumer, now);
    amqp_->exchange(/*reads=*/false);
  } catch (const std::runtime_error& failure) {
    error_ = failure.what();
    close();
    reconnect_at_ = now + kReconnectDelay;
  }
}

void ShopClient::close() {
  // During an alarm the broker does not read, so it would not answer.
  if (amqp_ && !amqp_->blocked()) amqp_->try_close(milliseconds(250));
  amqp_.reset();
}

void ShopClient::accept(const server::AmqpClient::Event& event, Time now) {
  const auto delivery = event.as<protocol::BasicDeliver>();
  if (!delivery) return;
  for (Consumer& consumer : consumers_) {
    const Worker& worker = *consumer.worker;
    if (worker.queue != delivery->consumer_tag) continue;
    if (consumer.unacked.empty()) consumer.done_at = now + milliseconds(worker.work_ms);
    const bool fails =
        !worker.fails_on.empty() && event.body.find(worker.fails_on) != std::string::npos;
    consumer.unacked.push_back({delivery->delivery_tag, fails});
  }
}

void ShopClient::publish(Publisher& publisher, Time now) {
  constexpr int kFirstSerial = 10'001;
  if (now < publisher.due || amqp_->blocked()) return;
  const Feed& feed = *publisher.feed;
  // Uneven intervals make the charts look like real traffic.
  publisher.due =
      now + milliseconds(random_between(feed.interval_ms / 2, feed.interval_ms * 3 / 2));
  do {
    const int serial = kFirstSerial + publisher.published++;
    const std::string routing_key = expand(feed.routing_key, serial);
    const std::string message_id = fmt::format("{}-{}", name_, ++messages_);
    protocol::BasicProperties properties;
    properties.content_type = "application/json";
    properties.delivery_mode = 2;
    properties.message_id = message_id;
    properties.timestamp = static_cast<std::uint64_t>(std::time(nullptr));
    properties.app_id = name_;
    protocol::BasicPublish method;
    method.exchange = feed.exchange;
    method.routing_key = routing_key;
    amqp_->publish(method, protocol::encode_properties(properties), expand(feed.body, serial));
  } while (publisher.published < feed.backlog);
}

void ShopClient::settle(Consumer& consumer, Time now) {
  const Worker& worker = *consumer.worker;
  if (worker.work_ms == Worker::kNeverAcks) return;
  for (; !consumer.unacked.empty() && now >= consumer.done_at; consumer.unacked.pop_front()) {
    const Delivery& delivery = consumer.unacked.front();
    if (delivery.fails) {
      amqp_->send(protocol::BasicReject{delivery.tag, worker.requeues});
    } else {
      amqp_->send(protocol::BasicAck{delivery.tag, false});
    }
    consumer.done_at = now + milliseconds(worker.work_ms);
  }
}

}  // namespace leveret::ctl::demo
