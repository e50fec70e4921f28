#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/clients/client_context.h"

// The replies of the management node. Clients cast their values to exactly RabbitMQ's types.
namespace leveret::server::amqp10 {

struct ManagementReply {
  enum Status : std::uint16_t {
    kOk = 200,
    kCreated = 201,
    kNoContent = 204,
    kBadRequest = 400,
    kForbidden = 403,
    kNotFound = 404,
    kConflict = 409,
    kUnavailable = 503,
  };

  // The explanation is shortened and made valid UTF-8, because it may quote the request.
  static ManagementReply failure(Status status, std::string_view explanation);
  static ManagementReply of_queue(const ClientContext::DeclaredQueue& queue, std::string_view vhost,
                                  std::string_view node);
  static ManagementReply of_message_count(std::uint64_t count);
  static ManagementReply of_bindings(const std::vector<exchange::Binding>& bindings);

  // The sections of the message. `request_id` is the encoded message-id of the request.
  std::string encode(std::string_view request_id) const;

  Status status = kNoContent;
  std::string body = {};  // one encoded value; empty means null
};

}  // namespace leveret::server::amqp10
