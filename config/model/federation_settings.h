#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "config/model/catalog.h"
#include "config/model/policy.h"
#include "protocol/base/url.h"

// Federation upstreams, and how policies select them. Any thread.

namespace leveret::config {

// A parameter of the component "federation-upstream", with RabbitMQ's keys.
struct UpstreamSettings {
  std::vector<Url> uris;  // tried in turn; one without a host is this broker
  // The names on the upstream. The default is the name of the federated exchange or queue.
  std::optional<std::string> exchange;
  std::optional<std::string> queue;
  std::uint16_t prefetch = 1000;                    // 0: no limit
  std::chrono::milliseconds reconnect_delay{5000};  // may be 0
  bool trust_user_id = false;
  std::optional<std::string> consumer_tag;  // of a queue link

  // The remaining settings concern exchange links.
  int max_hops = 1;  // fits a signed 16-bit field
  // Of the link's queue on the upstream: x-expires, x-message-ttl and x-queue-type.
  std::optional<std::int64_t> expires_ms;
  std::optional<std::int64_t> message_ttl_ms;
  std::string queue_type = "classic";
  bool keeps_resources = false;  // resource-cleanup-mode is "never"
};

// Throws std::invalid_argument, whose text shows no URI.
UpstreamSettings read_upstream(const ParameterDefinition& parameter);
// Validates a shovel, an upstream or an upstream set. Throws std::invalid_argument.
void validate_link_parameter(const ParameterDefinition& parameter);

struct SelectedUpstream {
  ParameterDefinition parameter;  // gives the upstream's name and its maker
  // The keys that a set overrides, as a field table. With `parameter`, they determine `settings`.
  std::string overrides;
  // Present if there are overrides. The link then also needs the permissions of this set's maker.
  std::optional<ParameterDefinition> set;
  UpstreamSettings settings;
};

struct UpstreamSelection {
  // A set may list an upstream several times, with different exchanges or queues.
  std::vector<SelectedUpstream> upstreams;
  // What the policy refers to in vain, such as "upstream 'east'" or "upstream set 'sites'".
  std::vector<std::string> missing;
};

// Whether the policy has federation-upstream, federation-upstream-set or
// federation-upstream-pattern. Of several, the first in this order counts.
bool federates(const PolicyDefinition& policy);
// Returns the strongest policy that federates, or null.
const PolicyDefinition* federating_policy(const AppliedPolicies& policies);
// Resolves the policy in its vhost. An invalid parameter counts as missing.
UpstreamSelection select_upstreams(const PolicyDefinition& policy,
                                   const Keyed<ParameterDefinition>& parameters);

}  // namespace leveret::config
