#include "server/management/prometheus/node.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "config/rabbitmq/compatible_version.h"

namespace leveret::server {
namespace {

// In the order of Exposition::View.
constexpr std::array<std::string_view, 3> kMetricViewNames{"aggregated", "per-object", "detailed"};

}  // namespace

std::optional<Exposition::View> requested_view(const config::Settings& settings,
                                               const HttpRequest& request) {
  using View = Exposition::View;
  auto rest = path_after(settings.metrics.second_path, request.path);
  if (!rest) rest = path_after({"metrics"}, request.path);
  if (!rest || rest->size() > 1) return std::nullopt;
  if (rest->empty()) return settings.metrics.per_object ? View::kPerObject : View::kAggregated;
  const auto at = std::find(kMetricViewNames.begin(), kMetricViewNames.end(), rest->front());
  if (at == kMetricViewNames.end()) return std::nullopt;
  return static_cast<View>(at - kMetricViewNames.begin());
}

void write_identity_metrics(Exposition& out, const NodeFigures& node,
                            const config::Compatibility& compatibility) {
  const std::string_view endpoint = kMetricViewNames[static_cast<std::size_t>(out.view())];
  out.single("rabbitmq_identity_info", "Who answers", 1,
             Exposition::labels({{"rabbitmq_node", node.name},
                                 {"rabbitmq_cluster", node.cluster.name},
                                 {"rabbitmq_cluster_permanent_id", node.cluster.id},
                                 {"rabbitmq_endpoint", endpoint}}));
  out.single("rabbitmq_build_info", "Versions", 1,
             Exposition::labels({{"rabbitmq_version", reported_version(compatibility)},
                                 {"erlang_version", "none"},
                                 {"prometheus_plugin_version", kRabbitmqVersion},
                                 {"prometheus_client_version", node.version},
                                 {"product_name", "Leveret"},
                                 {"product_version", node.version}}));
}

void write_node_metrics(Exposition& out, const NodeFigures& node) {
  if (out.wants("node_coarse_metrics")) {
    out.single("process_open_fds", "File descriptors in use", node.descriptors);
    out.single("process_open_tcp_sockets", "Open AMQP connections", node.connections);
    out.single("process_resident_memory_bytes", "Memory in use", node.memory);
    out.single("disk_space_available_bytes", "Free disk space in the data directory",
               node.disk_free);
    out.single("erlang_processes_used", "Threads", node.threads);
  }
  if (out.wants("node_metrics")) {
    out.single("erlang_uptime_seconds", "Since the start", node.uptime_ms / 1000);
    out.single("erlang_processes_limit", "The default of RabbitMQ", kReportedThreadLimit);
    out.single("process_max_fds", "Limit of file descriptors", node.descriptors_max);
    out.single("process_max_tcp_sockets", "Limit of file descriptors", node.descriptors_max);
    out.single("resident_memory_limit_bytes", "Threshold of the memory alarm", node.memory_limit);
    out.single("disk_space_available_limit_bytes", "Threshold of the disk alarm", node.disk_limit);
  }
  if (!out.wants("")) return;
  out.single("alarms_memory_used_watermark", "1 during a memory alarm", node.has_memory_alarm);
  out.single("alarms_free_disk_space_watermark", "1 during a disk alarm", node.has_disk_alarm);
  out.single("alarms_file_descriptor_limit", "1 if file descriptors are nearly exhausted",
             node.descriptors + 64 >= node.descriptors_max);
  if (node.disk_size != 0)
    out.single("leveret_disk_size_bytes", "Size of the disk with the data directory",
               node.disk_size);
}

}  // namespace leveret::server
