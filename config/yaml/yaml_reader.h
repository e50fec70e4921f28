#pragma once

#include <any>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "config/yaml/yaml_tree.h"

// Typed reading of a YamlNode. All of it throws ConfigError, which names place, key, what was wrong
// and what was expected. During a ConfigCheck, an unknown key or an invalid number, boolean or
// choice is recorded instead, and reading continues with some valid value.
namespace leveret::config {

// A value and its path from the top ("listeners[0].port"). A view: valid as long as the tree.
class YamlValue {
 public:
  YamlValue(const std::string& file, const YamlNode& node, std::string path)
      : file_(&file), node_(&node), path_(std::move(path)) {}

  const YamlNode& node() const { return *node_; }
  // The name of the file.
  const std::string& file() const { return *file_; }

  // message: "was wrong; expected ...".
  [[noreturn]] void fail(const std::string& message) const { fail_at(node_->place, message); }
  // "got 'text'; expected ...", or got a list, a mapping, nothing.
  [[noreturn]] void fail_expected(const std::string& expected) const;

  // "FILE:LINE:COLUMN: KEY: message", for a notice.
  std::string located(const std::string& message) const;

  std::string text() const;
  // Text of 1 to 255 bytes: what fits a short string on the wire.
  std::string name() const;
  // Text of at most 255 bytes.
  std::string short_text() const;
  // The place in `names` of the one that this is, whatever the case and whether -, _ or nothing
  // joins its words.
  std::size_t choice(std::span<const std::string_view> names) const;
  bool is_off() const;        // off, none, no, never, disabled, false
  bool is_unlimited() const;  // unlimited, infinity
  // How these are written: yaml_scalar.h.
  bool boolean() const;
  std::int64_t integer(std::int64_t min, std::int64_t max) const;
  // Milliseconds. A number without a unit counts in `bare_unit_ms`; if that is 0, only 0 may stand
  // so.
  std::int64_t duration_ms(std::int64_t max_ms, std::int64_t bare_unit_ms) const;
  // For a duration that counts in milliseconds: adds a notice if it has no unit and is below
  // `usual_min_ms`, so that seconds were probably meant.
  void note_short_duration(std::int64_t usual_min_ms, std::vector<std::string>* notices) const;
  // Bytes.
  std::uint64_t size(std::uint64_t min, std::uint64_t max) const;
  // A file or folder; ~ is the home directory.
  std::string path() const;
  // A regular expression that compiles.
  std::string pattern() const;
  std::vector<YamlValue> items() const;
  // A list, or text with commas between the names; no name twice.
  std::vector<std::string> names() const;
  // A mapping with any keys of at most 255 bytes.
  std::vector<std::pair<std::string, YamlValue>> entries() const;
  // A mapping of anything, as the entries of an encoded field table: plain integers become I if
  // they fit 32 bits, else l; true and false t, other plain numbers d, null V, lists A, mappings F
  // and all other text S.
  std::string table() const;
  // This value under that name, as a table with no other entry.
  std::string table_entry(std::string_view name) const;

 private:
  friend class YamlFields;
  [[noreturn]] void fail_at(YamlPlace place, const std::string& message) const;

  const std::string* file_;
  const YamlNode* node_;
  std::string path_;
};

struct YamlMapping;

// A key, and the forms that its value may have.
struct YamlKey {
  enum Form : unsigned {
    kText = 1,
    kBoolean = 2,
    kNumber = 4,  // also a size, a duration or a fraction
    kAnyMapping = 8,
    kQueueArguments = 16,
    kExchangeArguments = 32,
    kPolicyDefinition = 64,
    kList = 128,       // of values in the other forms
    kNamedList = 256,  // a list whose items need a name, or a mapping by name
    kRequired = 512,
    kPerNode = 1024,        // a top-level key whose value may differ between the nodes of a cluster
    kMapOfMappings = 2048,  // any keys, each with `mapping` as its value
  };

  std::string_view name = {};
  unsigned forms = 0;
  const YamlMapping* mapping = nullptr;            // the value may be this mapping
  std::span<const std::string_view> choices = {};  // or one of these words

  // yaml_rows.h sets the rest. Without `read`, the reader of the mapping handles the key itself.
  using Shown =
      std::variant<std::optional<std::uint64_t>, bool, std::string, std::vector<std::string>>;
  void (*read)(const YamlKey& key, const YamlValue& value, const std::any& settings) = nullptr;
  Shown (*show)(const std::any& settings) = nullptr;  // null for a secret
  std::int64_t min = 0;
  std::int64_t max = 0;
};

struct YamlMapping {
  std::string_view heading;  // under which docs/configuration.md describes the keys
  std::span<const YamlKey> keys;
  bool has_independent_keys = false;  // A check continues after an error in one of them.

  std::vector<std::string_view> names() const;
};

// A mapping with a fixed set of keys; the constructor refuses others. Case does not matter in keys,
// nor whether -, _ or nothing joins their words. Empty YAML is an empty mapping.
class YamlFields {
 public:
  YamlFields(YamlValue value, const YamlMapping& mapping);

  const YamlValue& value() const { return value_; }
  // Empty: the key is not there.
  // REQUIRES: key is one of the constructor's.
  std::optional<YamlValue> find(std::string_view key) const;
  YamlValue require(std::string_view key) const;

  // Reads each key that has a `read` function. `settings` points to the struct of those rows.
  void read_into(const std::any& settings) const;

  // The values of keys that may be left out.
  bool boolean_or(std::string_view key, bool otherwise) const;
  std::int64_t integer_or(std::string_view key, std::int64_t otherwise, std::int64_t min,
                          std::int64_t max) const;
  // An integer from `unlimited` on, which also stands for no limit.
  std::int64_t limit_or(std::string_view key, std::int64_t otherwise, std::int64_t unlimited,
                        std::int64_t max) const;
  std::string table_or_empty(std::string_view key) const;

 private:
  struct Field {
    std::string_view key;
    const YamlEntry* entry = nullptr;  // null: not there
  };

  Field* field_of(const YamlEntry& entry);
  [[noreturn]] void refuse_key(const YamlEntry& entry) const;
  std::string keys_text() const;

  YamlValue value_;
  const YamlMapping* mapping_;
  std::vector<Field> fields_;
};

}  // namespace leveret::config
