#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/core/alarms/alarms.h"
#include "server/core/alarms/progress_watch.h"
#include "server/core/auth/login.h"
#include "server/core/control/loading/left_objects.h"
#include "server/core/control/registry.h"
#include "server/core/durability/running_store.h"
#include "server/core/queues/discards/loss_register.h"
#include "server/ha/replication/controls.h"
#include "server/management/statistics/reloads.h"
#include "server/runtime/net/certificate_report.h"

namespace leveret::server {

// Gives worker threads access to the components and settings of the running broker. Any thread may
// use it, except for `alarms`, which belongs to the control loop.
struct BrokerContext {
  struct Port {
    std::string protocol;  // in RabbitMQ's words: "amqp", "amqp/ssl", "http/prometheus"
    config::Listener where;
  };

  std::string cluster_name() const;
  // What AMQP peers are told is the cluster name. Unlike cluster.name, it is unique by default.
  std::string federation_name() const;
  // Returns an empty status without replication. This call may block.
  replication::Status replication_status() const;
  // Whether figures about `protocol` are reported: those about "mqtt" and "stomp" only if a
  // listener has that protocol, and those about "amqp10" unless it is turned off.
  bool serves(std::string_view protocol) const {
    if (protocol == "amqp10") return settings.get()->amqp10.enabled;
    bool found = protocol != "mqtt" && protocol != "stomp";
    for (const Port& port : ports()) found |= port.protocol.find(protocol) != std::string::npos;
    return found;
  }
  // The main file or an included one; see Definitions::included_from.
  std::string file_declaring(const char* section, const std::string& vhost,
                             const std::string& object) const {
    const auto all = file_definitions.get();
    const auto at = all->included_from.find({section, vhost, object});
    return at == all->included_from.end() ? registry.file() : at->second;
  }
  std::vector<Port> ports() const { return *open_ports.get(); }
  const Clock& clock() const { return loops.control().clock(); }
  ProgressWatch& progress() const { return loops.control().part<ProgressWatch>(); }
  LossRegister& losses() const { return loops.control().part<LossRegister>(); }

  Loops& loops;
  Registry& registry;
  Alarms& alarms;
  RunningStore& store;
  // These members are set before the first request. After that, only the Latest and atomic members
  // change.
  std::string name;
  std::string config_file;
  MonotonicMs started_at = 0;
  config::Settings started_with;
  replication::Controls replication = {};
  Reloads* reloads = nullptr;

  Latest<std::vector<Port>> open_ports = {};
  Latest<config::Definitions> file_definitions = {};  // as last applied
  Latest<std::vector<HeldChange>> held_changes = {};
  Latest<std::vector<LeftObject>> left_objects = {};  // Some may have been deleted since.
  Latest<std::int64_t> configuration_version = {};
  Latest<config::Settings> settings = {};
  Latest<std::vector<config::ConfigurationFinding>> configuration_findings = {};
  Latest<Users> users = {};
  Latest<CertificateReport> certificates = {};
  std::atomic<bool> serving{true};  // false between stop_app and start_app
};

// Returns RABBITMQ_NODENAME, or else rabbit@HOST, which dashboards and scripts expect. In a cluster
// it returns rabbit@NODE.
std::string node_name(const config::Settings& settings);

}  // namespace leveret::server
