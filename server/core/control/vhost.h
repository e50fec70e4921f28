#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "config/metadata/metadata_encode.h"
#include "config/model/effective_policy.h"
#include "exchange/route_builder.h"
#include "server/core/control/queues/shared_queue_settings.h"
#include "server/core/control/requests.h"
#include "server/core/counters/flow_counts.h"
#include "server/core/counters/object_account.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

enum class ObjectKind : std::uint8_t { kExchange, kQueue };

struct ExchangeRecord {
  exchange::ExchangeSpec spec;
  bool durable = false;
  bool auto_delete = false;
  bool has_row = false;   // in the database, although it is not durable; see non_durable.h
  bool was_used = false;  // see non_durable.h
  // The argument's own alternate exchange; spec holds what is in force.
  std::optional<std::string> alternate_argument;
  config::EffectivePolicy policy;
  config::Origin origin = config::Origin::kClient;
  // A queue that is being deleted, and has its last binding: the database has forgotten both.
  std::string leaving_with;
  Counts counts;                             // as far as the loops have told
  std::shared_ptr<const ExchangeFlow> flow;  // likewise; null until there is something to count
  RuleMisses rule_misses;
};

struct QueueRecord {
  QueueId id;
  bool durable = false;
  bool declared_durable = false;  // see QueueDeclaration
  bool exclusive = false;
  bool auto_delete = false;
  std::string arguments;
  std::vector<std::string> previous_arguments;  // see QueueFlags
  SharedQueueSettings from_arguments;  // `paused` follows pause_queue() after the declaration
  SharedQueueSettings in_force;
  config::EffectivePolicy policy;  // where they come from
  ConnectionId owner;
  std::uint64_t store_id = 0;  // 0: not stored
  config::Origin origin = config::Origin::kClient;
  bool is_legacy = false;          // see QueueFlags::knows_redelivery_arguments
  bool logged_difference = false;  // a declaration of a legacy queue had other arguments
  bool was_used = false;           // see non_durable.h
  std::uint32_t extra_bytes = 0;   // its part of Vhost::queue_extra_bytes
  bool deleting = false;
  bool leaving = false;  // a delay queue or a key queue whose exchange has gone
  std::vector<std::function<void()>> after_delete;
};

// False for the broker's own queues, which have no bindings, policies or events.
bool is_routable(std::string_view name, const QueueRecord& queue);

struct BindingOrder {
  bool operator()(const exchange::Binding& a, const exchange::Binding& b) const {
    return a.identity() < b.identity();
  }
};
using BindingSet = std::set<exchange::Binding, BindingOrder>;

// What is declared in one vhost. It can be removed at any time, so a callback keeps its name, not
// its address.
struct Vhost {
  std::string name;
  config::VhostDefinition definition;
  std::string broker_queue_type;  // applies if the definition has no default_queue_type
  config::Origin origin = config::Origin::kConfiguration;
  exchange::RouteBuilder routes;
  // Bindings that the configuration file alone has made. Some may be gone again.
  BindingSet file_bindings;
  // During the start: the file's bindings of routers to what is not durable, for their ages.
  BindingSet earlier_file_bindings;
  std::map<std::string, ExchangeRecord, std::less<>> exchanges;
  std::map<std::string, QueueRecord, std::less<>> queues;  // in order, for pages of lists
  Counts default_exchange_counts;
  std::shared_ptr<const ExchangeFlow> default_exchange_flow;
  bool leaving = false;  // it is being removed, and takes nothing new
  // Null only in a vhost that the control loop does not own.
  std::shared_ptr<ObjectAccount> account;
  // See ObjectAccount.
  std::uint64_t queue_extra_bytes = 0;
  std::int64_t exchange_extra_bytes = 0;

  // Null: there is none of that name, or not with that id.
  ExchangeRecord* find_exchange(std::string_view exchange);
  QueueRecord* find_queue(const std::string& queue);
  QueueRecord* find_queue(const std::string& queue, const QueueId& id);
  // Without the broker's own queues.
  std::size_t queue_count() const;
  std::size_t key_queue_count() const;
  // The number that counts against the limit. Predeclared exchanges do not.
  std::uint64_t count_of(Held kind) const;
  void update_account() const;
  // The refusal of so many new queues, exchanges or bindings, because of a limit or the ceiling.
  // The ceiling does not apply to the configuration file. `action` is such as "declare queue 'q'".
  ErrorResult check_room(Held kind, std::uint64_t count, const std::string& action,
                         config::Origin by = config::Origin::kClient) const;
};

// All vhosts, by name.
//
// Home loop: control.
class Vhosts {
 public:
  using ByName = std::map<std::string, std::shared_ptr<Vhost>, std::less<>>;

  explicit Vhosts(Loop& loop) : loop_(loop) {}

  // Null: there is none.
  Vhost* find(std::string_view name) const;
  const ByName& all() const;
  Vhost& put(const std::shared_ptr<Vhost>& vhost);
  // REQUIRES: it exists.
  std::shared_ptr<Vhost> take(const std::string& name);

 private:
  Loop& loop_;
  ByName vhosts_;
};

}  // namespace leveret::server
