#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/links/amqp_client/amqp_client.h"
#include "server/tools/ctl/demo/shop.h"

namespace leveret::ctl::demo {

// One application of the shop: a named connection with its feeds and workers. One thread serves
// all clients by calling step() often.
class ShopClient {
 public:
  using Time = std::chrono::steady_clock::time_point;
  // Opens a connection of the given name. Throws std::runtime_error.
  using Connect = std::function<server::AmqpClient(std::string_view)>;

  // All clients that the shop's feeds and workers name.
  static std::vector<ShopClient> all();

  // Connects and starts the consumers. Throws std::runtime_error.
  void open(const Connect& connect);
  // Publishes and acknowledges what is due, without waiting. The user may close the connection or
  // delete a queue. The client then tries to connect again every few seconds.
  void step(const Connect& connect, Time now);
  void close();

  bool is_connected() const { return amqp_.has_value(); }
  // Why the connection was last lost, or could not be opened again.
  const std::string& error() const { return error_; }

 private:
  struct Publisher {
    const Feed* feed;
    Time due = {};
    int published = 0;
  };
  struct Delivery {
    std::uint64_t tag;
    bool fails;
  };
  struct Consumer {
    const Worker* worker;
    std::deque<Delivery> unacked = {};
    Time done_at = {};  // when the work on the first unacked message ends
  };

  void accept(const server::AmqpClient::Event& event, Time now);
  void publish(Publisher& publisher, Time now);
  void settle(Consumer& consumer, Time now);

  std::string_view name_;
  std::vector<Publisher> publishers_;
  std::vector<Consumer> consumers_;
  std::optional<server::AmqpClient> amqp_;
  Time reconnect_at_;
  std::uint64_t messages_ = 0;  // published by all feeds
  std::string error_;
};

}  // namespace leveret::ctl::demo
