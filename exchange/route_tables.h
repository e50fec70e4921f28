#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "config/model/discard_reasons.h"
#include "exchange/destination_set.h"
#include "exchange/exchange_type.h"
#include "exchange/matcher.h"
#include "exchange/types/mqtt_filters.h"
#include "protocol/base/ids.h"
#include "protocol/base/persistent/map.h"
#include "protocol/base/persistent/ref_counted.h"
#include "protocol/base/persistent/string_map.h"

namespace leveret::exchange {

// What a publisher, a consumer or a declare needs to know of one exchange.
struct ExchangeInfo {
  ExchangeType type = ExchangeType::kDirect;
  bool internal = false;
  bool follows_slip = false;  // It routes as x-routing-slip, perhaps after a delay.
};

class BindingRules;

// One exchange with its bindings. Immutable once a snapshot shares it.
class Exchange : public RefCounted {
 public:
  explicit Exchange(const ExchangeSpec& spec);
  // Costs O(1): the bindings are shared until one of the two changes.
  Exchange(const Exchange& other);

  ~Exchange();

  void set_alternate(const std::optional<std::string>& exchange);
  void set_reading(const config::RouterSettings& settings);
  void add_binding(const BoundKey& binding, bool has_extra_rule);
  void remove_binding(const BoundKey& binding, bool has_extra_rule);

  ExchangeInfo info;
  // Where a message goes that no binding takes; empty for nowhere.
  SharedString alternate;
  std::unique_ptr<Matcher> matcher;
  // The bindings with an extra rule, which `matcher` does not have. Null if there are none.
  std::unique_ptr<BindingRules> rules;
  // Where messages with a delay go; none but in an x-delayed-message.
  std::optional<QueueId> delay_queue;
  // Where it remembers messages; null but in an x-recent-history.
  std::shared_ptr<History> history;
  SharedString name;
  // A message that matches no binding here is normal, and not a sign of a mistake.
  bool is_filter = false;
  ExchangeType routes_as;
  // For `rules`; see config::RouterSettings.
  bool decompresses = true;
  std::uint32_t body_bytes_max = 0;
  // A rule was added, and no message that the rules have left out was examined since.
  mutable std::atomic<bool> wants_sample{false};
  config::DiscardReasons expected_discards;
  std::size_t queue_bindings = 0;
  std::size_t exchange_bindings = 0;
};

inline void intrusive_ptr_add_ref(const Exchange* exchange) {
  exchange->acquire();
}
inline void intrusive_ptr_release(const Exchange* exchange) {
  if (exchange->release()) delete exchange;
}

struct ExchangeSlotTraits {
  using Key = ExchangeSlot;
  using Value = Ref<Exchange>;
  using Lookup = ExchangeSlot;
  static ExchangeSlot lookup(ExchangeSlot key) { return key; }
  static bool equal(ExchangeSlot key, ExchangeSlot other) { return key == other; }
  // Slots are small and dense: as they are they make the flattest trie.
  static std::uint64_t hash(ExchangeSlot key, unsigned) { return key.value; }
};

struct QueueSetTraits {
  using Key = QueueId;
  using Value = Nothing;
  using Lookup = QueueId;
  static QueueId lookup(QueueId key) { return key; }
  static bool equal(QueueId key, QueueId other) { return key == other; }
  static std::uint64_t hash(QueueId key, unsigned round) {
    return Destination::queue(key).hash(round);
  }
};

// All that routing in one vhost looks at. A value: copies are free and independent.
struct RouteTables {
  StringMap<QueueId> queues;
  StringMap<ExchangeSlot> exchange_slots;
  PersistentMap<ExchangeSlotTraits> exchanges;
  // Those that routers consume, sorted; null: none.
  std::shared_ptr<const std::vector<QueueId>> control_queues;
  // Queues that store a message whatever its delivery_mode: quorum queues and streams.
  PersistentMap<QueueSetTraits> storing_queues;
  // Queues whose deletion is being decided. A message for them alone should wait for the result.
  PersistentMap<QueueSetTraits> leaving_queues;
  // By the name of the queue of an MQTT session or shared subscription.
  StringMap<MqttFilters> mqtt_filters;
  std::uint64_t mqtt_revision = 0;  // The latest MqttFilters::revision().
  int mqtt_dotted_filters = 0;      // See MqttBinding::has_literal_dot().
  // The number of exchanges that route as x-router.
  std::size_t routers = 0;
  // The number of bindings that have an extra rule.
  std::size_t extra_rules = 0;
  // The number of exchanges that route as x-routing-slip.
  std::size_t slip_exchanges = 0;
  // The vhost flag `tracing`. It is here so that a change of it ends all cached routes.
  bool tracing = false;
  // The broker's own queue leveret.discarded. It is not among `queues`.
  std::optional<QueueId> discarded_queue;
  config::DiscardReasons expected_at_default_exchange;

  // Null if there is none of that name.
  const Exchange* find_exchange(std::string_view name) const;
  bool is_control_queue(const QueueId& id) const;
  // Whether there are some, and all of them are among leaving_queues.
  bool are_all_leaving(const std::vector<QueueId>& ids) const;
  // Whether one of these is among storing_queues.
  bool any_stores_all(const std::vector<QueueId>& ids) const;
};

}  // namespace leveret::exchange
