#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "config/model/arguments.h"
#include "config/rule/expression.h"
#include "protocol/field_table.h"

// The values for message groups, delivery rates and delayed retries, which are the same in queue
// arguments and in policies. The functions have no state and do not throw.
namespace leveret::config {

inline constexpr std::string_view kGroupConcurrencyKey = "group-concurrency";
inline constexpr std::string_view kRetryTypeKey = "delayed-retry-type";
inline constexpr std::string_view kRetryMinKey = "delayed-retry-min";

// Returns null if the text is not a single field of the rule language.
std::shared_ptr<const rule::Field> parse_group_field(std::string_view text);
// Says why the text is not a single field of the rule language. Empty if it is one.
std::string group_field_problem(std::string_view text);

// Any finite number above 0. It may be an AMQP decimal, as some clients have no other fractions.
std::optional<double> read_delivery_rate(const protocol::FieldValue& value);

// Whether delayed retries are on, and their maximum leaves the wait room to grow.
bool retry_waits_can_grow(const QueueSettings& settings);

// The limit that a valid group-concurrency or delivery-rate sets. Infinity stands for no limit.
double delivery_bound(const protocol::FieldValue& value);

// Whether a policy turns delayed retries on without a valid delayed-retry-min.
bool lacks_retry_min(protocol::FieldTable definition);

}  // namespace leveret::config
