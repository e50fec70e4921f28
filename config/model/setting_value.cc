#include "config/model/setting_value.h"

#include <algorithm>
#include <optional>

#include "config/model/redelivery_keys.h"
#include "config/model/stream_arguments.h"
#include "protocol/erlang_text.h"

namespace leveret::config {

using protocol::FieldTable;
using protocol::FieldValue;

namespace {

Complaint refuse_value(const ValueRule& rule, const FieldValue& value, std::string plain) {
  const std::string refusal(rule.refusal);
  if (refusal.ends_with(' '))
    return config::quoted(refusal + "'" +
                          (value.string() ? std::string(value.payload) : value.to_text()) + "'");
  return refusal.find(' ') == refusal.npos ? Complaint{refusal, std::move(plain)}
                                           : config::quoted(refusal);
}

Complaint check_integer(const ValueRule& rule, const FieldValue& value) {
  const std::optional<std::int64_t> number = value.type == 'T' ? std::nullopt : value.integer();
  if (!number)
    return {config::quoted("expected integer, got " + std::string(value.type_name())).term,
            "the value is not an integer"};
  if (*number >= rule.min && *number <= rule.max) return {};
  const std::string end = "," + std::to_string(*number) + "}";
  if (*number < 0) return {"{value_negative" + end, "the value is negative"};
  if (!rule.refusal.empty()) return refuse_value(rule, value, "");
  if (*number < rule.min) return {"{value_zero" + end, "the value is " + std::to_string(*number)};
  if (rule.max == kExpiryMaxMs)
    return {"{value_too_large" + end, "the value is more than ten years"};
  return {"{max_value_exceeded" + end, "the value is more than " + std::to_string(rule.max)};
}

std::string list_choices(const ValueRule& rule) {
  std::string text = "the choices are " + std::string(rule.words[0]);
  for (std::size_t i = 1; i < rule.words.size() && !rule.words[i].empty(); ++i)
    text.append(i + 1 == rule.words.size() || rule.words[i + 1].empty() ? " and " : ", ")
        .append(rule.words[i]);
  return text;
}

std::string map_text(FieldTable table) {
  std::string result;
  for (const FieldTable::Entry& entry : table) {
    if (!result.empty()) result += ",";
    result += protocol::erlang_binary(entry.name) + " => " + erlang_text(entry.value);
  }
  return "#{" + result + "}";
}

std::string list_text(protocol::FieldArray array) {
  std::string result;
  for (const FieldValue& value : array) {
    if (!result.empty()) result += ",";
    result += erlang_text(value);
  }
  return "[" + result + "]";
}

}  // namespace

Complaint ValueRule::check(const FieldValue& value) const {
  if (form == Form::kAny) return {};
  if (form == Form::kCount || form == Form::kMilliseconds || form == Form::kBytes)
    return check_integer(*this, value);
  if (form == Form::kRate)
    return read_delivery_rate(value) ? Complaint() : refuse_value(*this, value, "");
  if (form == Form::kSwitch) return value.boolean() ? Complaint() : unacceptable_type(value);
  // A refusal that says what is expected also serves for a wrong type.
  if (!value.string() && !refusal.starts_with("expected")) return unacceptable_type(value);
  if (form == Form::kField && !parse_group_field(value.payload))
    return config::quoted(group_field_problem(value.payload));
  if (number_of(value) >= 0) return {};
  return refuse_value(*this, value,
                      form == Form::kWord
                          ? list_choices(*this)
                          : "write a number and one of the units Y, M, D, h, m and s");
}

std::int64_t ValueRule::number_of(const FieldValue& value) const {
  if (form == Form::kName || form == Form::kField || form == Form::kRate) return 0;
  if (form == Form::kSwitch) return value.boolean().value_or(false) ? 1 : 0;
  if (form == Form::kInterval) return parse_stream_interval(value.payload).value_or(-1);
  if (form != Form::kWord) return std::min(value.integer().value_or(-1), max);
  const auto* word = std::find(words.begin(), words.end(), value.string());
  return word == words.end() || word->empty() ? -1 : word - words.begin();
}

Complaint quoted(const std::string& message) {
  std::string result = "\"";
  for (const char c : message) {
    if (c == '"' || c == '\\') result += '\\';
    result += c;
  }
  return {result + "\""};
}

Complaint unacceptable_type(const FieldValue& value) {
  return {"{unacceptable_type," + std::string(value.type_name()) + "}",
          "the value has the wrong type"};
}

std::string erlang_text(const FieldValue& value) {
  if (value.is_void()) return "null";
  if (const auto string = value.string()) return protocol::erlang_binary(*string);
  if (const auto table = value.table()) return map_text(*table);
  if (const auto array = value.array()) return list_text(*array);
  return value.to_text();
}

std::string readable_text(const FieldValue& value) {
  if (value.table()) return "a mapping";
  if (value.array()) return "this list";
  if (!value.string()) return erlang_text(value);
  const bool is_printable =
      std::ranges::all_of(value.payload, [](char c) { return c >= ' ' && c <= '~'; });
  return is_printable && value.payload.size() <= UINT8_MAX ? "'" + std::string(value.payload) + "'"
                                                           : "this text";
}

}  // namespace leveret::config
