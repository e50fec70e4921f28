#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "config/model/skipped_entry.h"
#include "config/yaml/yaml_tree.h"

// What RabbitMQ exports, with rabbitmqctl export_definitions or on its management page.
namespace leveret::config {

// Whether the document has a key that only an export has.
bool is_rabbitmq_export(const YamlNode& root);
// Whether all its keys are sections of definitions, such as queues and users.
bool has_only_definitions(const YamlNode& root);

// The algorithm of a password hash that comes without the name of one, judged by its length.
std::string_view algorithm_of_hash(std::string_view password_hash);

// The value of a key of the item, in any spelling. Null: the key is missing, or its value is null.
const YamlNode* value_of(const YamlNode& item, std::string_view key);
inline bool has_key(const YamlNode& item, std::string_view key) {
  return value_of(item, key) != nullptr;
}

// Rewrites the items of RabbitMQ's definitions, one at a time, into the form that DefinitionReader
// and read_user() take. Every file in that format passes through it, whether the configuration
// names the file or an operator imports it. Queues and exchanges must come before their bindings.
class RabbitmqItems {
 public:
  enum class Loss : std::uint8_t {
    kHarmless,     // the broker does not need what is left out
    kUnsupported,  // the broker cannot do what the file asks for
  };
  // Called for each item or key that is left out.
  using Note = std::function<void(YamlPlace, Loss, const std::string&)>;
  // Where an item belongs afterwards, if not in a section of the configuration.
  static constexpr std::string_view kLeftOut = "left out";
  static constexpr std::string_view kImplied = "implied";  // every broker has it, or needs none
  static constexpr std::string_view kVhostLimits = "vhost-limits";  // keys: vhost and limits

  explicit RabbitmqItems(Note note) : note_(std::move(note)) {}

  // `section`: where the file has the item, which must be a mapping. Returns where it belongs:
  // a section, or one of the constants above. A parameter becomes one of kLinkSections, one of
  // "operator_policies", or kVhostLimits.
  std::string_view adopt(std::string_view section, YamlNode* item);
  // The keys that the last item lacks, and for which it has a similar one that means nothing.
  const std::set<std::string_view>& misspelt_keys() const { return misspelt_keys_; }

 private:
  using Names = std::initializer_list<std::string_view>;

  void keep_keys(YamlNode* item, std::string_view section, Names keys, Names silent = {});
  void note_misspelt_keys(const YamlNode* mapping, std::span<const std::string_view> known);
  void adopt_vhost(YamlNode* vhost);
  void adopt_user(YamlNode* user);
  bool adopt_topic_permission(YamlNode* permission);
  std::string_view adopt_parameter(YamlNode* parameter);
  bool adopt_policy(YamlNode* policy);
  std::string_view adopt_exchange(YamlNode* exchange);
  bool adopt_queue(YamlNode* queue);
  std::string_view adopt_binding(YamlNode* binding);
  void leave_out(YamlNode* item, const char* kind, Loss loss, const std::string& why);

  const Note note_;
  std::set<std::string_view> misspelt_keys_;
  std::set<std::pair<std::string, std::string>> reported_;                // section and key
  std::set<std::tuple<std::string, std::string, std::string>> left_out_;  // kind, vhost and name
};

// Describes an item of that section. `file` is its file, unless its place names another.
SkippedEntry skipped_entry(std::string_view section, const YamlNode& item, const std::string& file);

// Turns a whole file into sections of our own configuration. Each unsupported item is added to
// *skipped, if that is given, and gets a line in *notices. Keys among `own_keys` stay as they are.
void adopt_rabbitmq_definitions(YamlNode* root, const std::string& file,
                                std::span<const std::string_view> own_keys,
                                std::vector<std::string>* notices,
                                std::vector<SkippedEntry>* skipped = nullptr);

}  // namespace leveret::config
