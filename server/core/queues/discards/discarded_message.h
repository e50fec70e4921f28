#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "config/model/discard_reasons.h"
#include "queue/message/message.h"

namespace leveret::server {

// Why and where a message was discarded.
struct DiscardLabel {
  config::DiscardReason reason = config::DiscardReason::kUnroutable;
  std::string_view because = {};  // as in Discard
  std::string queue = {};         // empty: none
  std::string user = {};          // empty: none
  bool is_delayed = false;        // The message is a result of hold_back().

  bool operator==(const DiscardLabel&) const = default;
};

// Returns the copy for the queue leveret.discarded; see discarded_format.h.
queue::MessageRef as_discarded(const queue::Message& message, const DiscardLabel& label,
                               std::int64_t wall_ms);

}  // namespace leveret::server
