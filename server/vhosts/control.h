#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "config/arguments.h"
#include "config/configured_names.h"
#include "config/effective_policy.h"
#include "config/metadata_database.h"
#include "config/policy.h"
#include "config/yaml_loader.h"
#include "exchange/route_builder.h"
#include "protocol/amqp_error.h"
#include "protocol/base/ids.h"
#include "server/loop/loop.h"
#include "server/vhosts/requests.h"
#include "server/vhosts/turn.h"

namespace leveret::server {

class Broker;

// Owner of the definitions: vhosts, exchanges, queues, bindings, policies, open connections. Builds
// route snapshots and sends them to the loops; a reply to bind or declare goes out only when the
// change is stored and every loop has the snapshot that contains it. What cannot be stored is taken
// back, and refused with 541.
//
// Home loop: control. Requests come as mail; replies are called on whatever loop completed them.
class Control {
 public:
  template <typename Result>
  using Reply = std::function<void(Loop&, Result)>;
  using ErrorResult = std::optional<protocol::AmqpError>;

  Control(Broker& broker, Loop& loop);
  ~Control();

  Loop& loop() { return loop_; }
  class Routers;
  Routers& routers() { return *routers_; }

  void declare_exchange(const ExchangeDeclaration& wanted, const Reply<ErrorResult>& reply);
  void delete_exchange(const std::string& vhost, const std::string& name, bool if_unused,
                       const Reply<ErrorResult>& reply);
  void change_binding(const BindingChange& change, const Reply<ErrorResult>& reply);
  void declare_queue(const QueueDeclaration& wanted, const Reply<QueueDeclared>& reply);
  void delete_queue(const QueueDeletion& wanted, const Reply<QueueDeleted>& reply);
  // A queue that lost its last consumer (auto-delete), or was unused for its x-expires.
  void delete_idle_queue(const std::string& vhost, const std::string& name, const QueueId& id,
                         bool expired);

  struct ConnectionAnswer {
    ErrorResult error;  // the refusal
    // How many channels the user has open, for its sessions to count.
    std::shared_ptr<std::atomic<std::int64_t>> user_channels;
  };
  // Counts it against the limits.
  ConnectionAnswer connection_opened(const ConnectionInfo& info);
  // Its exclusive queues go; then() runs when they are gone everywhere.
  void connection_closed(ConnectionId id, std::function<void(Loop&)> then);
  std::size_t connection_count() const { return connections_.size(); }

  // At start, before apply(): brings back what is stored, and from now on stores what changes.
  // Without it nothing is stored. `store` must outlive this.
  void load(const config::StoredDefinitions& stored, config::MetadataDatabase& store);
  // At start and on reload, before apply(), if there is a configuration file: what came from it and
  // is no longer in it goes, and the log says so. Exchanges and queues stay, for they may hold
  // messages, and so does what a client has made, too.
  void follow_file(const config::Definitions& file);
  // At start and on reload. Objects that exist with other properties are kept and reported.
  void apply(const config::Configuration& configuration);
  // At start, after apply(): stores on this thread what was not stored yet. Throws DatabaseError.
  void store_now();

  // Runs on the loop that is the last to install what has changed up to now.
  void when_installed(const std::function<void(Loop&)>& then);
  // Has what changed stored and then sent to the loops. True if anything did.
  bool finish_turn();

 private:
  struct ExchangeRecord {
    exchange::ExchangeSpec spec;
    bool durable = false;
    bool auto_delete = false;
    // The argument's own alternate exchange; spec holds what is in force.
    std::optional<std::string> alternate_argument;
    config::EffectivePolicy policy;
    config::Origin origin = config::Origin::kClient;
    // A queue that is being deleted, and has its last binding: the store has forgotten both.
    std::string leaving_with;
  };
  struct QueueRecord {
    QueueId id;
    bool durable = false;
    bool exclusive = false;
    bool auto_delete = false;
    std::string arguments;
    config::QueueSettings from_arguments;
    config::QueueSettings in_force;
    config::EffectivePolicy policy;  // where they come from
    ConnectionId owner;
    std::uint64_t store_id = 0;  // 0: not stored
    config::Origin origin = config::Origin::kClient;
    bool deleting = false;
    bool leaving = false;  // a delay queue whose exchange has gone
    std::vector<std::function<void()>> after_delete;
  };
  struct BindingOrder {
    bool operator()(const exchange::Binding& a, const exchange::Binding& b) const {
      return a.identity() < b.identity();
    }
  };
  using BindingSet = std::set<exchange::Binding, BindingOrder>;
  struct Vhost {
    std::string name;
    config::VhostDefinition definition;
    config::Origin origin = config::Origin::kConfiguration;
    exchange::RouteBuilder routes;
    // Those that the configuration file alone has made. Some may be gone again.
    BindingSet file_bindings;
    // During the start: the file's bindings of routers to what is not durable, for their ages.
    BindingSet earlier_file_bindings;
    std::map<std::string, ExchangeRecord, std::less<>> exchanges;
    std::unordered_map<std::string, QueueRecord> queues;
    std::size_t connections = 0;
    bool changed = false;
  };
  struct Connection {
    ConnectionInfo info;
    std::set<std::string> exclusive_queues;
    std::uint64_t queues_created = 0;  // without those
    std::uint16_t home_of_queues = 0;  // of the last of them
  };

