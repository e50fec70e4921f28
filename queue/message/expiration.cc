#include "queue/message/expiration.h"

#include <charconv>
#include <string>

#include "config/model/refusals.h"

namespace leveret::queue {
namespace {

// Ten years in milliseconds: RabbitMQ's bound on times to live.
constexpr std::int64_t kExpirationMax = 315360000000;

}  // namespace

std::optional<protocol::AmqpError> parse_expiration(std::string_view text, std::int64_t* ms) {
  const auto invalid = [text](const std::string& why) {
    return config::precondition_error("invalid expiration '" + std::string(text) + "': " + why);
  };
  std::string_view digits = text;
  if (digits.starts_with('+')) digits.remove_prefix(1);
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), *ms);
  if (error == std::errc::invalid_argument) return invalid("no_integer");
  const std::string_view rest(end, static_cast<std::size_t>(digits.data() + digits.size() - end));
  if (!rest.empty()) return invalid("{leftover_string,\"" + std::string(rest) + "\"}");
  const std::string number(digits);
  if (error == std::errc::result_out_of_range) {
    return invalid((number[0] == '-' ? "{value_negative," : "{value_too_large,") + number + "}");
  }
  if (*ms < 0) return invalid("{value_negative," + number + "}");
  if (*ms > kExpirationMax) return invalid("{value_too_large," + number + "}");
  return std::nullopt;
}

}  // namespace leveret::queue
