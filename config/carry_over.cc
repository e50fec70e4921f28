#include "config/carry_over.h"

#include <algorithm>
#include <map>
#include <set>

#include "config/ldap/activation.h"
#include "config/metadata/configured_names.h"
#include "config/metadata/remembered_row.h"
#include "config/model/password.h"
#include "config/skipped_entries.h"
#include "config/yaml/included_definitions.h"
#include "config/yaml/yaml_users.h"
#include "protocol/base/words.h"

namespace leveret::config {
namespace {

constexpr const char* kHowToForget = ", or start once with --forget-configuration";

bool has_guest_password(const UserDefinition& user) {
  return verify_password(user, "guest");
}

bool is_stock_guest(const UserDefinition& user) {
  return user.name == kDefaultUserName && has_guest_password(user);
}

// Null: the configuration lists its users, or has none.
const UserDefinition* default_user_of(const Configuration& configuration) {
  const std::vector<UserDefinition>& users = configuration.definitions.users;
  return configuration.users_configured || users.empty() ? nullptr : &users.front();
}

// Whether the default user had a chosen name or password, which is no longer given.
bool lacks_default_login(const Configuration& last, const Configuration& fresh) {
  const UserDefinition* before = default_user_of(last);
  if (before == nullptr || fresh.users_configured || fresh.default_login_given) return false;
  const UserDefinition* now = default_user_of(fresh);
  if (now == nullptr) return !has_guest_password(*before);
  return (now->name == kDefaultUserName && before->name != kDefaultUserName) ||
         (has_guest_password(*now) && !has_guest_password(*before));
}

void set_default_login(const UserDefinition& login, Definitions* all) {
  all->users.front().name = login.name;
  all->users.front().password_hash = login.password_hash;
  all->users.front().password = login.password;
  for (auto& permission : all->permissions) permission.user = login.name;
  for (auto& permission : all->topic_permissions) permission.user = login.name;
}

bool defines_vhost(const Definitions& all, const std::string& name) {
  return std::ranges::find(all.vhosts, name, &VhostDefinition::name) != all.vhosts.end();
}

void report_kept(const std::string& text, Configuration* fresh) {
  fresh->add_finding("configuration_kept", text + kHowToForget);
}

void keep_missing_file(const Configuration& last, Configuration* fresh) {
  Definitions kept = last.definitions;
  const UserDefinition* login = default_user_of(*fresh);
  if (login != nullptr && default_user_of(last) != nullptr && !lacks_default_login(last, *fresh))
    set_default_login(*login, &kept);
  kept.parameters.clear();
  fresh->definitions = std::move(kept);
  fresh->file = last.file;
  fresh->users_configured = last.users_configured;
  Settings& settings = fresh->settings;
  settings.auth.methods = last.settings.auth.methods;
  settings.amqp10.enabled = last.settings.amqp10.enabled;
  // The file may have turned this off, or have named a user with fewer rights than guest.
  settings.amqp10.anonymous.allowed = false;
  // Without this exchange, a start would delete its bindings.
  if (last.settings.event_exchange.enabled) settings.event_exchange = last.settings.event_exchange;
  if (!fresh->loopback_users_configured) {
    settings.loopback_users = last.settings.loopback_users;
    // The file may have protected guest by its listeners or login methods.
    if (std::ranges::any_of(last.definitions.users, is_stock_guest) &&
        !has_word(settings.loopback_users, kDefaultUserName))
      settings.loopback_users.emplace_back(kDefaultUserName);
  }
  report_kept("the usual configuration file " + last.file +
                  " is missing or empty. Its users, login methods and policies are kept, but its "
                  "other settings, shovels "
                  "and federation upstreams are not in effect. Restart with the file",
              fresh);
}

void keep_default_user(const Definitions& last, Configuration* fresh) {
  Definitions& all = fresh->definitions;
  const UserDefinition& user = last.users.front();
  if (user.built_in && !all.users.empty()) {
    set_default_login(user, &all);
  } else {
    // A rabbitmq.conf may have restricted this user.
    all.users = last.users;
    all.permissions = last.permissions;
    all.topic_permissions = last.topic_permissions;
    for (const VhostDefinition& vhost : last.vhosts) {
      if (!defines_vhost(all, vhost.name)) all.vhosts.push_back(vhost);
    }
  }
  report_kept("the default user '" + user.name +
                  "' is kept, although its name or password is no longer set. Set both again",
              fresh);
}

void keep_default_vhost(const Definitions& last, Configuration* fresh) {
  Definitions& all = fresh->definitions;
  const auto is_from_variable = [](const auto& it) { return it.built_in && it.name != "/"; };
  const auto vhost = std::ranges::find_if(last.vhosts, is_from_variable);
  if (vhost == last.vhosts.end() || default_user_of(*fresh) == nullptr ||
      defines_vhost(all, vhost->name) || std::ranges::any_of(all.vhosts, is_from_variable))
    return;
  all.vhosts.push_back(*vhost);
  for (const PermissionDefinition& permission : last.permissions) {
    if (permission.vhost == vhost->name && permission.user == all.users.front().name)
      all.permissions.push_back(permission);
  }
  report_kept("the default vhost '" + vhost->name +
                  "' is kept, although its variable is no longer set. Set it again",
              fresh);
}

bool falls_back_to_guest(const Configuration& fresh) {
  const UserDefinition* user = default_user_of(fresh);
  return user != nullptr && !fresh.default_login_given && is_stock_guest(*user);
}

void withhold_guest(Configuration* fresh) {
  if (!falls_back_to_guest(*fresh)) return;
  fresh->definitions.users.clear();
  fresh->definitions.permissions.clear();
  fresh->definitions.topic_permissions.clear();
  fresh->notices.push_back(
      std::string(
          "the configuration has no users, and guest is not created because it was replaced "
          "earlier. If you need a user, add one") +
      kHowToForget);
}

// A hash then changes only with its password.
void keep_password_hashes(const Definitions& last, Definitions* fresh) {
  std::map<std::string_view, const UserDefinition*> known;
  for (const UserDefinition& user : last.users) known[user.name] = &user;
  for (UserDefinition& user : fresh->users) {
    const UserDefinition* old = known[user.name];
    if (old != nullptr && !user.password.text.empty() &&
        old->hashing_algorithm == user.hashing_algorithm &&
        verify_password(*old, user.password.text))
      user.password_hash = old->password_hash;
  }
}

void carry_over(const Configuration& last, Configuration* fresh) {
  keep_password_hashes(last.definitions, &fresh->definitions);
  // Only the control loop knows all exchanges, queues and bindings, so the planner keeps those.
  if (!fresh->skipped.empty()) {
    Definitions catalog = last.definitions;
    catalog.exchanges.clear();
    catalog.queues.clear();
    catalog.bindings.clear();
    keep_last_versions(catalog, last.applied, fresh);
  }
  if (fresh->is_empty && !last.file.empty()) return keep_missing_file(last, fresh);
  if (lacks_default_login(last, *fresh)) keep_default_user(last.definitions, fresh);
  keep_default_vhost(last.definitions, fresh);
  const auto is_unchanged_guest = [&last](const UserDefinition& user) {
    return is_stock_guest(user) && (!last.users_configured || has_word(user.tags, "administrator"));
  };
  if (std::ranges::none_of(last.definitions.users, is_unchanged_guest)) withhold_guest(fresh);
}

// After a downgrade, an earlier release updates the stored names but not the remembered row.
bool matches_stored_names(const Definitions& remembered, const StoredDefinitions& stored) {
  std::set<std::string_view> users;
  for (const auto& user : stored.users) users.insert(user.definition.name);
  return ConfiguredNames(stored).follow(remembered).gone.empty() &&
         std::ranges::all_of(remembered.users, [&users](const UserDefinition& user) {
           return user.built_in || users.contains(user.name);
         });
}

// Earlier releases did not store a default user that came from variables. Its vhost, or permissions
// that it got at run time, may still show that there was one.
void review_guest_after_upgrade(const StoredDefinitions& stored, Configuration* fresh) {
  std::set<std::string_view> users, permitted;
  for (const auto& it : stored.users) users.insert(it.definition.name);
  for (const auto& it : stored.permissions) permitted.insert(it.definition.user);
  for (const auto& it : stored.topic_permissions) permitted.insert(it.definition.user);
  if (stored.vhosts.empty() || users.contains(kDefaultUserName) || !falls_back_to_guest(*fresh))
    return;
  const auto lacks_variable = [fresh](const Stored<VhostDefinition>& it) {
    return it.origin == Origin::kConfiguration &&
           !defines_vhost(fresh->definitions, it.definition.name);
  };
  if (fresh->is_empty && !permitted.contains(kDefaultUserName) &&
      (!std::ranges::includes(users, permitted) ||
       std::ranges::any_of(stored.vhosts, lacks_variable)))
    return withhold_guest(fresh);
  if (has_word(fresh->settings.loopback_users, kDefaultUserName)) return;
  fresh->notices.emplace_back(
      "other hosts can log in as guest with the password guest. This data is from an earlier "
      "release, which did not store its default user. If you had another one, set "
      "LEVERET_DEFAULT_USER and LEVERET_DEFAULT_PASS again, and restart");
}

// A volume that is not mounted must not remove the definitions of its files. `findings`, `names`
// and `binding_count` are those of the last configuration.
void refuse_emptied_directory(const std::vector<ConfigurationFinding>& findings,
                              ConfiguredNames names, std::size_t binding_count,
                              const Configuration& fresh) {
  const auto emptied = std::ranges::find_if(fresh.findings, [&findings](const auto& it) {
    return std::string_view(it.trouble) == kDefinitionsEmpty &&
           std::ranges::count(findings, it.text, &ConfigurationFinding::text) == 0;
  });
  if (emptied == fresh.findings.end()) return;
  const std::vector<std::string> gone = names.follow(fresh.definitions).gone;
  if (gone.empty() && fresh.definitions.bindings.size() >= binding_count) return;
  throw ConfigError(
      emptied->text + ", and " + (gone.empty() ? "bindings" : gone.front()) +
      " would be removed. Restore its files, or remove the directory from the configuration");
}

// In a container, the default of loopback_users depends on the listeners.
void keep_guest_local(const Configuration& current, Configuration* fresh) {
  std::vector<std::string>& local = fresh->settings.loopback_users;
  if (fresh->loopback_users_configured || has_word(local, kDefaultUserName) ||
      !has_word(current.settings.loopback_users, kDefaultUserName))
    return;
  local.emplace_back(kDefaultUserName);
  if (std::ranges::count(fresh->definitions.users, kDefaultUserName, &UserDefinition::name) == 0)
    return;
  fresh->notices.emplace_back(
      "guest stays local for now, but can log in from other hosts after the next start; set "
      "loopback_users to [guest] or none");
}

void complete_at_start(const StoredDefinitions& stored, const std::optional<Configuration>& last,
                       Configuration* fresh) {
  if (fresh->forgets_last) {
    fresh->notices.emplace_back(
        "--forget-configuration: nothing is kept from the last configuration. Remove this option "
        "before the next start");
    return;
  }
  refuse_emptied_directory(last ? last->findings : std::vector<ConfigurationFinding>(),
                           ConfiguredNames(stored), stored.configured_bindings, *fresh);
  if (last && matches_stored_names(last->definitions, stored)) return carry_over(*last, fresh);
  const std::vector<std::string> gone = ConfiguredNames(stored).follow(fresh->definitions).gone;
  if (fresh->is_empty && !gone.empty()) {
    throw ConfigError(
        "this data directory was used with a configuration file, which is now missing or empty. "
        "The "
        "data has no copy of its users and policies, such as " +
        gone.front() + ". Start with --config FILE" + kHowToForget);
  }
  const auto replaced_guest = [](const Stored<UserDefinition>& user) {
    return user.origin == Origin::kConfiguration && user.definition.name != kDefaultUserName;
  };
  if (std::ranges::any_of(stored.users, replaced_guest)) withhold_guest(fresh);
  review_guest_after_upgrade(stored, fresh);
}

}  // namespace

Configuration carry_over_at_start(const StoredDefinitions& stored, Configuration* fresh) {
  std::optional<Configuration> last = read_remembered_row(stored);
  // A node that is elected must serve, and other users must not lose a broker that has data.
  const bool is_new = stored.vhosts.empty();
  const Configuration of_early_release;
  activate_ldap(last     ? &*last
                : is_new ? nullptr
                         : &of_early_release,
                /*may_refuse=*/is_new && !fresh->settings.cluster, fresh);
  complete_at_start(stored, last, fresh);
  if (!last) return *fresh;
  // The row is out of date, and its users may have been made again at run time.
  if (!matches_stored_names(last->definitions, stored)) {
    last->definitions.users = fresh->definitions.users;
    last->definitions.permissions.clear();
    last->definitions.topic_permissions.clear();
    if (last->applied.file.digest.empty()) last->definitions.parameters.clear();
  }
  if (last->applied.version == 0) {
    const std::vector<std::string> local = last->settings.loopback_users;
    last->settings = fresh->settings;
    last->settings.loopback_users = local;
  }
  return std::move(*last);
}

void keep_applied_configuration(const Configuration& applied, Configuration* file) {
  // At a start, this has happened already.
  if (file->applied.ldap == AppliedState::Ldap::kUnknown)
    activate_ldap(&applied, /*may_refuse=*/false, file);
  const AppliedState::Ldap ldap = file->applied.ldap;
  copy_replicated(applied, file);
  if (file->applied.ldap == AppliedState::Ldap::kUnknown) file->applied.ldap = ldap;
  file->is_outdated = true;
  file->allows_loss = false;
  file->skipped.clear();
  file->add_finding(
      "file_not_applied",
      file->settings.cluster
          ? "the leader's file differs from version " + std::to_string(applied.applied.version) +
                " of the cluster's configuration, which stays in effect. Give all nodes the file "
                "that you want, and run `leveretctl reload` or restart all of them"
          : "this broker was a warm standby. Its file differs from the configuration that its "
            "source had applied, which stays in effect. `leveretctl reload --dry-run` shows the "
            "differences. Update the file, and run `leveretctl reload`");
}

void carry_over_at_reload(const Configuration& current, Configuration* fresh) {
  if (fresh->is_empty && !current.is_empty)
    throw ConfigError("the configuration file is empty; to remove all of its contents, write {}");
  // A follower does not know what is applied. It decides when it is elected.
  if (current.applied.ldap != AppliedState::Ldap::kUnknown)
    activate_ldap(&current, /*may_refuse=*/true, fresh);
  carry_over(current, fresh);
  keep_guest_local(current, fresh);
  ConfiguredNames names;
  names.follow(current.definitions);
  refuse_emptied_directory(current.findings, std::move(names), current.definitions.bindings.size(),
                           *fresh);
}

}  // namespace leveret::config
