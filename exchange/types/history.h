#pragma once

#include <string_view>

#include "protocol/field_table.h"

namespace leveret::exchange {

inline constexpr std::string_view kNoStoreHeader = "x-recent-history-no-store";

// The last messages of an x-recent-history exchange, which whoever is bound to it gets first. What
// a message is, only the owner of the routes knows: here it is a name for that place.
class History {
 public:
  virtual ~History() = default;
};

// Whether the exchange is to remember a message with these headers, as RabbitMQ's plugin
// rabbitmq_recent_history_exchange decides it.
inline bool is_remembered(protocol::FieldTable headers) {
  const auto no_store = headers.find(kNoStoreHeader);
  return !no_store || no_store->boolean() != true;
}

}  // namespace leveret::exchange
