#include "config/skipped_entries.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "config/model/catalog.h"
#include "config/model/link_sections.h"
#include "protocol/base/spelling.h"

namespace leveret::config {
namespace skipped_entries {
namespace {

using Identity = std::array<std::string, 4>;  // see SkippedEntry

Identity identity_of(const auto& it) {
  if constexpr (requires { it.source; }) {
    return {it.vhost, it.source, it.destination, it.routing_key};
  } else if constexpr (requires { it.user; }) {
    return {it.vhost, it.user};
  } else if constexpr (requires { it.vhost; }) {
    return {it.vhost, it.name};
  } else {
    return {"", it.name};
  }
}

// Unlike the identity, this tells all definitions of a list apart.
std::pair<Identity, std::string> key_of(const auto& it) {
  if constexpr (requires { it.source; }) {
    return {identity_of(it), static_cast<char>(it.destination_kind) + it.arguments};
  } else if constexpr (requires { it.component; }) {
    return {identity_of(it), it.component};
  } else {
    return {identity_of(it), ""};
  }
}

std::optional<Identity> complete_identity(const SkippedEntry& entry) {
  if (!entry.misspelt_keys.empty()) return entry.read_as;
  Identity identity;
  for (std::size_t part = 0; part < identity.size(); ++part) {
    if (!entry.identity.at(part)) return std::nullopt;
    identity.at(part) = *entry.identity.at(part);
  }
  return identity;
}

std::string label_of(const SkippedEntry& entry) {
  std::string label = entry.section;
  for (const auto& part : entry.identity) label += part ? "\n=" + *part : "\n";
  return label + entry.misspelt_keys;
}

// Another name is another object. But a reference to a vhost or a user may be misspelt, and a
// binding may have been edited in any one part.
bool may_be_meant(const SkippedEntry& entry, const Identity& applied) {
  int differences = 0;
  for (std::size_t part = 0; part < applied.size(); ++part) {
    const auto& given = entry.identity.at(part);
    if (!given || *given == applied.at(part)) continue;
    if (!entry.misspelt_keys.empty()) return false;
    const bool is_reference = part == 0 || entry.section == "permissions";
    const bool is_typo =
        is_reference && edit_distance(*given, applied.at(part), /*swap_is_one_edit=*/true) <= 2;
    if (!is_typo && (entry.section != "bindings" || part == 0)) return false;
    ++differences;
  }
  return differences <= 1;
}

class VersionKeeper {
 public:
  VersionKeeper(const Definitions& last, const AppliedState& applied, Configuration& fresh)
      : last_(last),
        unmatched_(applied.unmatched_entries.begin(), applied.unmatched_entries.end()),
        knows_unmatched_(applied.waiting_exchanges.has_value()),
        fresh_(fresh) {}

  // Returns the number of definitions that were added at the end of the list.
  template <typename Definition>
  std::size_t keep(std::string_view section, std::vector<Definition> Definitions::*list) {
    std::vector<SkippedEntry*> entries;
    std::set<Identity> misread;
    for (SkippedEntry& it : fresh_.skipped) {
      if (it.section != section || has_old_typo(it)) continue;
      entries.push_back(&it);
      if (!it.misspelt_keys.empty()) misread.insert(it.read_as);
    }
    if (entries.empty()) return 0;
    std::vector<Definition>& own = fresh_.definitions.*list;
    std::set<std::pair<Identity, std::string>> present;
    for (const Definition& it : own) {
      if (!is_built_in(it) && !misread.contains(identity_of(it))) present.insert(key_of(it));
    }
    std::set<Identity> known;
    std::multimap<Identity, const Definition*> gone;
    for (const Definition& it : last_.*list) {
      if (is_built_in(it) || !is_of_section(it, section)) continue;
      known.insert(identity_of(it));
      if (present.insert(key_of(it)).second) gone.emplace(identity_of(it), &it);
    }
    std::vector<Definition> kept;
    std::set<Identity> replaced;
    const auto stand_for = [&](SkippedEntry* entry) {
      entry->stands_for_last_version = true;
      if (!entry->misspelt_keys.empty()) replaced.insert(entry->read_as);
    };
    std::vector<SkippedEntry*> unknown;
    for (SkippedEntry* entry : entries) {
      const auto identity = complete_identity(*entry);
      const bool is_known = identity && known.contains(*identity);
      // Without its vhost or its routing key, an entry may look like another one.
      if ((!is_known || !entry->misspelt_keys.empty()) && !unmatched_.contains(label_of(*entry)))
        unknown.push_back(entry);
      if (!is_known) continue;
      stand_for(entry);
      while (const auto found = gone.extract(*identity)) kept.push_back(*found.mapped());
    }
    for (SkippedEntry* entry : unknown) {
      std::erase_if(gone, [&](const auto& it) {
        if (!may_be_meant(*entry, it.first)) return false;
        stand_for(entry);
        kept.push_back(*it.second);
        return true;
      });
    }
    std::erase_if(own, [&](const Definition& it) {
      return is_of_section(it, section) && replaced.contains(identity_of(it));
    });
    own.insert(own.end(), kept.begin(), kept.end());
    return kept.size();
  }

