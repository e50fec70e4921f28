#include "server/core/auth/ldap/user.h"

#include <algorithm>

#include "protocol/base/url.h"
#include "protocol/base/words.h"

namespace leveret::server {

config::LdapVariables LdapProfile::variables() const {
  config::LdapVariables values(name);
  values.set(config::LdapVariable::kUserDn, dn);
  return values;
}

// Each word is the query of a URL. The first one has the user, and each other one a fact.
std::vector<std::string> LdapProfile::to_words() const {
  std::vector<std::string> words{encode_query(
      {{"login", login_name}, {"name", name}, {"user_dn", dn}, {"entry", has_entry ? "1" : "0"}})};
  for (const auto& [lookup, fact] : facts) {
    if (!fact.is_complete) continue;
    Query word{{"kind", std::to_string(static_cast<int>(lookup.kind))},
               {"dn", lookup.dn},
               {"attribute", lookup.attribute}};
    for (const std::string& value : fact.values) word.emplace("value", value);
    words.push_back(encode_query(word));
  }
  return words;
}

LdapProfile LdapProfile::from_words(const std::string& name,
                                    const std::vector<std::string>& words) {
  using Kind = config::LdapLookup::Kind;
  LdapProfile profile{name, name, ""};
  for (const std::string& text : words) {
    const Query word = parse_query(text).value_or(Query());
    if (word.contains("user_dn")) {
      profile.name = value_or(word, "name", name);
      profile.login_name = value_or(word, "login", name);
      profile.dn = value_or(word, "user_dn");
      profile.has_entry = value_or(word, "entry") == "1";
    }
    const auto kind = whole_number<std::uint8_t>(value_or(word, "kind"));
    if (!kind || *kind > static_cast<std::uint8_t>(Kind::kAttribute)) continue;
    config::LdapFact& fact =
        profile
            .facts[{static_cast<Kind>(*kind), value_or(word, "dn"), value_or(word, "attribute")}];
    for (auto [at, end] = word.equal_range("value"); at != end; ++at)
      fact.values.push_back(at->second);
    std::ranges::sort(fact.values);
  }
  return profile;
}

LdapUser::State LdapUser::state() const {
  const Lock lock(mutex_);
  return state_;
}

std::shared_ptr<const LdapProfile> LdapUser::profile() const {
  const Lock lock(mutex_);
  return state_.profile;
}

std::string LdapUser::end_reason() const {
  const Lock lock(mutex_);
  return end_reason_;
}

void LdapUser::replace(State fresh) {
  const Lock lock(mutex_);
  const LdapProfile& old = *state_.profile;
  const bool has_changed =
      old.is_truncated || old.dn != fresh.profile->dn || old.facts != fresh.profile->facts;
  if (!fresh.password) fresh.password = state_.password;
  state_ = std::move(fresh);
  if (!has_changed) return;
  rights_.clear();
  ++revision_;
}

void LdapUser::add_facts(const config::LdapFacts& facts) {
  // A query with ${name} or ${routing_key} in a DN has a fact for each name that a client tries.
  constexpr std::size_t kFactsMax = 1000;
  const Lock lock(mutex_);
  auto profile = std::make_shared<LdapProfile>(*state_.profile);
  if (profile->facts.size() >= kFactsMax) {
    profile->is_truncated = true;
  } else {
    profile->facts.insert(facts.begin(), facts.end());
  }
  state_.profile = std::move(profile);
}

void LdapUser::end(const std::string& reason) {
  const Lock lock(mutex_);
  end_reason_ = reason;
  state_.password.reset();
  ++revision_;
}

bool LdapUser::begin_refresh(std::uint64_t generation, MonotonicMs now) {
  const Lock lock(mutex_);
  const bool is_due = now >= state_.due_at || generation > state_.generation;
  if (is_frozen_ || !is_due || now < retry_at_ || !end_reason_.empty()) return false;
  return !std::exchange(is_refreshing_, true);
}

void LdapUser::end_refresh(MonotonicMs retry_at) {
  const Lock lock(mutex_);
  is_refreshing_ = false;
  retry_at_ = retry_at;
}

std::shared_ptr<const config::Rights> LdapUser::cached_rights(
    std::uint64_t generation, const std::string& vhost,
    const std::function<std::shared_ptr<const config::Rights>(const LdapProfile&)>& make) {
  const Lock lock(mutex_);
  if (std::exchange(rights_generation_, generation) != generation) rights_.clear();
  const auto [at, is_new] = rights_.try_emplace(vhost);
  if (is_new) at->second = make(*state_.profile);
  return at->second;
}

std::shared_ptr<LdapUser> LdapUsers::find(const std::string& name) {
  const Lock lock(mutex_);
  const auto at = by_name_.find(name);
  return at == by_name_.end() ? nullptr : at->second.lock();
}

std::shared_ptr<LdapUser> LdapUsers::find_or_add(const LdapUser::State& state) {
  const Lock lock(mutex_);
  if (by_name_.size() >= sweep_at_size_) {
    std::erase_if(by_name_, [](const auto& entry) { return entry.second.expired(); });
    sweep_at_size_ = 2 * by_name_.size() + 64;
  }
  std::weak_ptr<LdapUser>& known = by_name_[state.profile->name];
  std::shared_ptr<LdapUser> user = known.lock();
  if (user && user->end_reason().empty()) return user;
  user = std::make_shared<LdapUser>(state, /*is_frozen=*/false);
  known = user;
  return user;
}

}  // namespace leveret::server
