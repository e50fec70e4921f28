#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "config/metadata/metadata_database.h"
#include "config/yaml/yaml_loader.h"
#include "protocol/base/clock.h"
#include "server/core/auth/login.h"
#include "server/core/clients/holders.h"
#include "server/core/credentials/credentials.h"
#include "server/core/queues/vhost_bytes.h"
#include "server/core/rate_limits/publish_rates.h"
#include "server/management/statistics/broker_context.h"
#include "server/runtime/loop/ask.h"
#include "server/runtime/loop/loop.h"
#include "server/runtime/net/service.h"
#include "server/runtime/net/transport.h"

namespace leveret::server {

class Alarms;
class CertificateRenewal;
class ClientDrain;
class FederationLinks;
class GuestRule;
class History;
class LinkLoops;
class Registry;
class Reloader;
class Services;
class Shovel;
class Shovels;
class SysSampler;
class Sockets;
struct Control;
struct FilePlan;
struct HttpRequest;
struct HttpResponse;

// Where the configuration comes from, so that it can be read again.
struct ConfigurationSource {
  std::string file;  // empty: built-in defaults
  // What the command line and the environment say over the file.
  std::function<void(config::Configuration*)> overrides;
  // As all of these gave them at start.
  config::Settings started_with;
  bool is_watched = false;  // --watch-config
};

// What a broker is given where other machines have its files, too.
struct Replication {
  RunningStore::Replicated store;
  config::DatabaseFiles* database = &config::DatabaseFiles::direct();
  replication::Controls controls = {};
  // Not empty: the process has these open, and the broker opens none.
  std::optional<std::vector<BrokerContext::Port>> ports = {};
  Reloads* reloads = nullptr;  // of a process that has the ports
  // Of a cluster: whether all nodes have read this node's file since that time. It blocks.
  std::function<bool(std::int64_t wall_ms)> all_have_read_file = {};
  // Of a cluster, on the control loop: the broker takes no new clients, and it has closed the
  // others.
  std::function<void()> on_stopping = {};
  std::function<void()> on_closed = {};
  // Set for a promoted standby that has not applied its own file yet. The broker keeps the stored
  // configuration, and calls this whenever it applies the file.
  std::function<void()> end_promotion = {};
};

// The whole daemon: puts the rooms together, owns them and ends them in order.
class Broker {
 public:
  Broker(config::Configuration configuration, ConfigurationSource source, const Clock& clock,
         Replication replication = {});
  ~Broker();

  // Loads what is stored, brings the configuration into force and opens the listeners. Throws
  // std::runtime_error with the file or the address when one cannot be opened.
  void start();
  // Runs until a signal or a failure; connections have been closed and threads ended when it
  // returns. The result is the exit code: 1 after a failure that ended the broker, else 0.
  int run();

  // SIGHUP reloads the configuration; others stop the broker. Any thread, as soon as start() has
  // returned.
  void take_signal(int signal);

  // For a process that has the ports. Any thread, as soon as start() has returned.
  void accept(Service service, std::unique_ptr<Transport> transport);
  // See Services::answer().
  HttpResponse answer(Service service, const HttpRequest& request);
  // As after a signal, but it does not wait for clients that are slow to answer.
  void stop_for_handover();
  // Goes on with the stop, without waiting for consumers and links.
  void skip_drain();
  // Lets the clients of that follower finish their work, and closes them. Call it on the control
  // loop.
  void drain_follower(const std::string& node, const Reply<Done>& reply);
  // Answers with a clause that says which messages a handover would drop now, or with an
  // empty string. Call it on the control loop.
  void check_handover(const Reply<std::string>& reply);
  // Closes all connections with 320, and waits for nothing.
  void send_clients_away();

  // For the Reloader, once start() has returned. The first two belong to the control loop.
  void follow(const FilePlan& plan, const Credentials& credentials);
  const config::Configuration& configuration() const { return configuration_; }
  BrokerContext& context() { return *node_; }
  const History& history() const { return *history_; }
  Shovels& shovels() { return *shovels_; }

  Loops& loops() { return loops_; }
  // "127.0.0.1:5672" of each listener.
  std::vector<std::string> addresses() const;

 private:
  // These run on the control loop, or before it runs.
  Loop& control_loop() { return loops_.control(); }
  Control& control() { return control_loop().part<Control>(); }
  bool in_cluster() const { return replication_.controls.lease_until != nullptr; }
  std::uint64_t handover_limit_bytes() const;
  void open_database();
  // Completes `configuration_` from the stored one, which it returns.
  config::Configuration carry_over(const config::StoredDefinitions& stored);
  // Loads the stored definitions, and plans the changes of the file.
  FilePlan load(config::StoredDefinitions& stored, ReloadReport* report);
  void apply(const FilePlan& plan);
  void publish_settings();
  void publish_users(const config::Catalog& before, const config::Catalog& in_force);
  void publish_alarm(const std::string& reason, bool memory_low);
  // Waits for the node's thread. See Alarms::FindLowDisks.
  std::vector<LowDisk> low_disks(std::uint64_t free, std::uint64_t limit) const;
  void on_store_space_changed();
  void open_ports();
  // The steps of a stop, in broker_stop.cc. A failure begins with request_stop().
  void announce_stop();
  void begin_drain();
  void request_stop();
  void wait_for_links(const std::function<bool()>& have_ended, MonotonicMs deadline,
                      const std::function<void()>& then);
  void stop_last_shovels(MonotonicMs deadline);
  void close_connections();
  // Checks the balance of all queues first, if the environment asks for that.
  void finish_stop();
  // Any thread.
  void on_store_failed();

  config::Configuration configuration_;
  const ConfigurationSource source_;
  const Replication replication_;
  ByteLimits byte_limits_;
  std::shared_ptr<const PublishRates> publish_rates_ = std::make_shared<PublishRates>();
  Credentials credentials_;
  std::atomic<int> exit_code_{0};
  std::string alarm_reason_;
  std::shared_ptr<ClientDrain> drain_;  // null until a stop begins
  bool closes_connections_ = false;
  bool skips_waits_ = false;
  bool hands_over_ = false;
  bool shut_down_in_order_ = false;     // and not cut short by a second signal
  bool literal_dots_default_ = true;    // see load_literal_dots()
  std::string announced_cluster_name_;  // in connection.start
  // The loops are destroyed last, because the threads of the others post to them.
  Loops loops_;
  std::unique_ptr<RunningStore> store_;
  std::unique_ptr<config::MetadataDatabase> database_;
  std::unique_ptr<Alarms> alarms_;
  HolderLog holder_log_;
  LoginServices login_services_;
  std::unique_ptr<Registry> registry_;
  std::unique_ptr<GuestRule> guest_rule_;
  std::unique_ptr<BrokerContext> node_;
  std::unique_ptr<History> history_;
  std::unique_ptr<SysSampler> sys_sampler_;
  std::unique_ptr<LinkLoops> link_loops_;
  std::unique_ptr<Shovels> shovels_;
  std::vector<std::shared_ptr<const Shovel>> last_shovels_;  // stopped after the publishers
  std::unique_ptr<FederationLinks> federation_;
  std::unique_ptr<Sockets> sockets_;             // null: the process has them
  std::unique_ptr<CertificateRenewal> renewal_;  // null: sockets_ renews the certificates
  std::unique_ptr<Reloader> reloader_;           // null: the process has it
  std::unique_ptr<Services> services_;
};

}  // namespace leveret::server
