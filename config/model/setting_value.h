#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/field_table.h"

namespace leveret::config {

// Why a value is invalid. Both texts are empty for a valid one.
struct Complaint {
  std::string term = {};     // RabbitMQ's words, in Erlang's notation, for clients
  std::string plain = term;  // for the author of a configuration file

  bool empty() const { return term.empty(); }
};

// The values that an argument or a policy key accepts.
struct ValueRule {
  // A YAML file may give units to kMilliseconds and kBytes.
  enum class Form : std::uint8_t {
    kAny,
    kCount,
    kMilliseconds,
    kBytes,
    kRate,
    kSwitch,
    kWord,
    kName,
    kInterval,
    kField
  };

  Complaint check(const protocol::FieldValue& value) const;
  // An integer up to `max`, 0 or 1 for a switch, the position of a word, or the milliseconds of an
  // interval. A negative result means that the value sets nothing.
  std::int64_t number_of(const protocol::FieldValue& value) const;

  Form form = Form::kAny;
  std::int64_t min = 0;
  std::int64_t max = INT64_MAX;
  std::array<std::string_view, 4> words = {};
  // The complaint about a value of the right type. If it ends with a space, the value follows.
  std::string_view refusal = {};
};

// "message" in double quotes, escaped.
Complaint quoted(const std::string& message);
Complaint unacceptable_type(const protocol::FieldValue& value);
// A value as Erlang prints it: <<"text">>, 1, true, null, [1,2], #{<<"key">> => 1}.
std::string erlang_text(const protocol::FieldValue& value);
// The same for a reader who does not know Erlang.
std::string readable_text(const protocol::FieldValue& value);

}  // namespace leveret::config