  struct UserCounts {
    std::size_t connections = 0;
    std::shared_ptr<std::atomic<std::int64_t>> channels =
        std::make_shared<std::atomic<std::int64_t>>(0);
  };

  // Exchanges and bindings that went together.
  struct Removal {
    std::vector<ExchangeRecord> exchanges;
    std::vector<exchange::Binding> bindings;
  };
  // A queue on its way out.
  struct QueueRemoval {
    std::string vhost, name;
    QueueId id;
    bool if_unused = false, if_empty = false;
    Reply<QueueDeleted> reply;
    bool forgotten = false;  // by the store, with these:
    std::vector<std::string> exchanges = {};
    std::vector<exchange::Binding> bindings = {};
  };

  Vhost* find_vhost(std::string_view name);
  void put_vhost(const config::VhostDefinition& definition, config::Origin origin);
  void changed(Vhost& vhost);

  // Marks a change for the store; ignored while loading, while rolling back and without a store.
  void record(config::Change change);
  void record_undo(std::function<void()> undo);
  // At the end of an operation: one of the two runs when its fate is known.
  void wait(std::function<void(Loop&)> done,
            std::function<void(const protocol::AmqpError&)> refused);
  // The same for an operation that began when turn_.changes had `changes_before` entries. If it
  // needed no storing but built on something that was refused, it runs again().
  void wait(std::size_t changes_before, const Reply<ErrorResult>& reply,
            const std::function<void()>& again);
  void distribute(ControlTurn turn);
  void on_stored(std::uint64_t epoch, const std::optional<std::string>& error);
  void roll_back(const std::string& why);

  bool is_stored(const ExchangeRecord& exchange) const;
  bool is_stored(const Vhost& vhost, const exchange::Binding& binding) const;
  config::Change put_change(const Vhost& vhost, const ExchangeRecord& exchange) const;
  config::Change put_change(const Vhost& vhost, const std::string& name,
                            const QueueRecord& queue) const;
  config::Change put_change(const Vhost& vhost, const exchange::Binding& binding) const;

  void put_exchange(Vhost& vhost, const ExchangeDeclaration& wanted, exchange::ExchangeType type,
                    const std::optional<std::string>& alternate);
  // False: it is there already.
  bool add_binding(Vhost& vhost, const exchange::Binding& binding, config::Origin origin);
  // REQUIRES: they are as the routes have them, with their ages.
  void remove_bindings(Vhost& vhost, const std::vector<exchange::Binding>& bindings,
                       bool may_auto_delete);
  // The following add to *removal what goes. These bindings are gone:
  void note_lost(const Vhost& vhost, const std::vector<exchange::Binding>& lost, Removal* removal);
  // An exchange with its bindings. REQUIRES: it exists.
  void take_exchange(Vhost& vhost, const std::string& name, Removal* removal);
  // Exchanges that lost a binding of *removal as source and are auto-delete without any left go,
  // and so on.
  void take_unbound(Vhost& vhost, Removal* removal);
  // Brings back what can be brought back.
  void restore(Vhost& vhost, const Removal& removal);

  // Delay queues of x-delayed-message exchanges; see control_delayed.cc.
  static config::QueueSettings delay_settings(const std::string& exchange);
  QueueId put_delay_queue(Vhost& vhost, const ExchangeRecord& exchange);
  // False: the stored queue is none.
  bool load_delay_queue(const config::StoredQueue& stored);
  void complete_delay_queues();
  // An earlier exchange of that name has not left yet: again() runs when it has.
  bool waits_for_delay_queue(Vhost& vhost, const std::string& exchange,
                             const std::function<void()>& again);
  void drop_delay_queue(Vhost& vhost, const ExchangeRecord& exchange);

  ErrorResult compare_exchange(const std::string& vhost, const ExchangeRecord& record,
                               const ExchangeDeclaration& wanted) const;

