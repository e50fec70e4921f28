#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "config/model/definitions.h"
#include "protocol/field_table.h"

// The keys of policy definitions; policy.h is the way in.
namespace leveret::config {

struct PolicyKey {
  // The queue types that can follow the key. A policy with none such does not apply to a queue, and
  // leaves the place to a weaker one.
  enum Types : std::uint8_t {
    kClassicOnly = 1,
    kQuorumOnly = 2,
    kNoStreams = 3,
    kStreamOnly = 4,
    kAllTypes = 7,
    // Quorum queues, and classic queues if apply-to is classic_queues. In RabbitMQ and in earlier
    // releases the key passes over classic queues, and existing policies rely on that.
    kClassicIfNamed = 8 | kQuorumOnly
  };

  std::string_view name;
  Types types;
  bool operator_key;  // may stand in an operator policy
  bool (*fits)(const protocol::FieldValue& value);
  // Completes "VALUE is not a valid ...".
  std::string_view what;
  // Earlier releases accepted any value and ignored it, so existing policies may have an invalid
  // one.
  bool was_unchecked = false;
};

std::span<const PolicyKey> all_policy_keys();
// Null: not a policy key.
const PolicyKey* find_policy_key(std::string_view name);

// The PolicyKey::Types that a key reaches in a policy with this apply-to.
std::uint8_t reached_types(const PolicyKey& key, ApplyTo apply_to);

// Names the keys that pass over classic queues although the policy's apply-to includes those, and
// says what to do. Empty if there are none.
std::string classic_queue_warning(const PolicyDefinition& policy);

// A value as Erlang prints it: <<"text">>, 1, true, null, [1,2], #{<<"key">> => 1}.
std::string erlang_text(const protocol::FieldValue& value);

}  // namespace leveret::config
