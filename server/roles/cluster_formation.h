#pragma once

#include <optional>
#include <string>

#include "config/yaml/yaml_loader.h"
#include "server/runtime/options/options.h"

namespace leveret::server {

// Decides whether a process with RabbitMQ's settings is a node of a cluster. The data directory
// counts first: a member stays a member, and a single broker stays a single broker. With a YAML
// file or --follow, this class does nothing. The decision never changes, so any thread may use it.
class ClusterFormation {
 public:
  // Blocks, and changes no file. `data_dir` need not exist. `is_restart`: the process has executed
  // itself again. Throws std::runtime_error, with advice, if the process must not start.
  ClusterFormation(const Options& options, const config::Configuration& configuration,
                   const std::string& data_dir, bool is_restart = false);

  bool is_node() const { return cluster_.has_value(); }
  // One sentence for the log. REQUIRES: is_node().
  std::string describe() const;
  // Adds the section `cluster`, or the findings of a single broker, at the start and at each
  // reload. Throws ConfigError.
  void apply(config::Configuration* configuration) const;
  // Records the decision for later starts. REQUIRES: this process has locked the data directory.
  // Throws replication::ReplicaError.
  void store() const;

 private:
  void resume(const Options& options);
  void begin(const Options& options, bool has_data);

  std::string main_file_;  // the rabbitmq.conf; empty: RabbitMQ's settings do not apply
  std::string data_dir_;
  std::optional<config::ClusterSettings> cluster_;
  bool is_member_ = false;  // at the start
  // Why a member does not use the cookie, or why a single broker has not founded the cluster that
  // it was asked to found.
  std::string problem_;
};

}  // namespace leveret::server
