#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/arguments.h"
#include "config/model/definitions.h"
#include "config/model/pattern.h"
#include "config/model/setting_value.h"
#include "protocol/field_table.h"

namespace leveret::config {

// The values of a policy's apply-to, in the order of ApplyTo.
inline constexpr auto kApplyToNames = std::to_array<std::string_view>(
    {"all", "queues", "exchanges", "classic_queues", "quorum_queues", "streams"});

enum class PolicyTarget : std::uint8_t { kExchange, kClassicQueue, kQuorumQueue, kStream };

inline PolicyTarget target_of(QueueType type) {
  return static_cast<PolicyTarget>(static_cast<int>(type) + 1);
}

// The policies that apply to one object, strongest first: each key is set by the first that has it.
using AppliedPolicies = std::vector<std::shared_ptr<const PolicyDefinition>>;

// Returns those that apply to an object which all of these policies match.
AppliedPolicies strongest_of(AppliedPolicies matching);

// A copy of the policy that has only the keys for which keeps() holds.
PolicyDefinition with_keys(PolicyDefinition policy,
                           const std::function<bool(std::string_view)>& keeps);

// Text that every name which matches the pattern begins with. Empty if that is not obvious.
std::string literal_prefix(std::string_view pattern);

// The names that a policy can apply to.
struct PolicyScope {
  std::shared_ptr<const PolicyDefinition> policy;
  Pattern pattern;
  std::string prefix;  // see literal_prefix()
};

// The policies of one broker, ready to be matched. A name is compared only with the patterns of its
// vhost whose literal prefix it has.
class PolicySet {
 public:
  PolicySet() = default;
  // REQUIRES: patterns and definitions were validated (yaml_loader does).
  PolicySet(const std::vector<PolicyDefinition>& policies,
            const std::vector<PolicyDefinition>& operator_policies);

  // Replaces one policy. Null: there was none before, or there is none afterwards. Returns the
  // scopes of both.
  std::vector<PolicyScope> replace(const PolicyDefinition* before, const PolicyDefinition* after,
                                   bool of_operator);

  // Of the policies whose pattern and apply-to match: the one of highest priority of those without
  // `merge`, and all with `merge`. RabbitMQ has the former only. Of equal priorities the name that
  // sorts first is stronger, so that the choice is stable (RabbitMQ leaves it open). An empty
  // pattern matches every name. A policy none of whose keys the queue type can follow is passed
  // over.
  // Policies for which ignores() holds are passed over too.
  using Filter = std::function<bool(const PolicyDefinition&)>;
  AppliedPolicies match(std::string_view vhost, PolicyTarget target, std::string_view name,
                        const Filter& ignores = nullptr) const;
  AppliedPolicies match_operator(std::string_view vhost, PolicyTarget target, std::string_view name,
                                 const Filter& ignores = nullptr) const;

 private:
  struct Compiled : PolicyScope {
    // Whether a queue of that type can follow any of the keys.
    bool for_classic = false;
    bool for_quorum = false;
    bool for_streams = false;
  };

  struct VhostPolicies {
    std::map<std::string, std::vector<Compiled>, std::less<>> by_prefix;  // strongest first
    std::set<std::size_t> prefix_sizes;  // may include those of removed policies
  };
  using Index = std::map<std::string, VhostPolicies, std::less<>>;

  static Compiled compile(const PolicyDefinition& policy);
  static std::optional<PolicyScope> remove(const PolicyDefinition& policy, Index* index);
  static bool applies(const Compiled& compiled, PolicyTarget target);
  static AppliedPolicies matching(const Index& index, std::string_view vhost, PolicyTarget target,
                                  std::string_view name, const Filter& ignores);

  Index policies_;
  Index operator_policies_;
};

// Null if every key is known and every value fits; else RabbitMQ's reason, without the line
// "Validation failed" that its HTTP API puts before it.
std::optional<std::string> validate_policy_definition(protocol::FieldTable definition,
                                                      bool operator_policy);
// The same without the checks of one key against another, for a part of a definition.
std::optional<Complaint> validate_policy_entries(protocol::FieldTable definition,
                                                 bool operator_policy);

}  // namespace leveret::config
