#include "config/yaml/yaml_arguments.h"

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_set>

#include "config/model/setting_table.h"
#include "config/yaml/config_check.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_reader.h"
#include "config/yaml/yaml_scalar.h"
#include "protocol/base/spelling.h"
#include "protocol/base/words.h"

namespace leveret::config {

namespace {

using Form = ValueRule::Form;

// The valid values of the arguments of exchanges and bindings that have the form kWord.
constexpr std::string_view kWords[] = {
    "direct", "fanout", "topic", "headers", "correlation_id", "message_id", "timestamp",
    "memory", "disk",   "all",   "any",     "all-with-x",     "any-with-x", "first",
    "last",   "latest", "share", "reject"};

struct Known {
  std::string_view name;
  Form form;
  // Earlier releases accepted any value, so the checks of arguments and policies judge an invalid
  // one.
  bool was_ignored = false;
  std::span<const std::string_view> words = kWords;
};

constexpr auto kExchangeKeys = std::to_array<Known>({
    {"alternate-exchange", Form::kName},
    {"hash-header", Form::kName},
    {"hash-property", Form::kWord},
    {"x-delayed-type", Form::kWord},
    {"x-recent-history-length", Form::kCount},
    {"x-cache-size", Form::kCount},
    {"x-cache-ttl", Form::kMilliseconds},
    {"x-cache-persistence", Form::kWord},
    {"x-conflict", Form::kWord},
    {"x-control-queue", Form::kName},
    {"x-declare-queues", Form::kSwitch},
    {"x-announce-exchange", Form::kName},
    {"x-max-examined-body", Form::kBytes},
    {"x-decompress", Form::kSwitch},
});
// The arguments of bindings to headers exchanges. All other arguments there are headers to compare.
constexpr auto kBindingKeys = std::to_array<Known>({{"x-match", Form::kWord}});
// The arguments of bindings that have a rule.
constexpr auto kRuleKeys =
    std::to_array<Known>({{"x-rule", Form::kField}, {"x-priority", Form::kCount}});

const Known* find_known(std::string_view name, std::span<const Known> keys) {
  const auto found =
      std::find_if(keys.begin(), keys.end(), [&](const Known& key) { return key.name == name; });
  return found == keys.end() ? nullptr : &*found;
}

Known known_from(const Setting& row) {
  return {row.key(), row.value.form, row.has(Setting::kArgumentWasIgnored), row.value.words};
}

YamlNode* find_value(YamlNode* node, std::string_view key) {
  for (YamlEntry& entry : node->entries) {
    if (same_spelling(entry.key, key)) return &entry.value;
  }
  return nullptr;
}

bool is_plain_integer(const YamlNode& node) {
  std::string_view text = node.text;
  if (text.starts_with('-')) text.remove_prefix(1);
  if (text.size() > 1 && text.front() == '0') return false;
  return node.plain && !text.empty() && text.find_first_not_of("0123456789") == text.npos;
}

// Converts a value to the form that RabbitMQ expects. Invalid words and names are left to the
// checks of arguments and policies.
void rewrite(const Known& known, const YamlValue& value, YamlNode* node) {
  if (node->kind != YamlNode::Kind::kScalar) return;
  std::optional<std::string> result;
  const char* expected = "";
  switch (known.form) {
    case Form::kAny:
      return;
    case Form::kInterval:
    case Form::kName:
      // A number such as 404 may be a name. `false` stays a boolean, and is refused later.
      if (node->text.find_first_of("0123456789") != std::string::npos) node->plain = false;
      return;
    case Form::kField:
      node->plain = false;
      return;
    case Form::kWord:
      for (const std::string_view word : known.words) {
        if (!word.empty() && same_spelling(node->text, word)) node->text = word;
      }
      return;
    case Form::kSwitch:
      if (const auto on = parse_boolean(node->text)) result = *on ? "true" : "false";
      expected = "true or false";
      break;
    case Form::kMilliseconds:
      if (is_plain_integer(*node)) return;
      if (const auto ms = parse_duration_ms(node->text, 1)) result = std::to_string(*ms);
      expected = "milliseconds, or a duration such as 60s";
      break;
    case Form::kBytes:
      if (is_plain_integer(*node)) return;
      if (const auto bytes = parse_size(node->text)) result = std::to_string(*bytes);
      expected = "bytes, or a size such as 128MiB";
      break;
    case Form::kRate:
      // A number in quotes counts too.
      result = node->text;
      break;
    case Form::kCount:
      if (is_plain_integer(*node)) return;
      if (const auto count = parse_integer(node->text)) result = std::to_string(*count);
      expected = "an integer";
      break;
  }
  if (!result && known.was_ignored) return;
  if (!result) value.fail_expected(expected);
  node->text = *result;
  node->plain = true;
}

class ArgumentReader {
 public:
  ArgumentReader(const std::string& file, std::vector<std::string>* notices)
      : file_(file), notices_(notices) {
    for (const Setting& row : all_settings()) {
      if (!row.policy.what.empty()) policy_names_.push_back(row.key());
    }
  }

