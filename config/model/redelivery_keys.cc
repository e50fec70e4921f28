#include "config/model/redelivery_keys.h"

#include <cmath>
#include <limits>

#include "config/model/setting_table.h"
#include "config/rule/parser.h"
#include "config/rule/value.h"

namespace leveret::config {

std::shared_ptr<const rule::Field> parse_group_field(std::string_view text) {
  // This is valid for a table in a header called "headers", but would silently group nothing.
  return text.starts_with("headers.") ? nullptr : rule::parse_field(text);
}

std::string group_field_problem(std::string_view text) {
  if (parse_group_field(text)) return {};
  return "expected one field, such as routing_key, tenant (a header), properties.correlation_id or "
         "body.customer.id; a header name with a hyphen needs double quotes";
}

std::optional<double> read_delivery_rate(const protocol::FieldValue& value) {
  const rule::Value rate = rule::Value::of_header(value);
  if (value.type == 'T' || !rate.is_number() || !std::isfinite(rate.real) || rate.real <= 0)
    return std::nullopt;
  return rate.real;
}

bool retry_waits_can_grow(const QueueSettings& settings) {
  const std::int64_t min_ms = settings.retry_min_ms.value_or(0);
  return settings.retry_type.value_or(RetryType::kDisabled) != RetryType::kDisabled && min_ms > 0 &&
         settings.retry_max_ms.value_or(0) > min_ms;
}

double delivery_bound(const protocol::FieldValue& value) {
  return read_delivery_rate(value).value_or(std::numeric_limits<double>::infinity());
}

bool lacks_retry_min(protocol::FieldTable definition) {
  const protocol::FieldValue type = definition.get(kRetryTypeKey);
  return find_policy_key(kRetryTypeKey)->fits(type) && type.payload != "disabled" &&
         !find_policy_key(kRetryMinKey)->fits(definition.get(kRetryMinKey));
}

}  // namespace leveret::config
