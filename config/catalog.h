#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "config/metadata_encode.h"

// The definitions that operators manage, in the file or at run time: all but exchanges, queues and
// bindings.

namespace leveret::config {

using CatalogKey = std::array<std::string, 3>;

inline CatalogKey catalog_key(const VhostDefinition& it) {
  return {it.name};
}
inline CatalogKey catalog_key(const UserDefinition& it) {
  return {it.name};
}
inline CatalogKey catalog_key(const PermissionDefinition& it) {
  return {it.vhost, it.user};
}
inline CatalogKey catalog_key(const TopicPermissionDefinition& it) {
  return {it.vhost, it.user, it.exchange};
}
inline CatalogKey catalog_key(const PolicyDefinition& it) {
  return {it.vhost, it.name};
}
inline CatalogKey catalog_key(const ParameterDefinition& it) {
  return {it.vhost, it.component, it.name};
}

template <typename Definition>
struct Keyed : std::map<CatalogKey, Definition> {
  // True: it is new.
  bool put(const Definition& it) { return this->insert_or_assign(catalog_key(it), it).second; }
  // Null: there is none.
  const Definition* get(const CatalogKey& key) const {
    const auto at = this->find(key);
    return at == this->end() ? nullptr : &at->second;
  }
  // Of a file's catalog: it is there, and not just built in.
  bool declares(const CatalogKey& key) const {
    const Definition* it = get(key);
    if constexpr (requires { it->built_in; }) return it != nullptr && !it->built_in;
    return it != nullptr;
  }
  bool remove(const CatalogKey& key) { return this->erase(key) > 0; }
};

struct Catalog {
  Keyed<VhostDefinition> vhosts;
  Keyed<UserDefinition> users;
  Keyed<PermissionDefinition> permissions;
  Keyed<TopicPermissionDefinition> topic_permissions;
  Keyed<PolicyDefinition> policies;
  Keyed<PolicyDefinition> operator_policies;
  Keyed<ParameterDefinition> parameters;

  // Removes what names a user or a vhost that is not there.
  void drop_orphans();
  bool operator==(const Catalog&) const = default;
};

Catalog catalog_of(const Definitions& definitions);
Definitions definitions_of(const Catalog& catalog);
// What was made at run time. Among its parameters are the notes of what built-in was deleted.
Catalog made_at_run_time(const StoredDefinitions& stored);

// What the file declares wins over what was made, and that over what is built in. Orphans stay.
Catalog merged(const Catalog& file, const Catalog& made);

// Changes *made so that `wanted` is in force instead of `now`. If that would change something which
// the file declares, returns its name, such as "user 'app'", and *made is not to be used.
std::optional<std::string> adopt_changes(const Catalog& file, const Catalog& now,
                                         const Catalog& wanted, Catalog* made);

// The rows that take the database from one state of what was made to the next. The row of a vhost
// that goes is not among them: it is removed with the vhost's last exchange.
std::vector<Change> rows_between(const Catalog& made_before, const Catalog& made);

}  // namespace leveret::config