  ErrorResult create_queue(Vhost& vhost, const QueueDeclaration& wanted);
  // `record`: what the arguments say, and the store_id if it has one. A new queue takes one if it
  // is to be stored.
  void put_queue(Vhost& vhost, const QueueDeclaration& wanted, QueueRecord record);
  // Those that clients declared.
  static std::size_t queue_count(const Vhost& vhost);
  void undo_create(const std::string& vhost, const std::string& name);
  // What is declared, with the vhost's default_queue_type if that is to be added. `current`: the
  // queue that is there, or null.
  static std::string arguments_of(const Vhost& vhost, const QueueDeclaration& wanted,
                                  const QueueRecord* current);
  ErrorResult compare_queue(const Vhost& vhost, const QueueRecord& record,
                            const QueueDeclaration& wanted) const;
  QueueRecord* find_deleting(const QueueRemoval& removal);
  void start_delete(Vhost& vhost, const std::string& name, bool if_unused, bool if_empty,
                    const Reply<QueueDeleted>& reply);
  // The queue may be deleted: has the store forget it.
  void store_delete(QueueRemoval removal, const QueueDeleted& checked);
  // On the queue's home loop: the first step, and the last but one.
  static void check_delete(Loop& home, const QueueRemoval& removal);
  static void carry_out_delete(Loop& home, const QueueRemoval& removal);
  // To the queue's home loop: it stays after all.
  static void end_delete(Loop& from, const QueueId& id);
  // Its exchanges may get other bindings again, if they are still there.
  static void let_bind(Vhost& vhost, const QueueRemoval& removal);
  // The store has forgotten a queue that stays. Tries until it has it again; then() runs after the
  // first time.
  void store_again(const QueueRemoval& removal, const std::function<void(Loop&)>& then);
  // Runs call() on this loop after a pause, unless the broker stops before.
  void try_later(const std::function<void()>& call);
  void finish_delete(const QueueRemoval& removal, const QueueDeleted& result);
  // Its bindings, auto-delete exchanges that have no others, and so on.
  static void find_what_goes(const Vhost& vhost, QueueRemoval* removal);
  // What there is of it is to be stored, or else forgotten.
  void record_what_goes(const Vhost& vhost, const QueueRemoval& removal, bool stored);
  // Loops in turn, for queues that no session declares.
  std::uint16_t take_home();
  // Where a queue that a client declares is to live.
  std::uint16_t choose_home(const QueueDeclaration& wanted);
  QueueId take_queue_id(std::uint16_t loop);
  // Match the policies of now.
  config::EffectiveQueue in_force(const Vhost& vhost, const std::string& name,
                                  const config::QueueSettings& from_arguments) const;
  // Puts what they come to into *exchange. True: its spec has changed.
  bool bring_into_force(const Vhost& vhost, ExchangeRecord* exchange);
  // `fresh`: of an object that is new, about which nothing is said unless a policy applies.
  static void log_policy(std::string_view kind, const Vhost& vhost, const std::string& name,
                         const config::EffectivePolicy& policy, bool fresh);
  // Creates it if it is missing.
  Vhost& require_vhost(const std::string& name);
  void load_exchanges(const config::StoredDefinitions& stored, std::size_t* failures);
  void load_queues(const config::StoredDefinitions& stored);
  void load_bindings(const config::StoredDefinitions& stored, bool drop_dangling);
  static exchange::Binding to_binding(const config::BindingDefinition& definition);
  // What is stored about where things came from.
  void load_origins(const config::StoredDefinitions& stored);
  void drop_file_binding(Vhost& vhost, const exchange::Binding& binding);
  // Vhosts that the configuration does not name any more.
  void review_vhosts(const config::Definitions& definitions);
  void apply_policies();
  void apply_exchanges(const config::Definitions& definitions);
  void apply_queues(const config::Definitions& definitions);
  void apply_bindings(const config::Definitions& definitions);

  struct Slots {
    std::uint32_t next = 0;
    std::vector<std::uint32_t> free;
    std::size_t used() const { return next - free.size(); }
    std::unordered_map<std::uint32_t, std::uint32_t> generations;
  };

  Broker& broker_;
  Loop& loop_;
  std::map<std::string, std::unique_ptr<Vhost>, std::less<>> vhosts_;
  std::unordered_map<ConnectionId, Connection> connections_;
  std::unordered_map<std::string, UserCounts> user_counts_;
  std::unordered_map<std::string, config::UserLimits> user_limits_;
  std::uint32_t connection_max_ = 0;
  config::Compatibility compatibility_;
  config::PolicySet policies_;
  config::ConfiguredNames configured_names_;
  // False: file_bindings may have some that a client has made, too.
  bool origins_noted_ = true;
  std::vector<Slots> slots_;
  std::uint16_t next_home_ = 0;
  bool any_changed_ = false;

  config::MetadataDatabase* store_ = nullptr;
  bool recording_ = true;
  bool started_ = false;
  ControlTurn turn_;
  std::deque<ControlTurn> storing_;  // submitted to the store, oldest first
  std::uint64_t epoch_ = 0;          // counts roll-backs; answers for turns of before are stale
  std::vector<std::function<void()>> after_roll_back_;
  std::unique_ptr<Routers> routers_;
};

// Runs task(Control&) on the control loop, in the order of the calls from one loop.
template <typename ControlTask>
void send_to_control(Loop& from, ControlTask task);

}  // namespace leveret::server

#include "server/broker.h"

namespace leveret::server {

template <typename ControlTask>
void send_to_control(Loop& from, ControlTask task) {
  from.send(from.broker().loop_count(),
            Task([task](Loop& control_loop) { task(control_loop.broker().control()); }));
}

}  // namespace leveret::server
