#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "queue/message/message.h"

// The values that the store of MQTT's retained messages takes and returns.
namespace leveret::server {

struct RetainedMessage {
  std::string topic;
  // As it was given to put(). Its expiration_ms() is the original interval.
  queue::MessageRef message;
  std::uint8_t qos = 0;
  // The time until the message expires, which is at least 1. -1: it does not expire.
  std::int64_t remaining_ms = -1;
  // The number of the change that has stored it; see RetainedMessages::last_change().
  std::uint64_t change = 0;
};

// One part of the messages that match a filter, in the byte order of their topics.
struct RetainedBatch {
  // It may be empty although the search goes on, because the work for one batch is limited.
  std::vector<RetainedMessage> messages;
  // The cursor for the next batch. Nothing: the search is complete.
  std::optional<std::string> next;
  // The store could not be read, and has logged why. `next` is nothing then.
  bool failed = false;
};

// After a refusal, the topic keeps the message that it had before.
enum class RetainResult : std::uint8_t {
  kStored,    // or deleted, or there was nothing to delete
  kLimit,     // mqtt.retained_max_messages or mqtt.retained_max_bytes
  kDiskFull,  // a later attempt may succeed
  kFailed,    // a disk error, or the vhost has been deleted
};

// An amount of retained messages. The bytes are those of topics, properties and bodies.
struct RetainedAmount {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;

  bool operator==(const RetainedAmount&) const = default;
};
using RetainedUsage = std::map<std::string, RetainedAmount, std::less<>>;  // by vhost

struct RetainedQuery {
  std::string vhost;
  std::string filter;  // a valid MQTT topic filter
  std::string cursor;  // the smallest topic that may be returned
  // A batch ends with the message that reaches one of these.
  RetainedAmount batch_max = {256, 64U << 10};
};

}  // namespace leveret::server
