#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "config/model/definitions.h"
#include "protocol/base/url.h"

namespace leveret::config {

// A parameter of the component "shovel", with RabbitMQ's keys.
struct ShovelSettings {
  struct End {
    std::vector<Url> uris;  // tried in turn; one without a host is this broker
    std::string protocol;   // "amqp091" or "local"
    std::optional<std::string> queue;
    std::string queue_arguments;  // used if the shovel has to declare the queue
    bool predeclared = false;
    std::optional<std::string> exchange;
    std::optional<std::string> key;
    // The flags of a queue that has to be declared. Only federation changes them.
    bool durable = true;
    bool auto_delete = false;
  };
  static constexpr std::int64_t kNever = -1;
  static constexpr std::int64_t kQueueLength = -2;

  End source;
  End destination;
  std::uint16_t prefetch = 1000;
  std::chrono::milliseconds reconnect_delay{1000};  // 0: the shovel stops at its first failure
  std::int64_t delete_after = kNever;               // messages
  std::string consumer_arguments;
  std::string publish_properties;  // a table of the properties to replace
  bool drop_unroutable = false;    // at a destination exchange
  bool add_forward_headers = false;
  bool add_timestamp_header = false;
  std::string consumer_name = {};                     // the consumer tag
  std::optional<std::chrono::seconds> lifetime = {};  // from each start until it deletes itself
};

// Throws std::invalid_argument, whose text shows no URI.
ShovelSettings read_shovel(const ParameterDefinition& parameter);

// Refuses URIs that are probably mistakes, such as one with a port and no host. Stored shovels and
// configuration files may contain them, so read_shovel() accepts them. Throws
// std::invalid_argument.
void check_new_shovel(const ShovelSettings& shovel);

// The vhost that an AMQP URI names.
std::string vhost_of(const Url& uri);

}  // namespace leveret::config
