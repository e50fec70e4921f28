#pragma once

#include <map>
#include <set>

#include "config/metadata/configured_names.h"
#include "server/core/control/connections.h"
#include "server/core/control/policies.h"
#include "server/core/control/policy_sweep.h"
#include "server/core/control/queues/queue_homes.h"
#include "server/core/control/routes/binding_marks.h"
#include "server/core/control/turn.h"
#include "server/core/control/vhost.h"
#include "server/core/counters/router_totals.h"

namespace leveret::server {

// Gives exchanges what they need beyond their bindings; routers/ has the one there is.
class ExchangeWatcher {
 public:
  virtual ~ExchangeWatcher() = default;
  // The last step before an exchange is made. An error refuses it.
  virtual ErrorResult prepare(Vhost& vhost, const ExchangeDeclaration& wanted) = 0;
  // An exchange of any type has come, gone or changed.
  virtual void note_changed(const Vhost& vhost, const exchange::ExchangeSpec& spec) = 0;
  virtual void note_queue_gone(const QueueId& id) = 0;
  // Acts on what was noted, before the changes of a turn are stored.
  virtual void finish_turn() = 0;
};

// What is known of the things that the configuration file has made; see file_origins.h.
struct FileOrigins {
  config::ConfiguredNames names;
  config::Row remembered;  // what this process has last stored; see config::remembered_row()
  // False: Vhost::file_bindings may have some that a client has made, too.
  bool noted = true;
  // At a start: the vhosts with retained messages, which stay even if they have left the file.
  std::set<std::string> retaining_vhosts;
  BindingMarks marks;
  // At a start on a full disk, the file takes nothing over, because that could not be stored.
  bool may_take_over = true;
  // Arguments that are not in force, but that clients may declare because the file has or had them.
  std::multimap<Policies::Name, std::string> exchange_arguments;
  struct QueueArguments {
    std::vector<config::QueueDefinition> sets;  // see AppliedState::queue_arguments
    bool is_in_file = false;
  };
  std::map<Policies::Name, QueueArguments> queue_arguments;
};

// See rule_format.h.
struct RuleFormat {
  // Raises the store's format if all machines can read it, and returns whether it has.
  std::function<bool(std::uint32_t)> raise = [](std::uint32_t) { return true; };
  std::uint32_t raised = 0;
  std::set<std::uint32_t> requested;
};

// What the control loop owns, as one of its parts. The operations on it stand in the headers beside
// this one: exchanges.h, bindings.h, queues.h and so on. Each is called on the control loop, and
// replies, on any loop, once its change is stored and every loop has the new routes.
struct Control {
  // `database` must outlive the loop's last turn.
  Control(Loop& home, config::MetadataDatabase& database)
      : loop(home), homes(home.loops().count()), turn(home, vhosts, database) {
    loop.at(Step::kWrite, [this] {
      complete_turn();
      turn.finish();
    });
  }

  // Records what the operations of a turn have left for its end.
  void complete_turn() {
    watcher->finish_turn();
    origins.marks.finish_turn(turn);
  }

  Loop& loop;
  Vhosts vhosts{loop};
  // Other threads may use these two members.
  ObjectAccounts accounts;
  ConnectionLimits connection_limits{accounts};
  Connections connections{loop, vhosts, connection_limits};
  QueueHomes homes;
  Turn turn;
  Policies policies;
  PolicySweep sweep{*this};
  FileOrigins origins;
  std::string event_vhost;  // has amq.rabbitmq.event; empty: none. Set before the first operation.
  std::string default_queue_type;     // see Vhost::broker_queue_type
  bool stores_non_durable = false;    // see non_durable.h. Set before the first operation.
  std::int64_t store_time_shift = 0;  // see StoreClock::shift(). Set before the first operation.
  RouterTotals router_totals;
  RuleFormat rule_format;
  std::set<std::uint64_t> logged_advice;  // hashes, for log_rule_advice()
  Counts churn;                           // NodeCounts of queues
  ExchangeWatcher* watcher = nullptr;     // set before the first operation
};

// Runs task(Control&) on the control loop, in the order of the calls from one loop.
template <typename ControlTask>
void send_to_control(Loop& from, ControlTask task) {
  from.send(from.loops().control_index(), Task([task](Loop& home) { task(home.part<Control>()); }));
}

}  // namespace leveret::server
