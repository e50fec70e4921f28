#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/amqp_error.h"
#include "protocol/field_table.h"

// The headers CC and BCC: more routing keys for one message.
namespace leveret::exchange {

inline constexpr std::string_view kCc = "CC";
inline constexpr std::string_view kBcc = "BCC";

// Adds the strings of that header to *keys. 406 if it is there and no array; elements that are no
// strings are passed over, as in RabbitMQ.
std::optional<protocol::AmqpError> read_extra_keys(protocol::FieldTable headers,
                                                   std::string_view name,
                                                   std::vector<std::string>* keys);

// Whether the header x-require-all is true; some clients can only send that as text.
bool requires_all(protocol::FieldTable headers);

// The entries of a table but for those of that name.
std::string without(protocol::FieldTable table, std::string_view name);

}  // namespace leveret::exchange
