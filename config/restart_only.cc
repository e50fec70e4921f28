#include "config/restart_only.h"

#include <tuple>

namespace leveret::config {

std::vector<std::string> changed_for_restart(const Settings& running, const Settings& fresh) {
  std::vector<std::string> names;
  if (running.data_dir != fresh.data_dir) names.emplace_back("data_dir");
  if (running.loops != fresh.loops) names.emplace_back("loops");
  if (running.log.file != fresh.log.file) names.emplace_back("logging.file");
  if (running.durability != fresh.durability) names.emplace_back("durability");
  if (running.log.json != fresh.log.json) names.emplace_back("logging.format");
  if (running.log.audit_file != fresh.log.audit_file) names.emplace_back("logging.audit_file");
  if (running.log.console != fresh.log.console) names.emplace_back("logging.console");
  if (running.cluster_name != fresh.cluster_name) names.emplace_back("cluster_name");
  const auto fixed = [](const HttpSettings& http) {
    return std::tie(http.max_body, http.timeout_ms, http.allowed_origins, http.path_prefix);
  };
  if (fixed(running.management) != fixed(fresh.management)) names.emplace_back("management");
  if (fixed(running.metrics) != fixed(fresh.metrics)) names.emplace_back("metrics");
  if (running.event_exchange != fresh.event_exchange) names.emplace_back("event_exchange");
  if (running.mqtt.sparkplug != fresh.mqtt.sparkplug) names.emplace_back("mqtt.sparkplug");
  if (running.replication != fresh.replication) names.emplace_back("replication");
  // A reload applies cluster.prefer and cluster.handover_limit.
  std::optional<ClusterSettings> cluster = fresh.cluster;
  if (cluster && running.cluster) {
    cluster->preferred = running.cluster->preferred;
    cluster->handover_limit_bytes = running.cluster->handover_limit_bytes;
  }
  if (running.cluster != cluster) names.emplace_back("cluster");
  return names;
}

}  // namespace leveret::config
