#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "queue/message/message.h"
#include "server/runtime/json/writer.h"

// What the API shows of an AMQP 1.0 message beyond its 0-9-1 properties and body. Any thread.
namespace leveret::server {

// Writes the field "amqp10_properties", unless the message came through another protocol.
void write_amqp10_properties(JsonWriter& out, const queue::Message& message);

// The body of a message of the type "amqp-1.0" for a person: a string as it is, and other values as
// JSON. The text is cut at `bytes_max`, and at 256 KiB. `is_cut`: `body` lacks its end.
// Empty: the body is malformed, binary, or too large a structure.
std::optional<std::string> amqp10_body_text(std::string_view body, bool is_cut,
                                            std::uint64_t bytes_max);

}  // namespace leveret::server