 private:
  // A file that has run with a misspelt key must stay open to other changes of that entry.
  bool has_old_typo(const SkippedEntry& entry) const {
    return !entry.misspelt_keys.empty() &&
           (!knows_unmatched_ || unmatched_.contains(label_of(entry)));
  }
  static bool is_built_in(const auto& it) {
    if constexpr (requires { it.built_in; }) return it.built_in;
    return false;
  }
  static bool is_of_section(const auto& it, std::string_view section) {
    if constexpr (requires { it.component; })
      return it.component == find_link_section(section)->component;
    return true;
  }

  const Definitions& last_;
  const std::set<std::string> unmatched_;
  const bool knows_unmatched_;  // Release 0.4.0 and earlier have not stored them.
  Configuration& fresh_;
};

std::string describe(const SkippedEntry& entry) {
  const auto& [vhost, name, destination, key] = entry.identity;
  if (!name) return "an entry of " + entry.section;
  std::string text = "the entry '" + *name + "'";
  if (entry.section == "bindings") text += " to '" + destination.value_or("") + "'";
  text += " of " + entry.section;
  return vhost.value_or("").empty() ? text : text + " in vhost '" + *vhost + "'";
}

}  // namespace
}  // namespace skipped_entries

void keep_last_versions(const Definitions& last, const AppliedState& applied,
                        Configuration* fresh) {
  if (fresh->skipped.empty()) return;
  skipped_entries::VersionKeeper keeper(last, applied, *fresh);
  Definitions& all = fresh->definitions;
  const auto is_built_in = [](const auto& it) { return it.built_in; };
  const std::size_t vhosts = keeper.keep("vhosts", &Definitions::vhosts);
  std::set<std::string> kept_vhosts;
  for (std::size_t at = all.vhosts.size() - vhosts; at < all.vhosts.size(); ++at)
    kept_vhosts.insert(all.vhosts[at].name);
  // The built-in vhost and the default user only stand in for a file that has none.
  std::erase_if(all.vhosts, [&](const auto& it) {
    return it.built_in && !kept_vhosts.empty() &&
           std::ranges::none_of(last.vhosts, [&it](const auto& old) { return old == it; });
  });
  if (keeper.keep("users", &Definitions::users) > 0) {
    std::erase_if(all.users, is_built_in);
    std::erase_if(all.permissions, is_built_in);
    fresh->users_configured = true;
  }
  keeper.keep("permissions", &Definitions::permissions);
  for (const PermissionDefinition& it : last.permissions) {
    if (it.built_in && kept_vhosts.contains(it.vhost)) all.permissions.push_back(it);
  }
  // A permission that has outlived its user must not go to a later user of that name.
  std::set<std::string_view> users;
  for (const UserDefinition& user : all.users) users.insert(user.name);
  std::erase_if(all.permissions, [&users](const auto& it) { return !users.contains(it.user); });
  keeper.keep("policies", &Definitions::policies);
  keeper.keep("operator_policies", &Definitions::operator_policies);
  keeper.keep("exchanges", &Definitions::exchanges);
  keeper.keep("queues", &Definitions::queues);
  keeper.keep("bindings", &Definitions::bindings);
  for (const LinkSection& section : kLinkSections) {
    const std::size_t added = keeper.keep(section.key, &Definitions::parameters);
    for (std::size_t at = all.parameters.size() - added; at < all.parameters.size(); ++at) {
      const CatalogKey key = catalog_key(all.parameters[at]);
      if (last.exported_parameters.contains(key)) all.exported_parameters.insert(key);
    }
  }
}

void report_skipped_entries(Configuration* fresh) {
  constexpr std::size_t kFindingsMax = 100;
  std::erase_if(fresh->findings,
                [](const auto& it) { return std::string_view(it.trouble) == kEntrySkipped; });
  fresh->applied.unmatched_entries.clear();
  using Name = std::array<std::optional<std::string>, 3>;  // section, vhost and name
  std::set<Name> skipped;
  for (const SkippedEntry& it : fresh->skipped) {
    if (it.misspelt_keys.empty()) skipped.insert({it.section, it.identity[0], it.identity[1]});
  }
  std::set<std::string_view> places;
  for (const SkippedEntry& it : fresh->skipped) {
    if (!it.stands_for_last_version)
      fresh->applied.unmatched_entries.push_back(skipped_entries::label_of(it));
    if (!it.stands_for_last_version && !it.misspelt_keys.empty()) continue;
    const auto& [vhost, name, destination, key] = it.identity;
    const auto is_skipped = [&skipped](const Name& other) { return skipped.contains(other); };
    const bool is_dependent =
        (it.section != "vhosts" && is_skipped({"vhosts", "", vhost})) ||
        (it.section == "permissions" && is_skipped({"users", "", name})) ||
        (it.section == "bindings" &&
         (is_skipped({"exchanges", vhost, name}) || is_skipped({"exchanges", vhost, destination}) ||
          is_skipped({"queues", vhost, destination})));
    if (is_dependent || !places.insert(it.place).second || places.size() > kFindingsMax) continue;
    // The reason may quote a secret, so only the log has it.
    fresh->findings.push_back(
        {kEntrySkipped,
         it.place + skipped_entries::describe(it) + " cannot be read, and " +
             (it.stands_for_last_version ? "keeps its last applied version" : "is not in effect")});
  }
}

}  // namespace leveret::config
