#include "config/catalog.h"

#include <utility>

namespace leveret::config {
namespace {

// Components of parameters that hold what has no column.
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

// Calls visit(key, before, after) where the two differ; one that is missing is null.
template <typename Definition, typename Visit>
void each_difference(const Keyed<Definition>& before, const Keyed<Definition>& after, Visit visit) {
  const Definition* none = nullptr;
  auto a = before.begin();
  auto b = after.begin();
  while (a != before.end() || b != after.end()) {
    if (a != before.end() && b != after.end() && a->first == b->first) {
      if (a->second != b->second) visit(a->first, &a->second, &b->second);
      ++a, ++b;
    } else if (b == after.end() || (a != before.end() && a->first < b->first)) {
      visit(a->first, &a->second, none);
      ++a;
    } else {
      visit(b->first, none, &b->second);
      ++b;
    }
  }
}

template <typename Definition>
Definition as_made(Definition definition) {
  if constexpr (requires { definition.built_in; }) definition.built_in = false;
  return definition;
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

Keyed<ParameterDefinition> vhost_extras(const Catalog& catalog) {
  Keyed<ParameterDefinition> extras;
  for (const auto& [key, vhost] : catalog.vhosts) {
    if (vhost.protected_from_deletion) extras.put({vhost.name, kVhostExtras, "protected", ""});
    if (vhost.default_queue_type.empty()) continue;
    extras.put({vhost.name, kVhostExtras, "default_queue_type", vhost.default_queue_type});
  }
  return extras;
}

}  // namespace

void Catalog::drop_orphans() {
  const auto lacks_vhost = [this](const auto& entry) {
    return !entry.second.vhost.empty() && vhosts.get({entry.second.vhost}) == nullptr;
  };
  const auto lacks_either = [&](const auto& entry) {
    return lacks_vhost(entry) || users.get({entry.second.user}) == nullptr;
  };
  std::erase_if(permissions, lacks_either);
  std::erase_if(topic_permissions, lacks_either);
  std::erase_if(policies, lacks_vhost);
  std::erase_if(operator_policies, lacks_vhost);
  std::erase_if(parameters, lacks_vhost);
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
  for (auto& [key, vhost] : made.vhosts) {
    vhost.protected_from_deletion = made.parameters.remove({vhost.name, kVhostExtras, "protected"});
    const auto type = made.parameters.extract({vhost.name, kVhostExtras, "default_queue_type"});
    if (type) vhost.default_queue_type = type.mapped().value;
  }
  return made;
}

Catalog merged(const Catalog& file, const Catalog& made) {
  Catalog all = made;
  std::erase_if(all.parameters, [](const auto& entry) {
    return entry.second.component.starts_with(kDeletedPrefix);
  });
  const auto add = [&made](const char* kind, auto, const auto& declared, auto& keyed) {
    for (const auto& [key, definition] : declared) {
      if (declared.declares(key)) {
        keyed.put(definition);
      } else if (!made.parameters.contains(catalog_key(deletion_note(kind, key)))) {
        keyed.emplace(key, definition);
      }
    }
  };
  each_kind(add, file, all);
  return all;
}

std::optional<std::string> adopt_changes(const Catalog& file, const Catalog& now,
                                         const Catalog& wanted, Catalog* made) {
  std::optional<std::string> declared;
  const auto adopt = [&](const char* kind, auto, const auto& of_file, const auto& before,
                         const auto& after, auto& own) {
    each_difference(before, after, [&](const CatalogKey& key, const auto* old, const auto* fresh) {
      if (old != nullptr && fresh != nullptr && as_made(*old) == as_made(*fresh)) return;
      if (of_file.declares(key)) {
        if (!declared) declared = catalog_text(kind, key);
      } else if (fresh != nullptr) {
        own.put(as_made(*fresh));
      } else {
        own.remove(key);
        if (of_file.contains(key)) made->parameters.put(deletion_note(kind, key));
      }
    });
  };
  each_kind(adopt, file, now, wanted, *made);
  if (wanted.users.size() <= now.users.size() && wanted.vhosts.size() <= now.vhosts.size())
    return declared;
  // A new user or vhost must not inherit what one of its name has left behind in leaving the file.
  Catalog result = merged(file, *made);
  for (const auto& [key, vhost] : wanted.vhosts) result.vhosts.put(vhost);
  result.drop_orphans();
  each_kind(adopt, file, result, wanted, *made);
  return declared;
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
  compare("", put_parameter, vhost_extras(made_before), vhost_extras(made));
  return rows;
}

}  // namespace leveret::config
