#pragma once

#include "config/model/effective_policy.h"
#include "server/runtime/json/writer.h"

namespace leveret::server {

// "policy", "operator_policy" and "effective_policy_definition".
void write_policies(JsonWriter& out, const config::EffectivePolicy& policy);

// "settings": each key with the value in force and who has set it, and what is set to no effect.
void write_settings(JsonWriter& out, const config::EffectivePolicy& policy,
                    protocol::FieldTable arguments);

}  // namespace leveret::server
