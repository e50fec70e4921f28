#include "server/core/auth/ldap/directory.h"

#include <algorithm>
#include <fmt/format.h>
#include <utility>

#include "protocol/utf8.h"
#include "server/core/auth/ldap/reader.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

constexpr MonotonicMs kLdapRetryMs = 2000;

// Reads the facts that the rules need for every vhost, and those that `earlier` has.
void read_ldap_facts(LdapReader& reader, const LdapRules& rules, const LdapProfile* earlier,
                     LdapProfile* user) {
  std::set<config::LdapLookup> lookups = rules.lookups_for(user->variables());
  // Dropping them makes room for the names that are in use now.
  if (earlier != nullptr && !earlier->is_truncated && rules.uses_queries()) {
    for (const auto& [lookup, fact] : earlier->facts) lookups.insert(lookup);
  }
  for (const config::LdapLookup& lookup : lookups) user->facts[lookup] = reader.read(*user, lookup);
}

// A refusal does not count if a login has brought a newer password meanwhile.
void end_ldap_user(LdapUser& user, const LdapUser::State& asked, const std::string& reason) {
  if (user.state().password != asked.password) return;
  log_of(LogArea::kAuth)
      .warn("LDAP: the directory no longer accepts user '{}': {}", asked.profile->name, reason);
  user.end(reason);
}

}  // namespace

LdapDirectory::LdapDirectory(config::LdapSettings settings, const Clock& clock)
    : settings_(std::move(settings)),
      clock_(clock),
      rules_(settings_),
      servers_(settings_, clock),
      cache_(clock) {}

std::chrono::milliseconds LdapDirectory::patience() const {
  // Each server may time out, and so may an idle connection.
  return std::chrono::milliseconds(settings_.timeout_ms * (std::ssize(settings_.servers) + 2));
}

LdapUser::State LdapDirectory::state_for(LdapProfile profile,
                                         const std::optional<std::string>& password) const {
  // Without a cache for logins, open connections still need one.
  const MonotonicMs time_ms =
      settings_.cache_ms == 0 ? config::LdapSettings().cache_ms : settings_.cache_ms;
  return {std::make_shared<const LdapProfile>(std::move(profile)),
          needs_user_password(settings_) ? password : std::nullopt, generation_,
          clock_.now_ms() + time_ms};
}

std::optional<LdapAnswer> LdapDirectory::refuse_at_once(
    const std::string& name, const std::optional<std::string>& password) const {
  const auto is_control = [](unsigned char letter) { return letter < ' '; };
  if (password == "") return LdapAnswer{nullptr, "the password is empty"};
  if (config::fold_ldap_name(name).empty() || std::ranges::any_of(name, is_control) ||
      !protocol::valid_utf8(name))
    return LdapAnswer{nullptr, "the name is empty, or is not plain text"};
  if (!password && settings_.query_account.kind == config::LdapAccount::Kind::kUser)
    return LdapAnswer{nullptr, "without a password, reading the directory needs a service account"};
  return std::nullopt;
}

std::optional<LdapAnswer> LdapDirectory::remembered(const std::string& name,
                                                    const std::optional<std::string>& password) {
  if (auto refusal = refuse_at_once(name, password)) return refusal;
  return cache_.find(cache_.key_of(name, password));
}

LdapAnswer LdapDirectory::log_in(LdapServices& services, const LoginRequest& login,
                                 const Requester& requester) {
  constexpr std::chrono::milliseconds kPatienceWithFallback(500);
  if (auto known = login.is_diagnosis ? refuse_at_once(login.name, login.password)
                                      : remembered(login.name, login.password))
    return std::move(*known);
  if (requester.thread == Requester::Thread::kLoop)
    throw LoginBusy("the directory's answer has just expired", true);
  SharedLdapRequests::Terms terms{cache_.key_of(login.name, login.password),
                                  config::fold_ldap_name(login.name), patience()};
  if (login.has_fallback && !login.is_diagnosis)
    terms.patience = problem().empty() ? kPatienceWithFallback : std::chrono::milliseconds();
  return services.logins.await(terms, requester, [self = shared_from_this(), &services, login] {
    return self->ask_login(services, login);
  });
}

