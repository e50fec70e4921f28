#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace leveret::server {

struct ConnectionState;
struct ListedExchange;
struct QueueLosses;

enum class Severity : std::uint8_t { kNone, kNotice, kWarning, kAlarm };

inline const char* name_of(Severity severity) {
  return std::array{"none", "notice", "warning", "alarm"}[static_cast<std::size_t>(severity)];
}

// Something that needs attention.
struct Finding {
  Severity severity = Severity::kNone;
  std::string_view trouble;  // a stable identifier of the problem
  std::string_view kind;     // of the object, such as "node", "queue" or "upstream"
  std::string vhost, name;
  std::function<std::string()> text;  // a function, because most findings are never shown
  std::int64_t weight = 0;            // orders the findings of one severity, highest first
  std::int64_t lost = 0;              // messages; 0 if the finding is not about loss
  std::string_view reason = {};       // of a loss; see config::DiscardReason
  std::int64_t age_ms = 0;            // of the latest lost message
  bool can_be_kept = true;            // see Discard
  bool is_deleted = false;            // the object that has lost messages no longer exists

  // What helps with the next step. Each is null or empty where it does not apply.
  const ConnectionState* consumer = nullptr;  // the one with the most unacked messages
  const ListedExchange* exchange = nullptr;   // whose unroutable keys explain the finding
  const QueueLosses* dead_letter = nullptr;   // where the last lost dead letter was sent
  std::string_view policy = {};               // the one that pauses the queue
};

}  // namespace leveret::server
