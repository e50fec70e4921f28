#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leveret::exchange {

inline constexpr std::size_t kControlMessageBytesMax = 65536;

// The request in a message of a router's control queue.
struct ControlMessage {
  enum class Op : std::uint8_t { kSubscribe, kUnsubscribe, kReplace };

  Op op = Op::kSubscribe;
  std::string queue;
  // The rules are valid and distinct. A kUnsubscribe without rules removes all of the queue's
  // subscriptions.
  std::vector<std::string> rules;
  std::int32_t priority = 0;
  std::int64_t ttl_ms = 0;  // 0 means that the subscription does not expire.
};

// A body that begins with { is JSON. Any other body has the form KEYS:QUEUE, which subscribes to
// one rule for each character of KEYS. For an invalid body, returns nothing and sets *error to what
// was expected.
std::optional<ControlMessage> parse_control_message(std::string_view body, std::string* error);

}  // namespace leveret::exchange
