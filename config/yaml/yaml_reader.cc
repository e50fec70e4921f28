#include "config/yaml/yaml_reader.h"

#include <algorithm>
#include <array>
#include <unordered_set>
#include <utility>

#include "config/model/pattern.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_environment.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_scalar.h"
#include "protocol/base/assert.h"
#include "protocol/base/spelling.h"
#include "protocol/limits.h"

namespace leveret::config {

namespace {

std::string joined(std::span<const std::string_view> names) {
  std::string result;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i != 0) result += i + 1 == names.size() ? " or " : ", ";
    result += names[i];
  }
  return result;
}

bool is_one_of(const YamlNode& node, std::initializer_list<std::string_view> words) {
  return node.kind == YamlNode::Kind::kScalar &&
         std::any_of(words.begin(), words.end(),
                     [&](std::string_view word) { return same_spelling(node.text, word); });
}

}  // namespace

void YamlValue::fail_at(YamlPlace place, const std::string& message) const {
  throw ConfigError(place_text(*file_, place) + (path_.empty() ? "the document" : path_) + ": " +
                    message);
}

std::string YamlValue::located(const std::string& message) const {
  return place_text(*file_, node_->place) + path_ + ": " + message;
}

void YamlValue::fail_expected(const std::string& expected) const {
  // Long values would bury the rest of the message.
  constexpr std::size_t kShownMax = 60;
  std::string got;
  std::string cure;
  switch (node_->kind) {
    case YamlNode::Kind::kNull:
      got = "nothing";
      break;
    case YamlNode::Kind::kScalar:
      if (node_->secret) {
        got = "another value from the environment";
      } else if (node_->text.size() > kShownMax) {
        got = "a text of " + std::to_string(node_->text.size()) + " bytes";
      } else {
        got = (node_->plain ? "'" : "quoted '") + node_->text + "'";
        cure = without_comma(node_->text);
      }
      break;
    case YamlNode::Kind::kSequence:
      got = "a list";
      break;
    case YamlNode::Kind::kMap:
      got = "a mapping";
      break;
  }
  if (!cure.empty()) cure = "; did you mean " + cure + "?";
  fail("got " + got + "; expected " + expected + cure);
}

std::string YamlValue::text() const {
  if (node_->kind == YamlNode::Kind::kNull) {
    fail_expected("text, in quotes if it is ~ or begins with #");
  }
  if (node_->kind != YamlNode::Kind::kScalar) fail_expected("text");
  return node_->text;
}

std::string YamlValue::name() const {
  std::string result = short_text();
  if (result.empty()) fail("is empty; expected a name");
  return result;
}

std::string YamlValue::short_text() const {
  std::string result = text();
  if (result.size() > protocol::kShortStringMax) {
    fail("has " + std::to_string(result.size()) + " bytes; expected at most 255");
  }
  return result;
}

std::size_t YamlValue::choice(std::span<const std::string_view> names) const {
  if (node_->kind == YamlNode::Kind::kScalar) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (same_spelling(node_->text, names[i])) return i;
    }
  }
  ConfigCheck::attempt([&] { fail_expected(joined(names)); });
  return 0;
}

bool YamlValue::is_off() const {
  return is_one_of(*node_, {"off", "none", "no", "never", "disabled", "false"});
}

bool YamlValue::is_unlimited() const {
  return is_one_of(*node_, {"unlimited", "infinity"});
}

bool YamlValue::boolean() const {
  const auto result =
      node_->kind == YamlNode::Kind::kScalar ? parse_boolean(node_->text) : std::nullopt;
  if (!result) ConfigCheck::attempt([&] { fail_expected("true or false"); });
  return result.value_or(false);
}

std::int64_t YamlValue::integer(std::int64_t min, std::int64_t max) const {
  const auto result =
      node_->kind == YamlNode::Kind::kScalar ? parse_integer(node_->text) : std::nullopt;
  if (!result || *result < min || *result > max) {
    ConfigCheck::attempt([&] {
      fail_expected("an integer from " + std::to_string(min) + " to " + std::to_string(max));
    });
    return min;
  }
  return *result;
}

