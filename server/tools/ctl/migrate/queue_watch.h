#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/tools/ctl/migrate/client_watch.h"
#include "server/tools/ctl/migrate/definitions.h"
#include "server/tools/ctl/migrate/expiry_keeper.h"
#include "server/tools/ctl/migrate/job.h"
#include "server/tools/ctl/migrate/ledger.h"
#include "server/tools/ctl/migrate/old_routes.h"

namespace leveret::ctl::migration {

// The shovels of the migration, which the Mover starts and stops.
struct Shovels {
  std::map<QueueName, ShovelStatus> running;
  std::set<QueueName> stopping;
  // The vhosts of shovels that were just deleted, whose connections may still be listed.
  std::multimap<Job::Time, std::string> deleted;
};

// Knows the queues and clients of both brokers, and decides which queues may move. Every call can
// be repeated after an Outage. Functions throw Outage or Failure.
class QueueWatch {
 public:
  using Time = Job::Time;

  // The arguments must outlive this object.
  QueueWatch(const Settings& settings, OldBroker& from, const NewBroker& to,
             Definitions& definitions, Shovels& shovels)
      : settings_(settings), old_(from), new_(to), definitions_(definitions), shovels_(shovels) {}

  // Reads the stored balances and the list of queues.
  void load();
  // Imports the definitions, and measures all queues. REQUIRES: load(), and no shovel exists.
  void prepare();
  // These three do only what is due.
  void refresh_definitions();
  void refresh_queues();
  void save_if_due();
  // Reads the connection limits, so that the check respects them too. Changes no broker.
  void watch_clients();
  // For an outage: the clients that it has disconnected get the whole quiet period to come back.
  void start_quiet_period();
  // The old broker has messages that step() does not see.
  void note_activity() { last_activity_ = std::chrono::steady_clock::now(); }
  // Lists and measures all queues, and imports new definitions. The functions below then describe
  // the present.
  void look_at_everything();
  // Completes and saves the balances. REQUIRES: is_idle(), and the old broker has no connection.
  void close_balances();
  // The clients have left, no shovel exists, and no queue has a consumer, an obstacle or a message
  // that can still move.
  bool is_idle() const;
  // The old broker has had no client and no message to move for the quiet period.
  bool is_quiet() const { return std::chrono::steady_clock::now() >= quiet_at(); }
  std::vector<std::string> losses() const { return ledger_.losses(); }
  // Each sentence is returned once.
  std::vector<std::string> take_notes() { return std::exchange(notes_, {}); }
  // Of definitions that could not be imported after prepare().
  const std::set<std::string>& late_problems() const { return late_problems_; }
  // In this run.
  std::int64_t moved() const { return ledger_.moved() - moved_before_; }

  Job* find_job(const QueueName& id);
  // Visits each job once, beginning behind *last, until visit() returns false.
  void visit_in_turn(QueueName* last, const std::function<bool(Job&)>& visit);
  // Reads the job's copy, and imports it again if it has disappeared. False: Leveret refuses it.
  bool provide_queue(Job& job);
  void resume_stream(Job& job);
  void measure(Job& job);
  bool may_delay(const Job& job) const;
  void decide(Job& job) const;
  void inspect_head(Job& job);
  // Whether the migration has to wait for the queue's messages.
  bool has_work(const Job& job) const;
  bool wants_shovel(const Job& job) const;

  std::map<QueueName, Job>& jobs() { return jobs_; }
  const std::vector<QueueFacts>& temporary() const { return temporary_; }
  const ClientWatch& clients() const { return clients_; }
  const OldRoutes& routes() const { return routes_; }
  Ledger& ledger() { return ledger_; }

 private:
  Time quiet_at() const { return last_activity_ + settings_.quiet_period; }
  void note(const std::string& text);
  // True: a queue is new.
  bool list_queues();
  void import_changes();
  void count_clients();
  void read_routes();
  // Reads Leveret's queues, and updates the balances.
  void read_copies();
  void carry_delivery_limits();
  void measure_due_jobs();
  void note_reader(const Job& job);

  const Settings& settings_;
  OldBroker& old_;
  const NewBroker& new_;
  Definitions& definitions_;
  Shovels& shovels_;
  ClientWatch clients_{settings_, old_};
  Ledger ledger_{old_, new_};
  ExpiryKeeper expiries_{new_};
  OldRoutes routes_;  // up to date only when the clients have left
  std::map<QueueName, Job> jobs_;
  std::vector<QueueFacts> temporary_;
  std::set<std::string> known_problems_, late_problems_, noted_;
  std::vector<std::string> notes_;
  std::int64_t moved_before_ = 0;
  Time list_at_, count_clients_at_, read_copies_at_, read_routes_at_, save_at_;
  Time watching_since_ = std::chrono::steady_clock::now();
  Time last_activity_ = watching_since_;
  QueueName last_measured_;
};

}  // namespace leveret::ctl::migration