  // An export has no units, and its numbers were in force already.
  void set_exported(bool is_exported) { is_exported_ = is_exported; }

  // YAML reads {x-overflow:reject-publish} as one key that has no value.
  void check_spaces(const YamlNode& table, const std::string& path) const {
    if (is_exported_) return;
    for (const YamlEntry& entry : table.entries) {
      const std::size_t colon = entry.key.find(':');
      if (colon == std::string::npos || entry.value.kind != YamlNode::Kind::kNull) continue;
      const std::string name = entry.key.substr(0, colon);
      if (!has_word(queue_names_, name) && !has_word(exchange_names_, name) &&
          !has_word(policy_names_, name) && find_known(name, kBindingKeys) == nullptr &&
          find_known(name, kRuleKeys) == nullptr)
        continue;
      std::string text = place_text(file_, entry.place);
      text.append(path).append(": a space is missing after the colon; write '").append(name);
      text.append(": ").append(entry.key, colon + 1).append("'");
      ConfigCheck::attempt([&] { throw ConfigError(text); });
    }
  }

  void read_queue(YamlNode* arguments, const std::string& path) {
    for (YamlEntry& entry : arguments->entries) {
      if (const Setting* row = find_queue_argument(entry.key)) {
        const Known known = known_from(*row);
        apply(&known, &entry, path);
      }
      check_spelling(entry, path, queue_names_);
    }
  }

  void read_exchange(YamlNode* arguments, const std::string& path) {
    for (YamlEntry& entry : arguments->entries) {
      apply(find_known(entry.key, kExchangeKeys), &entry, path);
      check_spelling(entry, path, exchange_names_);
    }
  }

  void read_binding(YamlNode* arguments, const std::string& path) {
    const bool has_rule =
        find_value(arguments, "x-rule") != nullptr && find_value(arguments, "x-match") == nullptr;
    for (YamlEntry& entry : arguments->entries) {
      apply(find_known(entry.key, kBindingKeys), &entry, path);
      if (has_rule) apply(find_known(entry.key, kRuleKeys), &entry, path);
    }
  }

  void read_policy(YamlNode* definition, const std::string& path) {
    for (YamlEntry& entry : definition->entries) {
      if (find_policy_key(entry.key) == nullptr) normalize_policy_key(&entry, path);
      const Setting* row = find_policy_key(entry.key);
      if (row == nullptr) continue;
      const Known* of_exchange = find_known(entry.key, kExchangeKeys);
      const Known known = of_exchange != nullptr ? *of_exchange : known_from(*row);
      // A wrong value that needs no hint about units gets RabbitMQ's own error text later.
      if (known.form == Form::kName || known.form == Form::kInterval) continue;
      if (known.form == Form::kCount && !entry.value.secret && !parse_integer(entry.value.text) &&
          without_comma(entry.value.text).empty()) {
        continue;
      }
      apply(&known, &entry, path);
    }
  }

