#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/core/counters/counts.h"
#include "server/management/statistics/broker_context.h"

namespace leveret::server {

// What the process of one node reports about itself, with or without a broker. Sizes are in bytes.
// Nodes send this record to each other, so new fields go at the end, in visit.added().
struct NodeFigures {
  struct Listener {
    static void fields(auto& self, auto& visit) {
      visit(self.protocol, self.address, self.port, self.tls);
    }

    std::string protocol;  // as in BrokerContext::Port
    std::string address;
    std::uint16_t port = 0;
    bool tls = false;
  };
  // Only a broker can read this from the definitions.
  struct Cluster {
    static void fields(auto& self, auto& visit) { visit(self.name, self.id); }
    bool operator==(const Cluster&) const = default;

    std::string name;
    std::string id;  // empty if it is not known yet
  };

  static void fields(auto& self, auto& visit) {
    visit(self.cluster, self.version, self.pid, self.uptime_ms, self.processors, self.threads,
          self.memory, self.memory_limit, self.disk_free, self.disk_size, self.disk_limit,
          self.descriptors, self.descriptors_max, self.data_dir, self.log_file, self.config_file,
          self.listeners);
  }
  // `broker_counts` with the three gauges of NodeCount.
  Counts counts() const;

  Cluster cluster;
  std::string version;
  std::uint64_t pid = 0;
  std::uint64_t uptime_ms = 0;
  std::uint64_t processors = 0;
  std::uint64_t threads = 0;
  std::uint64_t memory = 0;
  std::uint64_t memory_limit = 0;
  std::uint64_t disk_free = 0;  // in a cluster, without the reserve for the log
  std::uint64_t disk_size = 0;  // 0 if it is not known
  std::uint64_t disk_limit = 0;
  std::uint64_t descriptors = 0;
  std::uint64_t descriptors_max = 0;
  std::string data_dir;
  std::string log_file;
  std::string config_file;
  std::vector<Listener> listeners;

  // These are not sent, because the replication status has them.
  std::string name;  // with "rabbit@"
  bool is_running = true;
  bool is_measured = true;  // false: the node is down or runs 0.4.0, and has sent no record
  bool has_disk_alarm = false;

  // These are not sent either. They are 0 on a node that runs no broker.
  bool has_memory_alarm = false;
  std::uint64_t loops = 0;
  std::uint64_t connections = 0;
  Counts broker_counts;  // NodeCounts
};

// Stands for Erlang's process limit. Monitoring tools divide the number of threads by it.
inline constexpr std::uint64_t kReportedThreadLimit = 1 << 20;

// Measures this process, and may block. The caller adds the cluster, the configuration file, the
// listeners, and what only a broker knows.
NodeFigures measure_process(const config::Settings& started_with, const config::Settings& current,
                            const replication::Status& status);
// Returns what another member has last sent.
NodeFigures figures_of(const replication::PeerStatus& peer);

NodeFigures::Cluster cluster_identity(const BrokerContext& broker);
std::vector<NodeFigures::Listener> describe_ports(const std::vector<BrokerContext::Port>& ports);

}  // namespace leveret::server
