#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "protocol/field_table.h"

// Message deduplication, as in the RabbitMQ plugin rabbitmq-message-deduplication: messages are
// duplicates of each other if this header has the same value.
namespace leveret::protocol {

inline constexpr std::string_view kDeduplicationHeader = "x-deduplication-header";

// Bytes that are the same for headers with the same value: integers of any width, floating-point
// numbers of both, and strings and byte arrays are compared by value. Empty: the header is missing,
// or a table, an array or a decimal number, and the message is nobody's duplicate.
// A string of more than 128 bytes is replaced by its SHA-256 digest. Digests are stored, so their
// form must not change.
std::optional<std::string> deduplication_value(FieldTable headers);
// Whether a result of deduplication_value() is such a digest.
bool is_deduplication_digest(std::string_view value);

}  // namespace leveret::protocol