LdapAnswer LdapDirectory::ask_login(LdapServices& services, const LoginRequest& login) {
  // A client that repeats an old password must not lock its account, and a new one should work
  // soon.
  constexpr MonotonicMs kRefusalMs = 5000;
  const std::string key = cache_.key_of(login.name, login.password);
  // The request of another login may have ended just before this one began.
  if (auto known = login.is_diagnosis ? std::nullopt : cache_.find(key)) return std::move(*known);
  LdapAnswer answer;
  servers_.run(services.stopping, [&](LdapConnection& connection) {
    try {
      LdapReader reader(settings_, connection);
      LdapProfile profile = reader.find_user(login.name, login.password, !login.password);
      const std::shared_ptr<LdapUser> known = services.users.find(profile.name);
      const std::shared_ptr<const LdapProfile> earlier = known ? known->profile() : nullptr;
      read_ldap_facts(reader, rules_, earlier.get(), &profile);
      const LdapUser::State state = state_for(std::move(profile), login.password);
      answer.user = services.users.find_or_add(state);
      answer.user->replace(state);
    } catch (const LdapRefusal& refusal) {
      answer.reason = refusal.what();
    }
  });
  cache_.put(key, answer,
             answer.user ? settings_.cache_ms : std::min(settings_.cache_ms, kRefusalMs));
  return answer;
}

std::shared_ptr<LdapUser> LdapDirectory::resume(LdapServices& services, const std::string& name,
                                                const std::vector<std::string>& words) const {
  const LdapUser::State stored{
      std::make_shared<const LdapProfile>(LdapProfile::from_words(name, words))};
  return needs_user_password(settings_) ? std::make_shared<LdapUser>(stored, /*is_frozen=*/true)
                                        : services.users.find_or_add(stored);
}

LdapAnswer LdapDirectory::refresh(LdapServices& services, const std::shared_ptr<LdapUser>& user) {
  const LdapUser::State before = user->state();
  const auto password = needs_user_password(settings_) ? before.password : std::nullopt;
  servers_.run(services.stopping, [&](LdapConnection& connection) {
    try {
      LdapReader reader(settings_, connection);
      LdapProfile profile =
          reader.find_user(before.profile->login_name, password, before.profile->has_entry);
      // Its connections and its limits keep the name with which they began.
      profile.name = before.profile->name;
      read_ldap_facts(reader, rules_, before.profile.get(), &profile);
      user->replace(state_for(std::move(profile), std::nullopt));
    } catch (const LdapRefusal& refusal) {
      end_ldap_user(*user, before, refusal.what());
    }
  });
  return {user};
}

void LdapDirectory::follow(LdapServices& services, const std::shared_ptr<LdapUser>& user) {
  if (!user->begin_refresh(generation_, clock_.now_ms())) return;
  services.refreshers.post([self = shared_from_this(), &services, user] {
    try {
      self->refresh(services, user);
      user->end_refresh(0);
    } catch (const std::exception&) {
      user->end_refresh(self->clock_.now_ms() + kLdapRetryMs);
    }
  });
}

std::string LdapDirectory::update(LdapServices& services, const std::shared_ptr<LdapUser>& user) {
  const LdapUser::State state = user->state();
  if (user->is_frozen() || (state.generation >= generation_ && clock_.now_ms() < state.due_at))
    return "";
  const std::string& name = state.profile->name;
  try {
    const LdapAnswer answer = services.questions.await(
        {fmt::format("update {}", fmt::ptr(user.get())), name, patience()}, {},
        [self = shared_from_this(), &services, user] { return self->refresh(services, user); });
    if (answer.is_unanswered) return answer.reason;
    // Nothing else may keep the user until the next call. No login has such a key.
    cache_.put("kept " + name, answer, settings_.cache_ms);
    return "";
  } catch (const LoginBusy& busy) {
    return busy.what();
  }
}

std::optional<config::LdapFacts> LdapDirectory::learn(LdapServices& services,
                                                      const std::shared_ptr<LdapUser>& user,
                                                      const std::set<config::LdapLookup>& lookups) {
  std::string key = fmt::format("{}", fmt::ptr(user.get()));
  for (const config::LdapLookup& it : lookups)
    key +=
        fmt::format(" {} {} {}:{}", static_cast<int>(it.kind), it.attribute, it.dn.size(), it.dn);
  const auto job = [self = shared_from_this(), &services, user, lookups] {
    const LdapUser::State state = user->state();
    LdapAnswer answer;
    self->servers_.run(services.stopping, [&](LdapConnection& connection) {
      try {
        LdapReader reader(self->settings_, connection);
        reader.resume(*state.profile, state.password);
        for (const config::LdapLookup& it : lookups)
          answer.facts[it] = reader.read(*state.profile, it);
        user->add_facts(answer.facts);
      } catch (const LdapRefusal& refusal) {
        end_ldap_user(*user, state, refusal.what());
      }
    });
    return answer;
  };
  try {
    LdapAnswer answer = services.questions.await({key, user->profile()->name, patience()}, {}, job);
    if (!answer.is_unanswered) return std::move(answer.facts);
  } catch (const LoginBusy&) {
    // The caller asks again later.
  }
  return std::nullopt;
}

}  // namespace leveret::server
