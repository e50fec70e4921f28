#include "protocol/sasl.h"

#include "protocol/field_table.h"

namespace leveret::protocol {

std::optional<Credentials> parse_plain(std::string_view response) {
  if (response.empty() || response[0] != '\0') return std::nullopt;
  response.remove_prefix(1);
  const std::size_t separator = response.find('\0');
  if (separator == std::string_view::npos) return std::nullopt;
  const std::string_view password = response.substr(separator + 1);
  if (password.find('\0') != std::string_view::npos) return std::nullopt;
  return Credentials{std::string(response.substr(0, separator)), std::string(password)};
}

std::optional<Credentials> parse_amqplain(std::string_view response) {
  if (validate_table(response) != TableError::kNone) return std::nullopt;
  const FieldTable table(response);
  const FieldValue user = table.get("LOGIN");
  const FieldValue password = table.get("PASSWORD");
  if (!user.is_text() || !password.is_text()) return std::nullopt;
  return Credentials{std::string(user.payload), std::string(password.payload)};
}

}  // namespace leveret::protocol
