#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "protocol/amqp_error.h"
#include "protocol/base/ids.h"
#include "queue/containers/consumer_set.h"
#include "server/runtime/loop/mail.h"

namespace leveret::server {

// Why a consumer is paused. Several reasons can apply at once, so each is a bit.
enum PauseReason : std::uint8_t {
  kPausedByOutput = 1,    // Its socket has unsent bytes.
  kPausedByPrefetch = 2,  // Its channel is at the global prefetch limit, or its window is shut.
  kPausedByWindow = 4,    // Too many bytes are in flight to its loop.
  kPausedByMemory = 8,    // Memory is full, and it or its queue is a largest holder.
  kPausedByStop = 16,     // Its connection is about to be closed in a planned stop.
};

// A client as trace messages name it.
struct TracedClient {
  std::string connection;
  std::string user;
  std::uint16_t channel = 0;
};

// A consumer as its channel describes it to the queue.
struct Consumer {
  ChannelAddress to;
  ConsumerKey key = 0;
  std::string tag;
  queue::ConsumerSpec terms;
  std::string arguments = {};  // The encoded field table of basic.consume.
  // ClientContext sets this. The broker's own consumers have none, and are not traced.
  std::shared_ptr<const TracedClient> client = {};
  bool is_link = false;         // see ClientContext::is_link()
  bool takes_trailers = false;  // see link_trailer.h
  // How many consumers of its connection wait for the socket. Null for the broker's own.
  std::shared_ptr<std::atomic<std::uint32_t>> congestion = {};
};

// A queue's answer to a new consumer. The other fields are valid only if there is no error.
struct ConsumeResult {
  std::optional<protocol::AmqpError> error;
  ConsumerId id;
  std::int64_t ack_timeout_ms = 0;  // See QueueHost::ack_timeout_ms().
  bool is_auto_delete = false;
  bool is_exclusive = false;
};

}  // namespace leveret::server