std::int64_t YamlValue::duration_ms(std::int64_t max_ms, std::int64_t bare_unit_ms) const {
  const auto result = node_->kind == YamlNode::Kind::kScalar
                          ? parse_duration_ms(node_->text, bare_unit_ms)
                          : std::nullopt;
  if (!result || *result > max_ms) {
    const char* bare = bare_unit_ms == 1 ? ", or milliseconds" : ", or seconds";
    ConfigCheck::attempt([&] {
      fail_expected(
          "a duration such as 10s, 500ms or 1m, at most " +
          (max_ms < 1000 ? std::to_string(max_ms) + "ms" : std::to_string(max_ms / 1000) + "s") +
          (bare_unit_ms == 0 ? "" : bare));
    });
    return max_ms;
  }
  return *result;
}

void YamlValue::note_short_duration(std::int64_t usual_min_ms,
                                    std::vector<std::string>* notices) const {
  const std::int64_t ms = parse_integer(node_->text).value_or(0);
  if (ms <= 0 || ms >= usual_min_ms) return;
  const std::string number = node_->secret ? "N" : std::to_string(ms);
  notices->push_back(located("a number without a unit means milliseconds; write " + number +
                             "s for seconds, or " + number + "ms"));
}

std::uint64_t YamlValue::size(std::uint64_t min, std::uint64_t max) const {
  const auto result =
      node_->kind == YamlNode::Kind::kScalar ? parse_size(node_->text) : std::nullopt;
  if (!result || *result < min || *result > max) {
    ConfigCheck::attempt([&] {
      fail_expected("a size such as 128MiB or 50MB, or bytes, from " + std::to_string(min) +
                    " to " + std::to_string(max));
    });
    return max;
  }
  return *result;
}

std::string YamlValue::path() const {
  const std::string written = text();
  std::string result = expand_home(written);
  if (result.empty() && !written.empty())
    fail("the home directory is not known; expected a path without ~");
  return result;
}

std::string YamlValue::pattern() const {
  std::string result = text();
  std::string error;
  if (!Pattern::compile(result, &error)) {
    fail("not a regular expression: " + error + "; expected PCRE syntax");
  }
  return result;
}

std::vector<YamlValue> YamlValue::items() const {
  std::vector<YamlValue> result;
  if (node_->kind == YamlNode::Kind::kNull) return result;
  if (node_->kind != YamlNode::Kind::kSequence) fail_expected("a list");
  result.reserve(node_->items.size());
  for (std::size_t i = 0, first = 0; i < node_->items.size(); ++i) {
    // The items of an included file count from 0.
    if (node_->items[i].place.file != node_->items[first].place.file) first = i;
    result.emplace_back(*file_, node_->items[i], path_ + "[" + std::to_string(i - first) + "]");
  }
  return result;
}

std::vector<std::string> YamlValue::names() const {
  std::vector<std::string> result;
  std::unordered_set<std::string> seen;
  const auto add = [&](const YamlValue& from, std::string name) {
    if (!seen.insert(name).second) {
      from.fail("'" + name + "' appears twice; expected each name once");
    }
    result.push_back(std::move(name));
  };
  if (node_->kind != YamlNode::Kind::kScalar) {
    for (const YamlValue& item : items()) add(item, item.name());
    return result;
  }
  std::string_view rest = node_->text;
  while (!rest.empty()) {
    const std::size_t end = std::min(rest.find(','), rest.size());
    std::string_view name = rest.substr(0, end);
    rest.remove_prefix(std::min(end + 1, rest.size()));
    while (name.starts_with(' ')) name.remove_prefix(1);
    while (name.ends_with(' ')) name.remove_suffix(1);
    if (!name.empty()) add(*this, std::string(name));
  }
  return result;
}

std::vector<std::pair<std::string, YamlValue>> YamlValue::entries() const {
  std::vector<std::pair<std::string, YamlValue>> result;
  if (node_->kind == YamlNode::Kind::kNull) return result;
  if (node_->kind != YamlNode::Kind::kMap) fail_expected("a mapping");
  for (const YamlEntry& entry : node_->entries) {
    if (entry.key.size() > protocol::kShortStringMax) {
      fail_at(entry.place,
              "key of " + std::to_string(entry.key.size()) + " bytes; expected at most 255");
    }
    result.emplace_back(entry.key, YamlValue(*file_, entry.value, path_ + "." + entry.key));
  }
  return result;
}

std::vector<std::string_view> YamlMapping::names() const {
  std::vector<std::string_view> result;
  result.reserve(keys.size());
  for (const YamlKey& key : keys) result.push_back(key.name);
  return result;
}

