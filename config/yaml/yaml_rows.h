#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "config/yaml/yaml_keys.h"

namespace leveret::config::yaml_keys {

// Each of these functions makes the row of a key whose value is `member` of a struct of settings.

template <typename Owner, typename Value>
Owner* owner_of(Value Owner::*);

template <auto member>
auto& member_in(const std::any& settings) {
  return std::any_cast<decltype(owner_of(member))>(settings)->*member;
}

// `read` takes the YamlValue, and may take the row after it. Its result is the member's value.
template <auto member, auto read>
constexpr YamlKey key(std::string_view name, unsigned forms = kText,
                      const YamlMapping* mapping = nullptr,
                      std::span<const std::string_view> choices = {}) {
  const auto store = [](const YamlKey& row, const YamlValue& value, const std::any& settings) {
    auto& out = member_in<member>(settings);
    using Value = typename decltype(std::optional(out))::value_type;
    if constexpr (std::is_invocable_v<decltype(read), YamlValue>) {
      out = static_cast<Value>(std::invoke(read, value));
    } else {
      out = static_cast<Value>(read(value, row));
    }
  };
  return {name, forms, mapping, choices, store};
}

// As key(), and the API reports the value. `text` may turn it into a text with a unit.
template <auto member, auto read, auto text = nullptr>
constexpr YamlKey shown(std::string_view name, unsigned forms = kText, std::int64_t min = 0,
                        std::int64_t max = 0) {
  YamlKey row = key<member, read>(name, forms);
  row.min = min;
  row.max = max;
  row.show = [](const std::any& settings) -> YamlKey::Shown {
    if constexpr (std::is_null_pointer_v<decltype(text)>) {
      return member_in<member>(settings);
    } else {
      return text(member_in<member>(settings));
    }
  };
  return row;
}

inline std::string with_ms(std::int64_t ms) {
  return std::to_string(ms) + "ms";
}
inline std::size_t read_choice(const YamlValue& value, const YamlKey& row) {
  return value.choice(row.choices);
}
inline std::int64_t read_count(const YamlValue& value, const YamlKey& row) {
  return value.integer(row.min, row.max);
}
inline std::int64_t read_limit(const YamlValue& value, const YamlKey& row) {
  return value.is_unlimited() ? 0 : read_count(value, row);
}
inline std::uint64_t read_size(const YamlValue& value, const YamlKey& row) {
  return value.size(row.min, row.max);
}
template <std::int64_t bare_unit_ms>
std::int64_t read_duration(const YamlValue& value, const YamlKey& row) {
  const std::int64_t ms = value.duration_ms(row.max, bare_unit_ms);
  if (ms < row.min)
    value.fail_expected(row.min == 1 ? "a duration above 0"
                                     : "a duration of at least " +
                                           (row.min == 1000 ? "1s" : with_ms(row.min)));
  return ms;
}

template <auto member>
constexpr YamlKey flag(std::string_view name) {
  return shown<member, &YamlValue::boolean>(name, kBoolean);
}
// The words are in the order of the member's enum, or of false and true.
template <auto member>
constexpr YamlKey choice(std::string_view name, std::span<const std::string_view> words) {
  return key<member, read_choice>(name, 0, nullptr, words);
}
template <auto member>
constexpr YamlKey count(std::string_view name, std::int64_t min, std::int64_t max) {
  return shown<member, read_count>(name, kNumber, min, max);
}
// A count for which 0 and `unlimited` mean no limit.
template <auto member>
constexpr YamlKey limit(std::string_view name, std::int64_t max) {
  return shown<member, read_limit>(name, kNumber, 0, max);
}
template <auto member>
constexpr YamlKey bytes(std::string_view name, std::int64_t min, std::int64_t max = INT64_MAX) {
  return shown<member, read_size>(name, kNumber, min, max);
}
// See YamlValue::duration_ms().
template <auto member, std::int64_t bare_unit_ms = 0>
constexpr YamlKey duration(std::string_view name, std::int64_t min_ms, std::int64_t max_ms) {
  return shown<member, read_duration<bare_unit_ms>, with_ms>(name, kNumber, min_ms, max_ms);
}

// Reads a section whose keys need no further checks.
template <typename Section>
Section read_section(const YamlValue& value, const YamlKey& row) {
  Section result;
  YamlFields(value, *row.mapping).read_into(&result);
  return result;
}

}  // namespace leveret::config::yaml_keys
