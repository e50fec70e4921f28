#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "config/model/discard_reasons.h"
#include "config/model/router_settings.h"
#include "exchange/content/router_counters.h"
#include "exchange/exchange_type.h"
#include "exchange/types/history.h"
#include "protocol/base/ids.h"

namespace leveret::exchange {

class DeduplicationCache;

struct ExchangeSpec {
  std::string name = {};
  ExchangeType type = ExchangeType::kDirect;
  bool internal = false;
  std::optional<std::string> alternate_exchange = {};
  // Entries of the declare's arguments table.
  std::string arguments = {};
  // Of a kDelayedMessage: where messages with a delay wait.
  std::optional<QueueId> delay_queue = {};
  // Of one that routes as x-recent-history: its last messages.
  std::shared_ptr<History> history = {};
  // Of one that routes as x-router.
  config::RouterSettings router = {};
  std::shared_ptr<RouterCounters> counters = {};
  // Of one that routes as x-message-deduplication. Null: its matcher makes its own.
  std::shared_ptr<DeduplicationCache> cache = {};
  config::DiscardReasons expected_discards = {};
};

// One binding. Two bindings are the same if their first five parts are (arguments byte for byte).
struct Binding {
  std::string source = {};
  std::string destination = {};
  bool to_exchange = false;
  std::string routing_key = {};
  std::string arguments = {};  // entries of the arguments table
  // Its age: later bindings of the vhost have higher ones. 0: it gets the next when it is bound.
  std::int64_t ordinal = 0;
  std::int64_t expires_at_ms = 0;  // wall clock; 0: never. Of subscriptions.
  // It was stored by a release in which its x-rule had no effect, and keeps that routing.
  bool ignores_rule = false;

  auto identity() const {
    return std::tie(source, destination, to_exchange, routing_key, arguments);
  }
  friend bool operator==(const Binding& a, const Binding& b) {
    return a.identity() == b.identity();
  }
};

// See config::takes_extra_rules() and config::has_extra_rule().
bool takes_extra_rules(ExchangeType source);
bool applies_extra_rule(ExchangeType source, const Binding& binding);
// For a copy that goes to another broker, which would apply the rule.
void drop_ignored_rule(Binding* binding);

// The entries of an arguments table sorted by name. RabbitMQ takes two bindings for the same if
// their arguments differ in nothing but order: sort them before a bind, an unbind or a look-up.
std::string sort_arguments(std::string_view arguments);

}  // namespace leveret::exchange
