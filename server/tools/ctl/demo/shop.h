#pragma once

#include <span>
#include <string_view>

// The shop that `leveretctl demo` sets up, as data. All times are in milliseconds.

namespace leveret::ctl::demo {

// The exchanges, queues, bindings and policies of one vhost, as a definitions file.
std::string_view shop_definitions();

// Messages that a client publishes regularly. In the routing key and the body, %n% stands for a
// serial number, %A|B% for one of the choices, and %1-9% for a number in that range.
struct Feed {
  std::string_view client;  // the name of the connection
  std::string_view exchange;
  std::string_view routing_key;
  std::string_view body;
  int interval_ms = 0;
  int backlog = 1;  // messages to publish at the start, so that the problems show at once
};
std::span<const Feed> shop_feeds();

// A consumer that handles one message at a time.
struct Worker {
  static constexpr int kNeverAcks = -1;

  std::string_view client;  // the name of the connection
  std::string_view queue;
  int work_ms = 0;                 // for each message, or kNeverAcks
  std::string_view fails_on = {};  // it rejects the messages whose body contains this text
  bool requeues = false;           // when it rejects
  std::string_view selector = {};  // the consumer argument x-rule
};
std::span<const Worker> shop_workers();

// What the user can look at, for the terminal.
std::string_view shop_tour();

}  // namespace leveret::ctl::demo
