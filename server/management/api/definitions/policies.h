#pragma once

#include "config/model/effective_policy.h"
#include "server/runtime/json/writer.h"

namespace leveret::server {

// Writes "policy", "operator_policy" and "effective_policy_definition".
void write_policies(JsonWriter& out, const config::EffectivePolicy& policy);

// Writes "settings": every key of the arguments and policies, with its value, its source and
// whether it is in effect.
void write_settings(JsonWriter& out, const config::EffectivePolicy& policy,
                    protocol::FieldTable arguments, const config::QueueSettings& queue = {});

}  // namespace leveret::server
