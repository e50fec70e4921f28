#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace leveret::server {

enum class Severity : std::uint8_t { kNone, kNotice, kWarning, kAlarm };

inline const char* name_of(Severity severity) {
  return std::array{"none", "notice", "warning", "alarm"}[static_cast<std::size_t>(severity)];
}

// Something that needs attention.
struct Finding {
  Severity severity = Severity::kNone;
  std::string_view trouble;  // a stable identifier of the problem
  std::string_view kind;     // of the object: "node", "queue", "exchange", "client" or "shovel"
  std::string vhost, name;
  std::function<std::string()> text;  // a function, because most findings are never shown
  std::int64_t weight = 0;            // orders the findings of one severity, highest first
};

}  // namespace leveret::server
