#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace leveret::exchange {

inline constexpr std::size_t kControlMessageBytesMax = 65536;

// What a message in a router's control queue asks for.
struct ControlMessage {
  enum class Op : std::uint8_t { kSubscribe, kUnsubscribe, kReplace };

  Op op = Op::kSubscribe;
  std::string queue;
  // Each parses, and no two are the same. Empty: kUnsubscribe of all.
  std::vector<std::string> rules;
  std::int32_t priority = 0;
  std::int64_t ttl_ms = 0;  // 0: no end
};

// JSON if the body begins with {, else KEYS:QUEUE, which subscribes to one rule for each character
// of KEYS. Empty, and *error says what was expected.
std::optional<ControlMessage> parse_control_message(std::string_view body, std::string* error);

}  // namespace leveret::exchange
