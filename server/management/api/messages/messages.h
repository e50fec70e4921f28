#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/properties.h"
#include "server/management/api/call.h"

// Converts messages from and to the JSON of the API.

namespace leveret::server {

// Writes messages as the fields "encoding" and "truncate" of a request ask.
class PayloadFormat {
 public:
  explicit PayloadFormat(const JsonFields& request);
  // Writes "properties", "payload", "payload_encoding" and "payload_bytes", and "payload_text" for
  // a body in the encoding of AMQP 1.0.
  // `bytes_left_out` counts the end of the body that `body` lacks.
  void write(JsonWriter& out, const protocol::BasicProperties& properties, std::string_view body,
             std::uint64_t bytes_left_out = 0) const;

 private:
  bool always_base64_;
  std::uint64_t truncate_;
};

// Returns the message body given by "payload" and "payload_encoding".
std::string read_payload(const JsonFields& json);
// Returns "properties" in AMQP's encoding. "headers" may be inside "properties" or beside it.
std::string read_properties(const JsonFields& json);

// Throws 503 while publishers are blocked.
void require_no_alarm(BrokerContext& node);
// Throws 503 if the vhost of the request has reached its limit max_bytes.
void require_room_in_vhost(Call& call);

}  // namespace leveret::server
