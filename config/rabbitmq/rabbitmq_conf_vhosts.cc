#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "config/model/policy.h"
#include "config/model/vhost_limits.h"
#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "config/yaml/yaml_reader.h"
#include "config/yaml/yaml_users.h"
#include "protocol/base/words.h"
#include "protocol/field_table.h"

// The keys of rabbitmq.conf that say what a new vhost gets.

namespace leveret::config {
namespace {

// The keys PREFIX.NAME.* of one NAME.
class ConfGroup {
 public:
  ConfGroup(ConfSettings& conf, const std::string& prefix, const std::string& name)
      : conf_(conf), name_(name), prefix_(prefix + name + ".") {}

  const std::string& name() const { return name_; }
  // The value is valid as long as this object.
  std::optional<YamlValue> take(const std::string& key) {
    const ConfSetting* setting = conf_.take(prefix_ + key);
    if (setting == nullptr) return std::nullopt;
    return YamlValue(conf_.name(), nodes_.emplace_back(conf_scalar(*setting)), setting->key);
  }
  std::string pattern_or_all(const std::string& key) {
    const auto value = take(key);
    return value ? value->pattern() : ".*";
  }
  Pattern vhosts(const std::string& key) {
    std::string error;
    return Pattern::compile(pattern_or_all(key), &error).value_or(Pattern());
  }

 private:
  ConfSettings& conf_;
  const std::string name_, prefix_;
  std::deque<YamlNode> nodes_;
};

std::deque<ConfGroup> conf_groups(ConfSettings& conf, const std::string& prefix) {
  std::set<std::string> names;
  for (const ConfSetting* setting : conf.rest()) {
    if (!setting->key.starts_with(prefix)) continue;
    const auto [name, key] = split_at(std::string_view(setting->key).substr(prefix.size()), '.');
    if (!name.empty() && name.size() <= UINT8_MAX && !key.empty()) names.emplace(name);
  }
  std::deque<ConfGroup> groups;
  for (const std::string& name : names) groups.emplace_back(conf, prefix, name);
  return groups;
}

// Unlike YAML, a rabbitmq.conf has weeks.
std::int64_t read_conf_duration_ms(const YamlValue& value) {
  constexpr std::int64_t kWeekMs = 604'800'000;
  const std::string text = value.text();
  const auto weeks = whole_number<std::uint16_t>(text.substr(0, text.size() - 1));
  return weeks && text.ends_with('w') ? *weeks * kWeekMs
                                      : value.duration_ms(INT64_MAX, /*bare_unit_ms=*/1);
}

VhostDefaults::ForPolicy read_default_policy(ConfGroup& group) {
  PolicyDefinition policy;
  policy.name = group.name();
  policy.pattern = group.pattern_or_all("queue_pattern");
  const auto kind = group.take("apply_to");
  policy.apply_to = kind ? static_cast<ApplyTo>(kind->choice(kApplyToNames)) : ApplyTo::kQueues;
  for (std::string key :
       {"expires", "message_ttl", "max_length", "max_length_bytes", "delivery_limit"}) {
    const auto value = group.take(key);
    if (!value) continue;
    const std::int64_t number =
        key == "expires" || key == "message_ttl" ? read_conf_duration_ms(*value)
        : key == "max_length_bytes" ? static_cast<std::int64_t>(value->size(1, INT64_MAX))
                                    : value->integer(1, INT64_MAX);
    std::ranges::replace(key, '_', '-');
    const std::string entry = protocol::FieldTableBuilder().int64(key, number).take();
    if (const auto error = validate_policy_entries(protocol::FieldTable(entry), true))
      value->fail(error->plain);
    policy.definition += entry;
  }
  return {group.vhosts("vhost_pattern"), std::move(policy)};
}

VhostDefaults::ForUser read_user_of_vhosts(ConfGroup& group) {
  UserDefinition user{group.name(), "", std::string(kSaltedSha256), {"monitoring"}, {}};
  if (const auto password = group.take("password"); password && !password->text().empty())
    set_configured_password(password->text(), &user);
  if (const auto tags = group.take("tags")) user.tags = split_words(tags->text(), ", ");
  return {group.vhosts("vhost_pattern"),
          std::move(user),
          {group.name(), "", group.pattern_or_all("configure"), group.pattern_or_all("write"),
           group.pattern_or_all("read")}};
}

}  // namespace

VhostDefaults read_vhost_defaults(ConfSettings& conf) {
  VhostDefaults defaults;
  for (ConfGroup& group : conf_groups(conf, "default_limits.vhosts.")) {
    VhostDefaults::ForLimits entry{group.vhosts("pattern"), {}};
    for (const VhostLimitKey& key : kVhostLimitKeys) {
      if (const auto value = group.take(key.yaml_key))
        entry.limits.*key.member = value->integer(-1, key.is_size ? INT64_MAX : INT32_MAX);
    }
    defaults.limits.push_back(std::move(entry));
  }
  for (ConfGroup& group : conf_groups(conf, "default_policies.operator.")) {
    VhostDefaults::ForPolicy entry = read_default_policy(group);
    if (!entry.policy.definition.empty()) defaults.policies.push_back(std::move(entry));
  }
  for (ConfGroup& group : conf_groups(conf, "default_users."))
    defaults.users.push_back(read_user_of_vhosts(group));
  return defaults;
}

}  // namespace leveret::config
