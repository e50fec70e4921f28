#include "config/model/policy.h"

#include <algorithm>
#include <utility>

#include "config/model/policy_keys.h"
#include "config/model/redelivery_keys.h"
#include "protocol/erlang_text.h"

namespace leveret::config {

using protocol::FieldTable;

std::vector<PolicySet::Compiled> PolicySet::compile(const std::vector<PolicyDefinition>& policies) {
  std::vector<Compiled> result;
  result.reserve(policies.size());
  for (const PolicyDefinition& policy : policies) {
    Compiled compiled;
    compiled.policy = std::make_shared<const PolicyDefinition>(policy);
    std::string error;
    const std::string pattern = policy.pattern.empty() ? ".*" : policy.pattern;
    compiled.pattern = Pattern::compile(pattern, &error).value_or(Pattern());
    for (const FieldTable::Entry& entry : FieldTable(policy.definition)) {
      const PolicyKey* key = find_policy_key(entry.name);
      if (key == nullptr) continue;
      const std::uint8_t types = reached_types(*key, policy.apply_to);
      compiled.for_classic |= (types & PolicyKey::kClassicOnly) != 0;
      compiled.for_quorum |= (types & PolicyKey::kQuorumOnly) != 0;
      compiled.for_streams |= (types & PolicyKey::kStreamOnly) != 0;
    }
    result.push_back(std::move(compiled));
  }
  std::stable_sort(result.begin(), result.end(), [](const Compiled& a, const Compiled& b) {
    if (a.policy->priority != b.policy->priority) return a.policy->priority > b.policy->priority;
    return a.policy->name < b.policy->name;
  });
  return result;
}

PolicySet::PolicySet(const std::vector<PolicyDefinition>& policies,
                     const std::vector<PolicyDefinition>& operator_policies)
    : policies_(compile(policies)), operator_policies_(compile(operator_policies)) {}

void PolicySet::replace(const PolicyDefinition* before, const PolicyDefinition* after,
                        bool of_operator) {
  std::vector<Compiled>& all = of_operator ? operator_policies_ : policies_;
  const auto place_of = [&all](const PolicyDefinition& policy) {
    return std::partition_point(all.begin(), all.end(), [&policy](const Compiled& it) {
      if (it.policy->priority != policy.priority) return it.policy->priority > policy.priority;
      return it.policy->name < policy.name;
    });
  };
  if (before != nullptr) {
    const auto at = std::find_if(place_of(*before), all.end(),
                                 [before](const Compiled& it) { return *it.policy == *before; });
    if (at != all.end()) all.erase(at);
  }
  if (after != nullptr) all.insert(place_of(*after), compile({*after}).front());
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

AppliedPolicies PolicySet::matching(const std::vector<Compiled>& policies, std::string_view vhost,
                                    PolicyTarget target, std::string_view name) {
  AppliedPolicies result;
  bool decided = false;  // by one without merge
  for (const Compiled& compiled : policies) {
    const bool merge = compiled.policy->merge;
    if ((decided && !merge) || compiled.policy->vhost != vhost || !applies(compiled, target) ||
        !compiled.pattern.matches(name)) {
      continue;
    }
    result.push_back(compiled.policy);
    decided |= !merge;
  }
  return result;
}

AppliedPolicies PolicySet::match(std::string_view vhost, PolicyTarget target,
                                 std::string_view name) const {
  return matching(policies_, vhost, target, name);
}

AppliedPolicies PolicySet::match_operator(std::string_view vhost, PolicyTarget target,
                                          std::string_view name) const {
  return matching(operator_policies_, vhost, target, name);
}

std::optional<std::string> validate_policy_definition(FieldTable definition, bool operator_policy) {
  if (auto error = validate_policy_entries(definition, operator_policy)) return error;
  if (!lacks_retry_min(definition)) return std::nullopt;
  return "delayed-retry-type needs delayed-retry-min, in milliseconds, in the same policy";
}

std::optional<std::string> validate_policy_entries(FieldTable definition, bool operator_policy) {
  std::vector<FieldTable::Entry> entries;
  for (const FieldTable::Entry& entry : definition) entries.push_back(entry);
  if (entries.empty()) return "no policy provided";
  // RabbitMQ looks at the keys in their order, whatever the order of the definition.
  std::stable_sort(entries.begin(), entries.end(),
                   [](const auto& a, const auto& b) { return a.name < b.name; });
  std::string unknown;
  for (const FieldTable::Entry& entry : entries) {
    const PolicyKey* key = find_policy_key(entry.name);
    if (key == nullptr || (operator_policy && !key->operator_key)) {
      if (!unknown.empty()) unknown += ",";
      unknown += "{" + protocol::erlang_binary(entry.name) + "," + erlang_text(entry.value) + "}";
    } else if (!key->fits(entry.value)) {
      return erlang_text(entry.value) + " is not a valid " + std::string(key->what);
    }
  }
  if (unknown.empty()) return std::nullopt;
  return "[" + unknown + "] are not recognised policy settings";
}

}  // namespace leveret::config
