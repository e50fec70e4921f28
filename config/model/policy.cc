#include "config/model/policy.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "config/model/redelivery_keys.h"
#include "config/model/setting_table.h"
#include "protocol/erlang_text.h"

namespace leveret::config {

using protocol::FieldTable;

namespace {

bool is_stronger_policy(const PolicyDefinition& a, const PolicyDefinition& b) {
  return a.priority != b.priority ? a.priority > b.priority : a.name < b.name;
}

}  // namespace

AppliedPolicies strongest_of(AppliedPolicies matching) {
  std::ranges::sort(matching,
                    [](const auto& a, const auto& b) { return is_stronger_policy(*a, *b); });
  const auto stands_alone = [](const auto& it) { return !it->merge; };
  const auto winner = std::ranges::find_if(matching, stands_alone);
  if (winner != matching.end())
    matching.erase(std::remove_if(winner + 1, matching.end(), stands_alone), matching.end());
  return matching;
}

PolicyDefinition with_keys(PolicyDefinition policy,
                           const std::function<bool(std::string_view)>& keeps) {
  protocol::FieldTableBuilder kept;
  for (const auto& [key, value] : FieldTable(policy.definition)) {
    if (keeps(key)) kept.value(key, value);
  }
  policy.definition = kept.take();
  return policy;
}

std::string literal_prefix(std::string_view pattern) {
  if (!pattern.starts_with('^') || pattern.find('|') != pattern.npos) return "";
  constexpr std::string_view kPlain = "_-:/@=";
  const auto is_literal = [kPlain](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || kPlain.find(c) != kPlain.npos;
  };
  std::string prefix;
  for (pattern.remove_prefix(1); !pattern.empty(); pattern.remove_prefix(1)) {
    if (pattern.starts_with("\\.") || pattern.starts_with("\\-")) {
      pattern.remove_prefix(1);
    } else if (!is_literal(pattern.front())) {
      break;
    }
    prefix += pattern.front();
  }
  // What follows may be a quantifier that makes the last character optional.
  const bool is_required = pattern.empty() || pattern.find_first_of("$.[") == 0;
  if (!is_required && !prefix.empty()) prefix.pop_back();
  return prefix;
}

PolicySet::Compiled PolicySet::compile(const PolicyDefinition& policy) {
  Compiled compiled;
  compiled.policy = std::make_shared<const PolicyDefinition>(policy);
  std::string error;
  const std::string pattern = policy.pattern.empty() ? ".*" : policy.pattern;
  compiled.pattern = Pattern::compile(pattern, &error).value_or(Pattern());
  compiled.prefix = literal_prefix(policy.pattern);
  for (const FieldTable::Entry& entry : FieldTable(policy.definition)) {
    const Setting* key = find_policy_key(entry.name);
    if (key == nullptr) continue;
    const std::uint8_t types = key->reached_types(policy.apply_to);
    compiled.for_classic |= (types & Setting::kClassicOnly) != 0;
    compiled.for_quorum |= (types & Setting::kQuorumOnly) != 0;
    compiled.for_streams |= (types & Setting::kStreamOnly) != 0;
  }
  return compiled;
}

PolicySet::PolicySet(const std::vector<PolicyDefinition>& policies,
                     const std::vector<PolicyDefinition>& operator_policies) {
  for (const auto& policy : policies) replace(nullptr, &policy, /*of_operator=*/false);
  for (const auto& policy : operator_policies) replace(nullptr, &policy, /*of_operator=*/true);
}

std::optional<PolicyScope> PolicySet::remove(const PolicyDefinition& policy, Index* index) {
  auto& by_prefix = (*index)[policy.vhost].by_prefix;
  const std::string prefix = literal_prefix(policy.pattern);
  std::vector<Compiled>& group = by_prefix[prefix];
  const auto at =
      std::ranges::find_if(group, [&policy](const Compiled& it) { return *it.policy == policy; });
  std::optional<PolicyScope> removed;
  if (at != group.end()) {
    removed = *at;
    group.erase(at);
  }
  if (group.empty()) by_prefix.erase(prefix);
  if (by_prefix.empty()) index->erase(policy.vhost);
  return removed;
}

std::vector<PolicyScope> PolicySet::replace(const PolicyDefinition* before,
                                            const PolicyDefinition* after, bool of_operator) {
  Index& index = of_operator ? operator_policies_ : policies_;
  std::vector<PolicyScope> scopes;
  if (before != nullptr) {
    if (const auto removed = remove(*before, &index)) scopes.push_back(*removed);
  }
  if (after == nullptr) return scopes;
  const Compiled compiled = compile(*after);
  VhostPolicies& of_vhost = index[after->vhost];
  of_vhost.prefix_sizes.insert(compiled.prefix.size());
  std::vector<Compiled>& group = of_vhost.by_prefix[compiled.prefix];
  const auto stays_ahead = [after](const Compiled& it) {
    return !is_stronger_policy(*after, *it.policy);
  };
  group.insert(std::ranges::partition_point(group, stays_ahead), compiled);
  scopes.push_back(compiled);
  return scopes;
}

bool PolicySet::applies(const Compiled& compiled, PolicyTarget target) {
  const ApplyTo to = compiled.policy->apply_to;
  switch (target) {
    case PolicyTarget::kExchange:
      return to == ApplyTo::kAll || to == ApplyTo::kExchanges;
    case PolicyTarget::kClassicQueue:
      return compiled.for_classic &&
             (to == ApplyTo::kAll || to == ApplyTo::kQueues || to == ApplyTo::kClassicQueues);
    case PolicyTarget::kQuorumQueue:
      return compiled.for_quorum &&
             (to == ApplyTo::kAll || to == ApplyTo::kQueues || to == ApplyTo::kQuorumQueues);
    case PolicyTarget::kStream:
      return compiled.for_streams &&
             (to == ApplyTo::kAll || to == ApplyTo::kQueues || to == ApplyTo::kStreams);
  }
  return false;
}

AppliedPolicies PolicySet::matching(const Index& index, std::string_view vhost, PolicyTarget target,
                                    std::string_view name, const Filter& ignores) {
  const auto of_vhost = index.find(vhost);
  if (of_vhost == index.end()) return {};
  const auto& [by_prefix, prefix_sizes] = of_vhost->second;
  AppliedPolicies result;
  const Compiled* winner = nullptr;  // of those without merge
  for (const std::size_t size : prefix_sizes) {
    if (size > name.size()) break;
    const auto group = by_prefix.find(name.substr(0, size));
    if (group == by_prefix.end()) continue;
    for (const Compiled& compiled : group->second) {
      const PolicyDefinition& policy = *compiled.policy;
      const bool has_lost =
          !policy.merge && winner != nullptr && !is_stronger_policy(policy, *winner->policy);
      if (has_lost || !applies(compiled, target) || !compiled.pattern.matches(name) ||
          (ignores && ignores(policy)))
        continue;
      if (policy.merge) {
        result.push_back(compiled.policy);
      } else {
        winner = &compiled;
      }
    }
  }
  if (winner != nullptr) result.push_back(winner->policy);
  return strongest_of(std::move(result));
}

AppliedPolicies PolicySet::match(std::string_view vhost, PolicyTarget target, std::string_view name,
                                 const Filter& ignores) const {
  return matching(policies_, vhost, target, name, ignores);
}

AppliedPolicies PolicySet::match_operator(std::string_view vhost, PolicyTarget target,
                                          std::string_view name, const Filter& ignores) const {
  return matching(operator_policies_, vhost, target, name, ignores);
}

std::optional<std::string> validate_policy_definition(FieldTable definition, bool operator_policy) {
  if (auto error = validate_policy_entries(definition, operator_policy)) return error->term;
  if (!lacks_retry_min(definition)) return std::nullopt;
  return "delayed-retry-type needs delayed-retry-min, in milliseconds, in the same policy";
}

std::optional<Complaint> validate_policy_entries(FieldTable definition, bool operator_policy) {
  std::vector<FieldTable::Entry> entries;
  for (const FieldTable::Entry& entry : definition) entries.push_back(entry);
  if (entries.empty()) return Complaint{"no policy provided"};
  // RabbitMQ looks at the keys in their order, whatever the order of the definition.
  std::stable_sort(entries.begin(), entries.end(),
                   [](const auto& a, const auto& b) { return a.name < b.name; });
  std::string unknown;
  for (const FieldTable::Entry& entry : entries) {
    const Setting* key = find_policy_key(entry.name);
    if (key == nullptr || (operator_policy && !key->policy.is_for_operators)) {
      if (!unknown.empty()) unknown += ",";
      unknown += "{" + protocol::erlang_binary(entry.name) + "," + erlang_text(entry.value) + "}";
    } else if (!key->fits(entry.value)) {
      const std::string end = " is not a valid " + std::string(key->policy.what);
      return Complaint{erlang_text(entry.value) + end, readable_text(entry.value) + end};
    }
  }
  if (unknown.empty()) return std::nullopt;
  return Complaint{"[" + unknown + "] are not recognised policy settings",
                   "is not a key of this kind of policy"};
}

}  // namespace leveret::config
