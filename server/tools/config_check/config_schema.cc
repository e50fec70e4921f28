#include "server/tools/config_check/config_schema.h"

#include <cctype>
#include <fmt/format.h>
#include <span>
#include <string_view>
#include <vector>

#include "config/model/setting_table.h"
#include "config/yaml/yaml_arguments.h"
#include "config/yaml/yaml_keys.h"
#include "server/runtime/json/writer.h"
#include "server/tools/config_check/key_descriptions.h"

namespace leveret::server {
namespace {

// A pattern for the other spellings that the loader accepts. JSON Schema has no flag to ignore
// case.
std::string spellings_pattern(std::span<const std::string_view> names) {
  std::string pattern;
  for (const std::string_view name : names) {
    if (!pattern.empty()) pattern += '|';
    for (const char letter : name) {
      pattern += letter == '_' || letter == '-'
                     ? "[-_ ]?"
                     : fmt::format("[{:c}{:c}]", std::tolower(letter), std::toupper(letter));
    }
  }
  return "^(" + pattern + ")$";
}

class ConfigSchemaWriter {
 public:
  explicit ConfigSchemaWriter(JsonWriter& out) : out_(out) {}

  void write() {
    out_.field("$schema", "http://json-schema.org/draft-07/schema#");
    out_.field("title", "Leveret " LEVERET_VERSION " configuration");
    write_mapping(config::yaml_keys::kTop, /*needs_name=*/false);
  }

 private:
  using Key = config::YamlKey;
  using Names = std::vector<std::string_view>;

  void write_mapping(const config::YamlMapping& mapping, bool needs_name) {
    const bool is_top = &mapping == &config::yaml_keys::kTop;
    Names required;
    if (needs_name) required.emplace_back("name");
    out_.field("type", Names{"object", "null"}).object("properties", [&] {
      for (const Key& key : mapping.keys) {
        // `required` knows only one spelling, and keys of several words are often spelt otherwise.
        if ((key.forms & Key::kRequired) != 0 && key.name.find('_') == key.name.npos)
          required.push_back(key.name);
        out_.object(key.name, [&] {
          out_.field("description", descriptions_.of_key(mapping.heading, key.name));
          out_.array("anyOf", [&] { write_forms(key); });
        });
      }
    });
    if (!required.empty()) out_.field("required", required);
    Names names = mapping.names();
    if (is_top) names.emplace_back("load_definitions");
    refuse_other_keys(spellings_pattern(names) + (is_top ? "|^x-" : ""));
  }

  void refuse_other_keys(const std::string& pattern) {
    out_.object("patternProperties", [&] { out_.field(pattern, true); });
    out_.field("additionalProperties", false);
  }

  void write_forms(const Key& key) {
    if ((key.forms & Key::kMapOfMappings) == 0) write_single_forms(key);
    if ((key.forms & (Key::kList | Key::kNamedList)) != 0) {
      out_.object([&] {
        out_.field("type", Names{"array", "null"});
        out_.object("items", [&] { out_.array("anyOf", [&] { write_single_forms(key); }); });
      });
    }
    if ((key.forms & (Key::kNamedList | Key::kMapOfMappings)) == 0) return;
    out_.object([&] {
      out_.field("type", "object");
      out_.object("additionalProperties",
                  [&] { write_mapping(*key.mapping, /*needs_name=*/false); });
    });
  }

  void write_single_forms(const Key& key) {
    const auto has = [&key](unsigned form) { return (key.forms & form) != 0; };
    if (key.mapping != nullptr)
      out_.object([&] { write_mapping(*key.mapping, has(Key::kNamedList)); });
    if (has(Key::kText))
      out_.object([&] { out_.field("type", Names{"string", "number", "boolean"}); });
    if (has(Key::kAnyMapping)) out_.object([&] { out_.field("type", Names{"object", "null"}); });
    if (has(Key::kBoolean)) {
      write_scalar({"boolean", "integer", "string"},
                   spellings_pattern(Names{"true", "false", "yes", "no", "on", "off", "1", "0",
                                           "none", "never", "disabled"}));
    }
    if (has(Key::kNumber)) {
      // A parser of YAML 1.1 reads `off` as a boolean.
      write_scalar({"number", "string", "boolean"},
                   "^ *[-+.0-9]|" + spellings_pattern(Names{"unlimited", "infinity", "off", "no",
                                                            "none", "never", "disabled"}));
    }
    if (!key.choices.empty()) {
      out_.object([&] { out_.field("enum", Names(key.choices.begin(), key.choices.end())); });
      const bool are_numbers = std::isdigit(key.choices.front().front()) != 0;
      write_scalar(are_numbers ? Names{"string", "number"} : Names{"string"},
                   spellings_pattern(key.choices));
    }
    if (has(Key::kQueueArguments))
      write_arguments(config::queue_argument_names(), /*is_closed=*/false);
    if (has(Key::kExchangeArguments))
      write_arguments(config::exchange_argument_names(), /*is_closed=*/false);
    if (has(Key::kPolicyDefinition))
      write_arguments(config::policy_key_names(), /*is_closed=*/true);
  }

  // A string must match the pattern, or contain a variable.
  void write_scalar(const Names& types, const std::string& pattern) {
    out_.object([&] { out_.field("type", types).field("pattern", pattern + R"(|\$\{)"); });
  }

  void write_arguments(const Names& names, bool is_closed) {
    out_.object([&] {
      out_.field("type", Names{"object", "null"}).object("properties", [&] {
        for (const std::string_view name : names)
          out_.object(name, [&] { out_.field("description", descriptions_.of_argument(name)); });
      });
      if (is_closed) refuse_other_keys(spellings_pattern(names));
    });
  }

  JsonWriter& out_;
  const KeyDescriptions descriptions_;
};

}  // namespace

std::string config_schema() {
  return json_object([](JsonWriter& out) { ConfigSchemaWriter(out).write(); });
}

}  // namespace leveret::server
