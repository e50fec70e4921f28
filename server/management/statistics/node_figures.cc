#include "server/management/statistics/node_figures.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/ha/replication/wire.h"
#include "server/runtime/process/memory.h"
#include "server/runtime/process/memory_plan.h"
#include "server/runtime/process/processors.h"
#include "server/runtime/process/restart.h"

namespace leveret::server {
namespace {

std::uint64_t open_descriptors() {
  constexpr const char* kFolder = "/proc/self/fd";
  // Since Linux 6.2, the size of this directory is the number of open descriptors.
  struct stat folder {};
  if (::stat(kFolder, &folder) == 0 && folder.st_size > 0)
    return static_cast<std::uint64_t>(folder.st_size);
  std::error_code error;
  return static_cast<std::uint64_t>(
      std::distance(std::filesystem::directory_iterator(kFolder, error), {}));
}

// A directory has two links, and one for each subdirectory.
std::uint64_t running_threads() {
  struct stat folder {};
  return ::stat("/proc/self/task", &folder) == 0 && folder.st_nlink > 2 ? folder.st_nlink - 2 : 1;
}

}  // namespace

Counts NodeFigures::counts() const {
  Counts all = broker_counts;
  all[NodeCount::kMemory] = memory;
  all[NodeCount::kDiskFree] = disk_free;
  all[NodeCount::kDescriptors] = descriptors;
  return all;
}

NodeFigures measure_process(const config::Settings& started_with, const config::Settings& current,
                            const replication::Status& status) {
  NodeFigures own;
  own.name = node_name(started_with);
  own.version = LEVERET_VERSION;
  own.pid = static_cast<std::uint64_t>(::getpid());
  own.uptime_ms = static_cast<std::uint64_t>(process_age_ms());
  own.processors = available_processors();
  own.threads = running_threads();
  own.memory = resident_memory();
  own.memory_limit = plan_memory(current.limits, available_memory()).watermark;
  std::error_code error;
  if (const auto space = std::filesystem::space(started_with.data_dir, error); !error) {
    own.disk_free =
        space.available - std::min<std::uint64_t>(space.available, status.reserve_bytes);
    own.disk_size = space.capacity;
  }
  own.disk_limit = Alarms::disk_limit_of(current.limits);
  own.has_disk_alarm = std::ranges::any_of(status.peers, [&status](const auto& peer) {
    return peer.name == status.node && peer.has_disk_alarm;
  });
  own.descriptors = open_descriptors();
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  own.descriptors_max = limit.rlim_cur;
  own.data_dir = started_with.data_dir;
  own.log_file = current.log.file;
  return own;
}

NodeFigures figures_of(const replication::PeerStatus& peer) {
  NodeFigures figures;
  replication::Decoder decoder(peer.figures);
  decoder(figures);
  if (!decoder.ok()) figures = {};
  figures.name = "rabbit@" + peer.name;
  figures.is_running = peer.reachable;
  figures.is_measured = decoder.ok();
  figures.has_disk_alarm = peer.has_disk_alarm;
  return figures;
}

NodeFigures::Cluster cluster_identity(const BrokerContext& broker) {
  const std::string id =
      config::global_text(*broker.registry.in_force(), config::kClusterIdParameter);
  return {broker.cluster_name(), id.empty() ? broker.name : id};
}

std::vector<NodeFigures::Listener> describe_ports(const std::vector<BrokerContext::Port>& ports) {
  std::vector<NodeFigures::Listener> all;
  all.reserve(ports.size());
  for (const auto& [protocol, where] : ports)
    all.push_back({protocol, where.address, where.port, where.tls});
  return all;
}

}  // namespace leveret::server
