#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "config/metadata/metadata_encode.h"
#include "protocol/base/shared_map.h"

// The definitions that operators manage in the file or at run time: everything except exchanges,
// queues and bindings.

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
struct Keyed : SharedMap<CatalogKey, Definition> {
  // Returns true if the key is new.
  bool put(const Definition& it) { return this->set(catalog_key(it), it); }
  // For the catalog of a file: whether the file itself declares this key. Built-in ones do not
  // count.
  bool declares(const CatalogKey& key) const {
    const Definition* it = this->get(key);
    if constexpr (requires { it->built_in; }) return it != nullptr && !it->built_in;
    return it != nullptr;
  }
  // The definitions whose keys begin with the first `parts` parts of `key`, in order. The other
  // parts of `key` must be empty.
  std::vector<const Definition*> starting_with(const CatalogKey& key, std::size_t parts) const {
    std::vector<const Definition*> found;
    for (auto at = this->lower_bound(key); at != this->end(); ++at) {
      if (!std::equal(key.data(), key.data() + parts, at->first.data())) break;
      found.push_back(&at->second);
    }
    return found;
  }
  // Removes what starting_with() finds. Returns false if that is nothing.
  bool remove_starting_with(const CatalogKey& key, std::size_t parts) {
    const std::vector<const Definition*> found = starting_with(key, parts);
    for (const Definition* it : found) this->remove(catalog_key(*it));
    return !found.empty();
  }
};

// A copy takes constant time, and a change logarithmic time; see SharedMap.
struct Catalog {
  Keyed<VhostDefinition> vhosts;
  Keyed<UserDefinition> users;
  Keyed<PermissionDefinition> permissions;
  Keyed<TopicPermissionDefinition> topic_permissions;
  Keyed<PolicyDefinition> policies;
  Keyed<PolicyDefinition> operator_policies;
  Keyed<ParameterDefinition> parameters;

  // Removes the orphans: definitions that refer to a missing user or vhost.
  void drop_orphans();
  // The same for a changed copy of `before`, which has no orphans. Visits only the changes.
  void drop_orphans_since(const Catalog& before);
  bool operator==(const Catalog&) const = default;
};

Catalog catalog_of(const Definitions& definitions);
Definitions definitions_of(const Catalog& catalog);
// Returns the definitions that were created at run time. Its parameters also record which built-in
// definitions were deleted.
Catalog made_at_run_time(const StoredDefinitions& stored);

// Merges two catalogs. The file's definitions win over those created at run time, which win over
// the built-in ones. Orphans are kept.
Catalog merged(const Catalog& file, const Catalog& made);

// Returns what is left of `made` when the file changes from `last` to `file`. The file takes over
// what it declares, except for vhosts, so a later removal uncovers nothing. A removed user loses
// all permissions, and a new default password replaces one that was set at run time.
Catalog left_by_file(const Catalog& last, const Catalog& file, Catalog made);

// Returns the definitions of `all` that `in_force` lacks because their user or vhost is missing.
Catalog orphans_of(const Catalog& all, const Catalog& in_force);

// The parts of a broker's catalog that a change at run time affects.
struct CatalogState {
  Catalog in_force;
  Catalog made;     // created at run time, and stored
  Catalog orphans;  // see orphans_of()
};

// Updates *state so that `wanted`, a changed copy of the catalog in force, takes effect. If that
// would change a definition of the file, returns its name, such as "user 'app'", and *state must be
// discarded. Takes time in proportion to the changes.
std::optional<std::string> adopt_changes(const Catalog& file, Catalog wanted, CatalogState* state);

// Whether the publish rate limit of some user or vhost differs.
bool publish_limits_differ(const Catalog& before, const Catalog& after);

// The global parameter that identifies a broker's data. It is made at the first start.
inline constexpr const char* kClusterIdParameter = "internal_cluster_id";
// Empty: there is no such global parameter, or its value is not text.
std::string global_text(const Catalog& catalog, const std::string& name);

// Returns the row changes that turn the stored `made_before` into `made`. The row of a deleted
// vhost is not among them, because it is removed with the vhost's last exchange.
std::vector<Change> rows_between(const Catalog& made_before, const Catalog& made);

}  // namespace leveret::config
