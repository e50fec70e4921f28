#include "config/model/redelivery_keys.h"

#include <algorithm>
#include <array>

#include "config/rule/parser.h"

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

std::optional<RetryType> read_retry_type(const protocol::FieldValue& value) {
  // In the order of RetryType.
  constexpr auto kNames =
      std::to_array<std::string_view>({"disabled", "all", "failed", "returned"});
  const auto* found = std::find(kNames.begin(), kNames.end(), value.string());
  if (found == kNames.end()) return std::nullopt;
  return static_cast<RetryType>(found - kNames.begin());
}

std::optional<std::int64_t> read_retry_wait(const protocol::FieldValue& value) {
  const auto ms = value.type == 'T' ? std::nullopt : value.integer();
  return ms && *ms >= 0 && *ms <= kExpiryMaxMs ? ms : std::nullopt;
}

bool lacks_retry_min(protocol::FieldTable definition) {
  const auto type = read_retry_type(definition.get(kRetryTypeKey));
  return type.value_or(RetryType::kDisabled) != RetryType::kDisabled &&
         !read_retry_wait(definition.get(kRetryMinKey));
}

}  // namespace leveret::config