YamlFields::YamlFields(YamlValue value, const YamlMapping& mapping)
    : value_(std::move(value)), mapping_(&mapping) {
  fields_.reserve(mapping.keys.size());
  for (const YamlKey& key : mapping.keys) fields_.push_back({key.name});
  const YamlNode& node = value_.node();
  if (node.kind == YamlNode::Kind::kNull) return;
  if (node.kind != YamlNode::Kind::kMap) value_.fail_expected("a mapping with " + keys_text());
  for (const YamlEntry& entry : node.entries) {
    Field* field = field_of(entry);
    if (field == nullptr) {
      ConfigCheck::attempt([&] { refuse_key(entry); });
    } else if (field->entry == nullptr) {
      field->entry = &entry;
    } else if (!entry.merged) {
      value_.fail_at(entry.place, "'" + entry.key + "' is the same key as '" + field->entry->key +
                                      "' in line " + std::to_string(field->entry->place.line) +
                                      "; expected one of them");
    }
  }
}

YamlFields::Field* YamlFields::field_of(const YamlEntry& entry) {
  for (Field& field : fields_) {
    if (field.key == entry.key) return &field;
  }
  for (Field& field : fields_) {
    if (same_spelling(field.key, entry.key)) return &field;
  }
  return nullptr;
}

void YamlFields::refuse_key(const YamlEntry& entry) const {
  if (entry.key.find_first_not_of("0123456789") == std::string::npos) {
    value_.fail_at(
        entry.place,
        "the number '" + entry.key +
            "' is read as a key; expected a point in numbers, 0.5, as a comma begins the next key");
  }
  std::vector<std::string_view> keys;
  for (const Field& field : fields_) keys.push_back(field.key);
  const std::string_view nearest = nearest_name(entry.key, keys);
  value_.fail_at(entry.place, "unknown key '" + entry.key + "'; " +
                                  (nearest.empty() ? "expected " + keys_text()
                                                   : "did you mean " + std::string(nearest) + "?"));
}

std::string YamlFields::keys_text() const {
  std::string result;
  for (const Field& field : fields_) {
    result += (result.empty() ? "" : ", ") + std::string(field.key);
  }
  return result;
}

std::optional<YamlValue> YamlFields::find(std::string_view key) const {
  const auto field = std::find_if(fields_.begin(), fields_.end(),
                                  [&](const Field& candidate) { return candidate.key == key; });
  LEVERET_ASSERT(field != fields_.end());
  if (field->entry == nullptr) return std::nullopt;
  const std::string prefix = value_.path_.empty() ? "" : value_.path_ + ".";
  return YamlValue(*value_.file_, field->entry->value, prefix + field->entry->key);
}

YamlValue YamlFields::require(std::string_view key) const {
  std::optional<YamlValue> found = find(key);
  // A check has passed over unknown keys. If one is a typo of this key, that is the only error.
  for (const YamlEntry& entry : value_.node().entries) {
    const auto is_known = [&](const Field& field) { return same_spelling(field.key, entry.key); };
    if (!found && std::ranges::none_of(fields_, is_known) &&
        !nearest_name(entry.key, {&key, 1}).empty())
      refuse_key(entry);
  }
  if (!found) value_.fail("has no '" + std::string(key) + "'; expected that key");
  return *std::move(found);
}

void YamlFields::read_into(const std::any& settings) const {
  for (const YamlKey& key : mapping_->keys) {
    if (key.read == nullptr) continue;
    const auto value = (key.forms & YamlKey::kRequired) != 0 ? require(key.name) : find(key.name);
    const auto read = [&] {
      if (value) key.read(key, *value, settings);
    };
    if (mapping_->has_independent_keys) {
      ConfigCheck::attempt(read);
    } else {
      read();
    }
  }
}

bool YamlFields::boolean_or(std::string_view key, bool otherwise) const {
  const auto found = find(key);
  return found ? found->boolean() : otherwise;
}

std::int64_t YamlFields::integer_or(std::string_view key, std::int64_t otherwise, std::int64_t min,
                                    std::int64_t max) const {
  const auto found = find(key);
  return found ? found->integer(min, max) : otherwise;
}

std::int64_t YamlFields::limit_or(std::string_view key, std::int64_t otherwise,
                                  std::int64_t unlimited, std::int64_t max) const {
  const auto found = find(key);
  if (!found) return otherwise;
  return found->is_unlimited() ? unlimited : found->integer(unlimited, max);
}

std::string YamlFields::table_or_empty(std::string_view key) const {
  const auto found = find(key);
  return found ? found->table() : std::string();
}

}  // namespace leveret::config
