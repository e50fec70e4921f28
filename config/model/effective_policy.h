#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/model/arguments.h"
#include "config/model/definitions.h"
#include "config/model/policy.h"
#include "config/model/router_settings.h"

// What arguments, policies and operator policies come to for one object, and who set what.
namespace leveret::config {

inline constexpr std::string_view kAlternateKey = "alternate-exchange";

struct EffectiveKey {
  enum class Source : std::uint8_t { kArgument, kPolicy, kOperatorPolicy };

  std::string_view name;  // of the policy key; lives as long as the process
  Source source = Source::kArgument;
  // Whose value is in force. Null for kArgument: that one is in the object's arguments.
  std::shared_ptr<const PolicyDefinition> policy;

  // By what they say, whichever PolicySet they are of.
  friend bool operator==(const EffectiveKey& a, const EffectiveKey& b);
};

// Immutable, and independent of the PolicySet that it came from.
struct EffectivePolicy {
  AppliedPolicies policies;
  AppliedPolicies operator_policies;
  // Every key that an argument or a policy sets and that the queue type can follow, sorted by name.
  // One that steers what Leveret does not have (mirrors) is here, too.
  std::vector<EffectiveKey> keys;

  // Null: nobody sets it.
  const EffectiveKey* find(std::string_view name) const;
  // The policy or operator policy that pauses the queue. Null: none does.
  const PolicyDefinition* pausing_policy() const;
  DiscardReasons expected_discards() const;
  // Whether keys and their values come from the same places; the order of priorities aside.
  friend bool operator==(const EffectivePolicy& a, const EffectivePolicy& b) {
    return a.keys == b.keys;
  }
  // "max-length 5 (policy 'p'), message-ttl 10 (operator policy 'o'), overflow (argument)", or
  // "nothing".
  std::string to_text() const;
};

struct EffectiveQueue {
  QueueSettings settings;
  EffectivePolicy policy;
};

// Merges them as RabbitMQ does: minimum for numbers; argument before policy for dead-letter keys
// and, on classic queues, overflow; an operator's overflow before that of the policy.
// Of equal numbers the argument's is named, then the policy's.
EffectiveQueue effective_queue(const QueueSettings& from_arguments, AppliedPolicies policies,
                               AppliedPolicies operator_policies);

// Gives a quorum queue the defaults of RabbitMQ 4.3, where no argument or policy says otherwise.
void use_rabbitmq4_defaults(EffectiveQueue* queue);

struct EffectiveExchange {
  std::optional<std::string> alternate_exchange;
  EffectivePolicy policy;
  RouterSettings router;
};

// The exchange's own arguments win over policies. `router_arguments`: those of an x-router, or
// of a deduplicating exchange.
EffectiveExchange effective_exchange(const std::optional<std::string>& alternate_argument,
                                     AppliedPolicies policies,
                                     protocol::FieldTable router_arguments = {});

}  // namespace leveret::config