 private:
  void apply(const Known* known, YamlEntry* entry, const std::string& path) const {
    if (known == nullptr) return;
    const YamlValue value(file_, entry->value, path + "." + entry->key);
    // Retries after some hundred milliseconds are common.
    if (known->form == Form::kMilliseconds && !is_exported_)
      value.note_short_duration(known->name.starts_with("delayed-retry") ? 100 : 1000, notices_);
    ConfigCheck::attempt([&] { rewrite(*known, value, &entry->value); });
  }

  // RabbitMQ refuses policies with unknown keys. Another spelling of a known key is corrected here,
  // and a typo is an error.
  void normalize_policy_key(YamlEntry* entry, const std::string& path) const {
    const std::string_view nearest = nearest_name(entry->key, policy_names_);
    if (nearest.empty()) return;
    if (!same_spelling(entry->key, nearest)) {
      ConfigCheck::attempt([&] {
        throw ConfigError(place_text(file_, entry->place) + path + ": unknown key '" + entry->key +
                          "'; did you mean " + std::string(nearest) + "?");
      });
    }
    entry->key = nearest;
  }

  // RabbitMQ accepts unknown arguments, so a likely typo gets only a notice, once for each name.
  void check_spelling(const YamlEntry& entry, const std::string& path,
                      std::span<const std::string_view> names) {
    if (std::find(names.begin(), names.end(), entry.key) != names.end()) return;
    if (!seen_.insert(entry.key).second) return;
    std::string_view nearest = nearest_name(entry.key, names);
    // Without the prefix, x-ttl is recognized as the end of x-message-ttl.
    if (nearest.empty() && entry.key.starts_with("x-")) {
      nearest = nearest_name(std::string_view(entry.key).substr(2), names);
    }
    if (nearest.empty()) return;
    notices_->push_back(place_text(file_, entry.place) + path + ": '" + entry.key +
                        "' has no effect; did you mean " + std::string(nearest) + "?");
  }

  const std::string& file_;
  std::vector<std::string>* const notices_;
  std::vector<std::string_view> queue_names_ = queue_argument_names();
  std::vector<std::string_view> exchange_names_ = exchange_argument_names();
  std::vector<std::string_view> policy_names_;
  std::unordered_set<std::string> seen_;
  bool is_exported_ = false;
};

}  // namespace

std::vector<std::string_view> exchange_argument_names() {
  std::vector<std::string_view> names;
  names.reserve(kExchangeKeys.size());
  for (const Known& key : kExchangeKeys) names.push_back(key.name);
  return names;
}

void read_known_arguments(YamlNode* root, const std::string& file,
                          std::vector<std::string>* notices) {
  struct Section {
    std::string_view key;
    std::string_view table;
    void (ArgumentReader::*read)(YamlNode* table, const std::string& path);
  };
  constexpr auto kSections =
      std::to_array<Section>({{"policies", "definition", &ArgumentReader::read_policy},
                              {"operator_policies", "definition", &ArgumentReader::read_policy},
                              {"exchanges", "arguments", &ArgumentReader::read_exchange},
                              {"queues", "arguments", &ArgumentReader::read_queue},
                              {"bindings", "arguments", &ArgumentReader::read_binding}});
  ArgumentReader reader(file, notices);
  for (const Section& section : kSections) {
    YamlNode* list = find_value(root, section.key);
    if (list == nullptr) continue;
    for (std::size_t i = 0, first = 0; i < list->items.size(); ++i) {
      if (list->items[i].place.file != list->items[first].place.file) first = i;
      reader.set_exported(list->items[i].foreign);
      YamlNode* table = find_value(&list->items[i], section.table);
      if (table == nullptr || table->entries.empty()) continue;
      const std::string path = std::string(section.key) + "[" + std::to_string(i - first) + "]." +
                               std::string(section.table);
      reader.check_spaces(*table, path);
      (reader.*section.read)(table, path);
    }
  }
}

}  // namespace leveret::config
