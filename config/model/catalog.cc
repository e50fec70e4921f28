#include "config/model/catalog.h"

#include <utility>

#include "protocol/field_table.h"

namespace leveret::config {
namespace {

// Values that have no column in the database are stored as parameters of these components.
constexpr const char* kVhostExtras = "vhost";
constexpr const char* kDeletedPrefix = "deleted built-in ";

// Calls visit(name, put, the member of each catalog...) for every kind.
template <typename Visit, typename... Catalogs>
void each_kind(Visit visit, Catalogs&... of) {
  visit("vhost", put_vhost, of.vhosts...);
  visit("user", put_user, of.users...);
  visit("permission", put_permission, of.permissions...);
  visit("topic permission", put_topic_permission, of.topic_permissions...);
  visit("policy", put_policy, of.policies...);
  visit("operator policy", put_operator_policy, of.operator_policies...);
  visit("parameter", put_parameter, of.parameters...);
}

template <typename Definition>
Definition as_made(Definition definition) {
  if constexpr (requires { definition.built_in; }) definition.built_in = false;
  return definition;
}

template <typename Definition>
bool differ_only_in_tracing([[maybe_unused]] const Definition* old,
                            [[maybe_unused]] const Definition* fresh) {
  if constexpr (requires { old->tracing; }) {
    if (old == nullptr || fresh == nullptr) return false;
    Definition switched = *old;
    switched.tracing = fresh->tracing;
    return switched == *fresh;
  }
  return false;
}

ParameterDefinition deletion_note(const std::string& kind, const CatalogKey& key) {
  return {key[0], kDeletedPrefix + kind, key[1], ""};
}

std::string catalog_text(const std::string& kind, const CatalogKey& key) {
  if (key[1].empty()) return kind + " '" + key[0] + "'";
  const std::string where = "' in vhost '" + key[0] + "'";
  if (kind == "parameter") return key[1] + " '" + key[2] + where;
  return kind + (kind.ends_with("permission") ? " of user '" : " '") + key[1] + where;
}

// `vhost` is null for a vhost that does not exist, which has no extras.
Keyed<ParameterDefinition> vhost_extras(const VhostDefinition* vhost) {
  Keyed<ParameterDefinition> extras;
  if (vhost == nullptr) return extras;
  if (vhost->protected_from_deletion) extras.put({vhost->name, kVhostExtras, "protected", ""});
  if (vhost->tracing) extras.put({vhost->name, kVhostExtras, "tracing", ""});
  if (!vhost->default_queue_type.empty())
    extras.put({vhost->name, kVhostExtras, "default_queue_type", vhost->default_queue_type});
  return extras;
}

template <typename Definition>
bool is_orphan([[maybe_unused]] const Catalog& catalog, [[maybe_unused]] const Definition& it) {
  if constexpr (requires { it.user; }) {
    if (!catalog.users.contains({it.user})) return true;
  }
  if constexpr (requires { it.vhost; }) {
    if (!it.vhost.empty() && !catalog.vhosts.contains({it.vhost})) return true;
  }
  return false;
}

template <typename Definition>
std::vector<std::string> removed_names(const Keyed<Definition>& before,
                                       const Keyed<Definition>& after) {
  std::vector<std::string> names;
  each_difference(before, after, [&](const CatalogKey& key, const auto*, const auto* fresh) {
    if (fresh == nullptr) names.push_back(key[0]);
  });
  return names;
}

}  // namespace

void Catalog::drop_orphans() {
  const auto drop = [this](auto, auto, auto& keyed) {
    keyed.remove_if([this](const auto& entry) { return is_orphan(*this, entry.second); });
  };
  each_kind(drop, *this);
}

void Catalog::drop_orphans_since(const Catalog& before) {
  const std::vector<std::string> users_gone = removed_names(before.users, users);
  // With many users in many vhosts, one pass over the permissions is shorter.
  if (users_gone.size() > 1 && users_gone.size() * vhosts.size() > permissions.size())
    return drop_orphans();
  for (const std::string& user : users_gone) {
    for (const auto& [key, vhost] : vhosts) {
      permissions.remove({vhost.name, user});
      topic_permissions.remove_starting_with({vhost.name, user}, 2);
    }
  }
  for (const std::string& vhost : removed_names(before.vhosts, vhosts)) {
    permissions.remove_starting_with({vhost}, 1);
    topic_permissions.remove_starting_with({vhost}, 1);
    policies.remove_starting_with({vhost}, 1);
    operator_policies.remove_starting_with({vhost}, 1);
    parameters.remove_starting_with({vhost}, 1);
  }
  const auto drop_new = [this](auto, auto, const auto& old, auto& keyed) {
    each_difference(old, keyed, [&](const CatalogKey& key, const auto*, const auto* fresh) {
      if (fresh != nullptr && is_orphan(*this, *fresh)) keyed.remove(key);
    });
  };
  each_kind(drop_new, before, *this);
}

Catalog catalog_of(const Definitions& definitions) {
  Catalog catalog;
  const auto copy = [](auto, auto, const auto& list, auto& keyed) {
    for (const auto& definition : list) keyed.put(definition);
  };
  each_kind(copy, definitions, catalog);
  return catalog;
}

Definitions definitions_of(const Catalog& catalog) {
  Definitions definitions;
  const auto copy = [](auto, auto, const auto& keyed, auto& list) {
    for (const auto& entry : keyed) list.push_back(entry.second);
  };
  each_kind(copy, catalog, definitions);
  return definitions;
}

Catalog made_at_run_time(const StoredDefinitions& stored) {
  Catalog made;
  const auto copy = [](auto, auto, const auto& rows, auto& keyed) {
    for (const auto& row : rows) {
      if (row.origin == Origin::kClient) keyed.put(row.definition);
    }
  };
  each_kind(copy, stored, made);
  const Keyed<VhostDefinition> rows = made.vhosts;
  for (const auto& [key, row] : rows) {
    VhostDefinition vhost = row;
    vhost.protected_from_deletion = made.parameters.remove({vhost.name, kVhostExtras, "protected"});
    vhost.tracing = made.parameters.remove({vhost.name, kVhostExtras, "tracing"});
    const CatalogKey type{vhost.name, kVhostExtras, "default_queue_type"};
    if (const auto* given = made.parameters.get(type)) vhost.default_queue_type = given->value;
    made.parameters.remove(type);
    made.vhosts.put(vhost);
  }
  return made;
}

Catalog merged(const Catalog& file, const Catalog& made) {
  Catalog all = made;
  all.parameters.remove_if(
      [](const auto& entry) { return entry.second.component.starts_with(kDeletedPrefix); });
  const auto add = [&made](const char* kind, auto, const auto& declared, auto& keyed) {
    for (const auto& [key, definition] : declared) {
      if (declared.declares(key) || (!keyed.contains(key) && !made.parameters.contains(catalog_key(
                                                                 deletion_note(kind, key))))) {
        keyed.put(definition);
      }
    }
  };
  each_kind(add, file, all);
  return all;
}

Catalog left_by_file(const Catalog& last, const Catalog& file, Catalog made) {
  const Keyed<VhostDefinition> vhosts = made.vhosts;
  // Earlier releases have only hidden what `last` declares.
  const auto take_over = [](auto, auto, const auto& old, const auto& fresh, auto& own) {
    own.remove_if(
        [&](const auto& it) { return old.declares(it.first) || fresh.declares(it.first); });
  };
  each_kind(take_over, last, file, made);
  made.vhosts = vhosts;
  const auto is_of_removed_user = [&](const auto& it) {
    return last.users.declares({it.second.user}) && !file.users.contains({it.second.user});
  };
  made.permissions.remove_if(is_of_removed_user);
  made.topic_permissions.remove_if(is_of_removed_user);
  for (const auto& [key, user] : file.users) {
    const UserDefinition* old = last.users.get(key);
    const UserDefinition* own = made.users.get(key);
    if (old == nullptr || own == nullptr || old->password_hash == user.password_hash ||
        user.password.text == "guest")
      continue;
    UserDefinition changed = *own;
    changed.password_hash = user.password_hash;
    changed.hashing_algorithm = user.hashing_algorithm;
    made.users.put(changed);
  }
  return made;
}

Catalog orphans_of(const Catalog& all, const Catalog& in_force) {
  Catalog orphans;
  const auto collect = [](auto, auto, const auto& with, const auto& without, auto& keyed) {
    each_difference(with, without, [&](const CatalogKey&, const auto* old, const auto* fresh) {
      if (old != nullptr && fresh == nullptr) keyed.put(*old);
    });
  };
  each_kind(collect, all, in_force, orphans);
  orphans.vhosts = {};
  return orphans;
}

std::optional<std::string> adopt_changes(const Catalog& file, Catalog wanted, CatalogState* state) {
  Catalog& now = state->in_force;
  wanted.drop_orphans_since(now);
  const bool has_new_owner =
      wanted.users.size() > now.users.size() || wanted.vhosts.size() > now.vhosts.size();
  std::optional<std::string> declared;
  const auto store = [&](const char* kind, const auto& of_file, auto& own, const CatalogKey& key,
                         const auto* fresh) {
    if (of_file.declares(key)) {
      if (!declared) declared = catalog_text(kind, key);
    } else if (fresh != nullptr) {
      own.put(as_made(*fresh));
    } else {
      own.remove(key);
      if (of_file.contains(key)) state->made.parameters.put(deletion_note(kind, key));
    }
  };
  const auto adopt = [&](const char* kind, auto, const auto& of_file, auto& in_force,
                         const auto& after, auto& own) {
    each_difference(in_force, after, [&](const CatalogKey& key, const auto* old, const auto* it) {
      if (old != nullptr && it != nullptr && as_made(*old) == as_made(*it)) return;
      // Tracing can be switched in a vhost of the file, too. That lasts until the file is read
      // again.
      if (!of_file.declares(key) || !differ_only_in_tracing(old, it))
        store(kind, of_file, own, key, it);
      it != nullptr ? in_force.put(as_made(*it)) : in_force.remove(key);
    });
  };
  each_kind(adopt, file, now, wanted, state->made);
  if (!has_new_owner) return declared;
  // Orphans remain when a user or vhost is removed from the file. A new user or vhost with the same
  // name must not inherit them.
  const auto disown = [&](const char* kind, auto, const auto& of_file, const auto& in_force,
                          auto& orphans, auto& own) {
    orphans.remove_if([&](const auto& entry) {
      if (is_orphan(now, entry.second)) return false;
      const auto* replacement = in_force.get(entry.first);
      if (replacement == nullptr) store(kind, of_file, own, entry.first, replacement);
      return true;
    });
  };
  each_kind(disown, file, now, state->orphans, state->made);
  return declared;
}

bool publish_limits_differ(const Catalog& before, const Catalog& after) {
  bool differ = false;
  const auto compare = [&differ](const CatalogKey&, const auto* old, const auto* fresh) {
    const auto of = [](const auto* it) {
      return it == nullptr ? PublishLimits() : it->limits.publish;
    };
    differ = differ || of(old) != of(fresh);
  };
  each_difference(before.users, after.users, compare);
  each_difference(before.vhosts, after.vhosts, compare);
  return differ;
}

std::string global_text(const Catalog& catalog, const std::string& name) {
  const auto* parameter = catalog.parameters.get({"", ParameterDefinition::kGlobal, name});
  if (parameter == nullptr) return "";
  return std::string(protocol::FieldTable(parameter->value).string_or("value"));
}

std::vector<Change> rows_between(const Catalog& made_before, const Catalog& made) {
  std::vector<Change> rows;
  const auto compare = [&rows](auto, auto put_row, const auto& before, const auto& after) {
    each_difference(before, after, [&](const CatalogKey&, const auto* old, const auto* fresh) {
      Change row = put_row(fresh != nullptr ? *fresh : *old, Origin::kClient);
      row.remove = fresh == nullptr;
      if (!row.remove || row.kind != Kind::kVhost) rows.push_back(std::move(row));
    });
  };
  each_kind(compare, made_before, made);
  each_difference(made_before.vhosts, made.vhosts,
                  [&](const CatalogKey&, const auto* old, const auto* fresh) {
                    compare("", put_parameter, vhost_extras(old), vhost_extras(fresh));
                  });
  return rows;
}

}  // namespace leveret::config
