#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/stomp/destination.h"
#include "server/core/clients/client_context.h"
#include "server/frontends/stomp/common.h"

// What the headers of SEND and SUBSCRIBE ask of queues and consumers.
namespace leveret::server::stomp {

struct QueueRequest {
  QueueDeclaration declaration;
  // The frame names a flag or an argument. Otherwise the client takes an existing queue as it is.
  bool is_specific = false;
};

// For a /queue destination. Without headers that say otherwise, the queue is durable.
wire::MaybeError read_queue_request(const wire::Frame& frame, const std::string& name,
                                    QueueRequest* out);

enum class AckMode : std::uint8_t { kAuto, kClient, kClientIndividual };

struct SubscribeRequest {
  std::string id;  // the header `id`, or else the header `destination`
  bool has_id = true;
  std::string destination_header;
  wire::Destination destination;
  QueueRequest queue;
  // The name that RabbitMQ gives to the queue of this durable subscription, or empty.
  std::string rabbitmq_queue;
  AckMode ack = AckMode::kAuto;
  std::uint16_t prefetch = 0;
  std::optional<std::string> selector;
  // The queue exists for this subscription alone. Nobody else would take the messages that the
  // selector rejects, so they are discarded.
  bool owns_queue = false;
  std::string consumer_arguments;  // a field table

  bool needs_binding() const { return !destination.exchange.empty(); }
};

wire::MaybeError read_subscribe_request(const wire::Frame& frame, std::string_view topic_exchange,
                                        SubscribeRequest* out);

// Reads the header `durable`, or its older name `persistent`, of SUBSCRIBE and UNSUBSCRIBE.
wire::MaybeError read_durable_flag(const wire::Frame& frame, bool* durable);

}  // namespace leveret::server::stomp
