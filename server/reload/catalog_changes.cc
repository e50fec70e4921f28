#include "server/reload/catalog_changes.h"

#include <fmt/ranges.h>
#include <map>
#include <string>

#include "config/model/policy.h"
#include "config/model/setting_table.h"
#include "config/model/vhost_limits.h"

namespace leveret::server {

namespace {

// By key. A value that is not set is left out.
class PlanValues : public std::map<std::string, std::string> {
 public:
  PlanValues() = default;
  explicit PlanValues(const config::VhostDefinition& it) {
    put("description", it.description);
    put_tags(it.tags);
    put("default_queue_type", it.default_queue_type);
    put("protected_from_deletion", it.protected_from_deletion ? "true" : "");
    put("tracing", it.tracing ? "true" : "");
    for (const config::VhostLimitKey& key : config::kVhostLimitKeys)
      put_limit(key.yaml_key, it.limits.*key.member);
    put_publish_limits(it.limits.publish);
  }
  explicit PlanValues(const config::UserDefinition& it) {
    put("password", it.password_hash);
    put_tags(it.tags);
    put_limit("max_channels", it.limits.max_channels);
    put_limit("max_connections", it.limits.max_connections);
    put_publish_limits(it.limits.publish);
  }
  explicit PlanValues(const config::PermissionDefinition& it) {
    put_pattern("configure", it.configure);
    put_pattern("write", it.write);
    put_pattern("read", it.read);
  }
  explicit PlanValues(const config::TopicPermissionDefinition& it) {
    put_pattern("write to " + it.exchange, it.write);
    put_pattern("read from " + it.exchange, it.read);
  }
  explicit PlanValues(const config::PolicyDefinition& it) {
    put_table(protocol::FieldTable(it.definition));
    put_pattern("pattern", it.pattern);
    put("apply-to", std::string(config::kApplyToNames.at(static_cast<std::size_t>(it.apply_to))));
    put("priority", it.priority == 0 ? "" : std::to_string(it.priority));
    put("merge", it.merge ? "true" : "");
  }
  explicit PlanValues(const config::ParameterDefinition& it) {
    const auto value = protocol::FieldTable(it.value).find("value");
    if (value && value->table() && it.configures_links()) {
      put_table(*value->table());
    } else if (value) {
      put("value", std::string(value->payload));
    }
  }

  static bool is_secret(std::string_view key) {
    return key == "password" || key == "value" || key.ends_with("uri");
  }

 private:
  void put(const std::string& key, const std::string& value) {
    if (!value.empty()) emplace(key, value);
  }
  void put_pattern(const std::string& key, const std::string& value) {
    put(key, "'" + value + "'");
  }
  void put_tags(const std::vector<std::string>& tags) {
    if (!tags.empty()) put("tags", fmt::format("[{}]", fmt::join(tags, ", ")));
  }
  void put_limit(const std::string& key, std::int64_t limit) {
    if (limit >= 0) put(key, std::to_string(limit));
  }
  void put_publish_limits(const config::PublishLimits& limits) {
    put_limit("max_publish_rate", limits.max_rate);
    put_limit("max_publish_bytes_rate", limits.max_bytes_rate);
  }
  void put_table(protocol::FieldTable table) {
    for (const auto& [key, value] : table) {
      emplace(key, is_secret(key) ? std::string(value.payload)
                                  : config::describe_setting_value(key, value));
    }
  }
};

std::string describe_value_changes(PlanValues before, PlanValues after) {
  for (const auto& [key, value] : before) after.emplace(key, "none");
  std::vector<std::string> parts;
  for (const auto& [key, value] : after) {
    const std::string& old = before.emplace(key, "none").first->second;
    if (old == value) continue;
    parts.push_back(PlanValues::is_secret(key) ? key + " changed"
                                               : fmt::format("{} {} -> {}", key, old, value));
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

std::string describe_values(const PlanValues& values) {
  std::vector<std::string> parts;
  for (const auto& [key, value] : values) {
    if (!PlanValues::is_secret(key)) parts.push_back(fmt::format("{} {}", key, value));
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

template <typename Definition>
std::string name_in_plan(std::string_view kind, const Definition& it) {
  if constexpr (requires { it.pattern; }) {
    return describe_definition(kind, it.vhost, it.name);
  } else if constexpr (requires { it.component; }) {
    return describe_definition(it.component + " " + std::string(kind), it.vhost, it.name);
  } else if constexpr (requires { it.user; }) {
    return describe_definition(kind, it.vhost, it.user);
  } else {
    return describe_definition(kind, "", it.name);
  }
}

}  // namespace

void report_catalog_changes(const config::Catalog& before, const config::Catalog& after,
                            ReloadReport* report) {
  const auto compare = [&](std::string_view kind, auto member) {
    each_difference(before.*member, after.*member,
                    [&](const auto&, const auto* old, const auto* fresh) {
                      const auto& any = fresh != nullptr ? *fresh : *old;
                      const bool is_change = old != nullptr && fresh != nullptr;
                      const std::string values =
                          is_change ? describe_value_changes(PlanValues(*old), PlanValues(*fresh))
                                    : describe_values(PlanValues(any));
                      if (is_change && values.empty()) return;
                      report->add(is_change        ? "change"
                                  : old == nullptr ? "add"
                                                   : "remove",
                                  name_in_plan(kind, any) + (values.empty() ? "" : ": " + values));
                    });
  };
  compare("vhost", &config::Catalog::vhosts);
  compare("user", &config::Catalog::users);
  compare("permissions of user", &config::Catalog::permissions);
  compare("topic permissions of user", &config::Catalog::topic_permissions);
  compare("policy", &config::Catalog::policies);
  compare("operator policy", &config::Catalog::operator_policies);
  compare("parameter", &config::Catalog::parameters);
}

}  // namespace leveret::server
