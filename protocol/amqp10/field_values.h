#pragma once

#include <string>
#include <string_view>

#include "protocol/amqp10/value.h"
#include "protocol/amqp10/writer.h"
#include "protocol/field_table.h"

// Converts single values between AMQP 1.0 and the field tables of AMQP 0-9-1.
namespace leveret::protocol::amqp10 {

// Adds an entry to a table. Numbers keep their type, except that a ulong becomes a long, or from
// 2^63 on a string of its decimal digits.
// Strings, symbols, chars, UUIDs and (as in RabbitMQ) binaries become long strings, and a
// timestamp is rounded down to seconds. Lists and arrays become arrays. Descriptors are dropped.
// Returns false, and adds nothing, if the name exceeds 255 bytes or 0-9-1 cannot hold the value:
// a decimal, a number that is not finite, or a time before 1970.
// Such a value is omitted from a map, and is void in a list.
bool add_field(FieldTableBuilder& table, std::string_view name, const Value& value);
// The entries of a table, from those entries of a map whose keys are strings or symbols.
std::string to_field_table(const Value& map);
// "urn:uuid:..." for the 16 bytes of a UUID.
std::string uuid_urn(std::string_view bytes);

// Writes exactly one value. A long string that is not UTF-8 becomes a binary, a decimal becomes a
// double, and an array becomes a list. Tables and arrays that are nested too deeply become null.
// The keys of a table become symbols, as in RabbitMQ.
void write_field(Writer& writer, const FieldValue& value);
// Writes a map with strings or symbols as keys, at every level. A symbol must be ASCII, so any
// other key is a string.
void write_field_table(Writer& writer, FieldTable table, Type key_type = Type::kString);

}  // namespace leveret::protocol::amqp10
