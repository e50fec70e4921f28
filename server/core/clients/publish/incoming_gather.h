#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/properties.h"
#include "server/core/clients/connection.h"
#include "server/core/gather/gather.h"

namespace leveret::server {

// The steps that a publish with x-gather takes in addition to those of IncomingPublish. A publisher
// keeps one object for all its requests, because they usually have much in common.
//
// Used on the connection's loop.
class IncomingGather {
 public:
  explicit IncomingGather(Connection& connection) : connection_(connection) {}

  struct Publish {
    std::string_view exchange;
    std::string_view routing_key;
    std::string_view sent_properties;  // encoded
    bool mandatory = false;
  };
  // Checks the request, but not the permissions. Then puts the gather's address into reply_to, and
  // removes the gather headers. The changed properties are views into this object.
  // REQUIRES: there are headers, and direct reply-to has been replaced by the channel's address.
  ErrorResult read(const Publish& publish, protocol::BasicProperties* properties);
  // May be called once after a successful read(). Returns null if a limit is reached.
  GatherPtr reserve();

 private:
  ErrorResult check_destination(const Publish& publish, protocol::FieldTable headers) const;

  Connection& connection_;
  GatherRequest request_;
  GatherOptions options_;
  std::shared_ptr<GatherRequester> requester_;
  std::uint16_t requester_loop_ = 0;
  std::string address_;
  std::string headers_;
};

// The refusal for a request for which reserve() has returned null.
protocol::AmqpError gather_limit_error();

}  // namespace leveret::server
