#include "config/metadata/configured_names.h"

#include <map>

namespace leveret::config {
namespace {

constexpr Origin kFile = Origin::kConfiguration;

// Rows that have nothing but their key and their origin.
std::vector<Change> name_rows(const Definitions& definitions) {
  std::vector<Change> rows;
  for (const UserDefinition& user : definitions.users) {
    UserDefinition name;
    name.name = user.name;
    rows.push_back(put_user(name, kFile));
  }
  for (const PermissionDefinition& permission : definitions.permissions) {
    rows.push_back(put_permission({permission.user, permission.vhost, "", "", ""}, kFile));
  }
  for (const TopicPermissionDefinition& permission : definitions.topic_permissions) {
    rows.push_back(put_topic_permission(
        {permission.user, permission.vhost, permission.exchange, "", ""}, kFile));
  }
  const auto name_of = [](const PolicyDefinition& policy) {
    PolicyDefinition name;
    name.vhost = policy.vhost;
    name.name = policy.name;
    return name;
  };
  for (const PolicyDefinition& policy : definitions.policies) {
    rows.push_back(put_policy(name_of(policy), kFile));
  }
  for (const PolicyDefinition& policy : definitions.operator_policies) {
    rows.push_back(put_operator_policy(name_of(policy), kFile));
  }
  return rows;
}

Row key_of(const Change& put) {
  return config::key_of(table_of(put.kind).name, put.row);
}

std::string to_text(Kind kind, const Row& key) {
  const auto column = [&key](std::size_t index) {
    return "'" + std::get<std::string>(key.at(index)) + "'";
  };
  switch (kind) {
    case Kind::kUser:
      return "user " + column(0);
    case Kind::kPermission:
      return "the permission of user " + column(0) + " in vhost " + column(1);
    case Kind::kTopicPermission:
      return "the topic permission of user " + column(0) + " for exchange " + column(2) +
             " in vhost " + column(1);
    case Kind::kOperatorPolicy:
      return "operator policy " + column(1) + " in vhost " + column(0);
    default:
      return "policy " + column(1) + " in vhost " + column(0);
  }
}

}  // namespace

ConfiguredNames::ConfiguredNames(const StoredDefinitions& stored) {
  const auto take = [this](const auto& items, auto put) {
    for (const auto& [definition, origin] : items) {
      const Change row = put(definition, origin);
      (origin == kFile ? of_file_ : of_clients_).emplace(row.kind, key_of(row));
    }
  };
  take(stored.users, put_user);
  take(stored.permissions, put_permission);
  take(stored.topic_permissions, put_topic_permission);
  take(stored.policies, put_policy);
  take(stored.operator_policies, put_operator_policy);
}

ConfiguredNames::Difference ConfiguredNames::follow(const Definitions& file) {
  std::map<Name, Change> now;
  for (Change& put : name_rows(file)) {
    Name name{put.kind, key_of(put)};
    if (!of_clients_.contains(name)) now.emplace(std::move(name), std::move(put));
  }
  Difference result;
  for (const auto& name : of_file_) {
    if (now.contains(name)) continue;
    result.gone.push_back(to_text(name.first, name.second));
    result.changes.push_back({name.first, true, name.second});
  }
  std::set<Name> names;
  for (auto& [name, put] : now) {
    if (!of_file_.contains(name)) result.changes.push_back(std::move(put));
    names.insert(name);
  }
  of_file_ = std::move(names);
  return result;
}

void ConfiguredNames::note(const Change& change) {
  const Name name{change.kind, key_of(change)};
  of_file_.erase(name);
  of_clients_.erase(name);
  if (!change.remove) of_clients_.insert(name);
}

}  // namespace leveret::config
