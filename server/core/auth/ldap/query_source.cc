#include "server/core/auth/ldap/query_source.h"

#include <utility>

namespace leveret::server {

LdapQuerySource::LdapQuerySource(std::shared_ptr<LdapDirectory> directory, LdapServices& services,
                                 std::shared_ptr<LdapUser> user, const std::string& vhost,
                                 const std::string& client_id)
    : directory_(std::move(directory)),
      services_(services),
      user_(std::move(user)),
      values_(user_->profile()->variables()),
      profile_(user_->profile()) {
  values_.set(config::LdapVariable::kVhost, vhost);
  if (!client_id.empty()) values_.set(config::LdapVariable::kClientId, client_id);
}

bool LdapQuerySource::decides_topics() const {
  return directory_->rules().query_for(AccessQuestion::Kind::kTopic).kind !=
         config::LdapQuery::Kind::kTrue;
}

config::LdapVariables LdapQuerySource::values_for(const AccessQuestion& question,
                                                  bool has_names) const {
  using enum config::LdapVariable;
  config::LdapVariables values = values_;
  if (question.kind == AccessQuestion::Kind::kVhost) return values;
  values.set(kResource, question.resource);
  values.set(kPermission, question.permission());
  if (!has_names) return values;
  values.set(kName, question.name);
  if (question.kind == AccessQuestion::Kind::kTopic) values.set(kRoutingKey, question.routing_key);
  return values;
}

std::set<config::LdapLookup> LdapQuerySource::missing_for(AccessQuestion::Kind kind,
                                                          const config::LdapVariables& values,
                                                          const config::LdapFacts& facts) const {
  using config::LdapResult;
  std::set<config::LdapLookup> lookups;
  if (user_->is_frozen()) return lookups;
  const config::LdapQuery& query = directory_->rules().query_for(kind);
  const LdapResult result = evaluate_ldap_query(query, values, facts);
  if (result == LdapResult::kLacksFact) {
    collect_ldap_lookups(query, values, &lookups);
  } else if (result == LdapResult::kTrue && kind == AccessQuestion::Kind::kVhost) {
    // With these, the connection can continue while the directory is down.
    lookups = directory_->rules().lookups_for(values);
  }
  std::erase_if(lookups, [&facts](const config::LdapLookup& it) { return facts.contains(it); });
  return lookups;
}

std::optional<bool> LdapQuerySource::recall(const AccessQuestion& question) const {
  const config::LdapVariables values = values_for(question);
  if (!missing_for(question.kind, values, profile_->facts).empty()) {
    profile_ = user_->profile();
    if (!missing_for(question.kind, values, profile_->facts).empty()) return std::nullopt;
  }
  return evaluate_ldap_query(directory_->rules().query_for(question.kind), values,
                             profile_->facts) == config::LdapResult::kTrue;
}

config::LdapResult LdapQuerySource::decide(AccessQuestion::Kind kind,
                                           const config::LdapVariables& values) const {
  config::LdapFacts facts = user_->profile()->facts;
  for (auto missing = missing_for(kind, values, facts); !missing.empty();
       missing = missing_for(kind, values, facts)) {
    auto learned = directory_->learn(services_, user_, missing);
    if (!learned) return config::LdapResult::kLacksFact;
    // The directory has refused the user.
    if (learned->size() < missing.size()) return config::LdapResult::kFalse;
    facts.merge(*learned);
  }
  return evaluate_ldap_query(directory_->rules().query_for(kind), values, facts);
}

std::optional<bool> LdapQuerySource::ask(const AccessQuestion& question,
                                         const Requester& /*requester*/) const {
  const config::LdapResult result = decide(question.kind, values_for(question));
  if (result == config::LdapResult::kLacksFact && !user_->is_frozen()) return std::nullopt;
  return result == config::LdapResult::kTrue;
}

config::LdapResult LdapQuerySource::explain(const AccessQuestion& question) const {
  return decide(question.kind, values_for(question, /*has_names=*/false));
}

}  // namespace leveret::server
