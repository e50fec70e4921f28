#include "server/roles/cluster_formation.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <stdexcept>
#include <vector>

#include "config/rabbitmq/erlang_cookie.h"
#include "config/rabbitmq/peer_discovery.h"
#include "protocol/base/words.h"
#include "queue/store/disk/posix_disk.h"
#include "server/ha/cluster/engine.h"
#include "server/ha/replication/mirrored_file.h"
#include "server/ha/replication/replica.h"
#include "server/roles/promotion.h"
#include "server/runtime/net/listen_address.h"

namespace leveret::server {
namespace {

// One line each for the cluster's name, the node's name, the host that it listens on and the
// secret. Then NAME and HOST of each first node follow. A recovery keeps this file.
constexpr const char* kFormationRecord = "formation";
// The user creates this file on the one single broker whose data the cluster begins with. A setting
// would not do, because all pods of a StatefulSet have the same settings.
constexpr const char* kFounderMarker = "found-cluster";

std::string encode_formation(const config::ClusterSettings& cluster) {
  std::string text = fmt::format("{}\n{}\n{}\n{}\n", cluster.name, cluster.node,
                                 cluster.listen.host, cluster.secret);
  for (const auto& [name, address] : cluster.nodes)
    text += fmt::format("{} {}\n", name, address.host);
  return text;
}

std::optional<config::ClusterSettings> read_formation(replication::Disk& disk) {
  const auto lines =
      split_words(replication::peek_mirrored(disk, kFormationRecord).value_or(""), "\n");
  if (lines.size() < 4) return std::nullopt;
  config::ClusterSettings cluster{
      .name = lines[0], .node = lines[1], .nodes = {}, .listen = {lines[2]}, .secret = lines[3]};
  for (std::size_t i = 4; i < lines.size(); ++i) {
    const auto [name, host] = split_at(lines[i], ' ');
    cluster.nodes[std::string(name)].host = host;
  }
  return cluster;
}

// A directory that only RabbitMQ's user can read counts too.
bool has_rabbitmq_data(const std::filesystem::path& node_directory) {
  constexpr std::array kParts{"msg_stores", "quorum", "coordination", "stream", "schema.DAT"};
  return std::ranges::any_of(kParts, [&](const char* part) {
    std::error_code error;
    return std::filesystem::exists(node_directory / part, error) ||
           error == std::errc::permission_denied;
  });
}

// Returns the directory of a RabbitMQ node on this node's volumes, or an empty string.
std::string find_rabbitmq_data(const std::filesystem::path& data_dir, bool in_container) {
  const char* named = std::getenv("RABBITMQ_MNESIA_DIR");
  if (named != nullptr && *named != '\0' && has_rabbitmq_data(named)) return named;
  std::vector bases{data_dir, (data_dir / "..").lexically_normal()};
  if (const char* base = std::getenv("RABBITMQ_MNESIA_BASE")) bases.emplace_back(base);
  if (in_container)
    bases.insert(bases.end(),
                 {"/var/lib/rabbitmq", "/bitnami/rabbitmq", "/opt/bitnami/rabbitmq/.rabbitmq"});
  for (const std::filesystem::path& base : bases) {
    for (const std::filesystem::path& place : {base, base / "mnesia"}) {
      std::error_code missing;
      for (const auto& entry : std::filesystem::directory_iterator(place, missing)) {
        if (entry.path().filename().string().find('@') != std::string::npos &&
            has_rabbitmq_data(entry))
          return entry.path();
      }
    }
  }
  return "";
}

// A pod's own name may be unknown to DNS or still have its previous address, so a node listens on
// all addresses. Only nodes that share a machine cannot. One loopback address does not show that,
// because Debian gives the machine's own name such an address.
config::PeerAddress choose_peer_listener(const config::ClusterSettings& cluster) {
  const auto is_local = [](const auto& node) {
    try {
      return listen_addresses(node.second.host).front().is_loopback();
    } catch (const std::runtime_error&) {
      return false;
    }
  };
  const auto& own = *cluster.nodes.find(cluster.node);
  const bool shares_machine = is_local(own) && std::ranges::count_if(cluster.nodes, is_local) > 1;
  return shares_machine ? own.second : config::PeerAddress{"*"};
}

}  // namespace

ClusterFormation::ClusterFormation(const Options& options,
                                   const config::Configuration& configuration,
                                   const std::string& data_dir, bool is_restart)
    : main_file_(options.follow ? "" : rabbitmq_main_file(options, configuration)),
      data_dir_(std::filesystem::absolute(data_dir)) {
  if (main_file_.empty()) return;
  const auto disk = queue::store::open_posix_disk(data_dir_);
  if (disk && replication::is_replica(**disk)) {
    // A warm standby, or a member that a YAML file has set up, has no record.
    cluster_ = read_formation(**disk);
    is_member_ = cluster_.has_value();
    if (is_restart || options.action == Options::Action::kRecover) return;
    is_member_ ? resume(options) : refuse_cluster_node(data_dir_);
    return;
  }
  if (options.action == Options::Action::kRecover) return;
  const bool has_data = disk && !replication::list_replicated(**disk).empty();
  if (has_data && !std::filesystem::exists(data_dir_ + "/" + kFounderMarker)) return;
  try {
    begin(options, has_data);
  } catch (const std::runtime_error& error) {
    problem_ = error.what();
    if (has_data) return;
    throw std::runtime_error(
        main_file_ + ": this node should have peers, but the cluster cannot form: " + problem_);
  }
}

void ClusterFormation::resume(const Options& options) {
  if (const std::string host = config::own_rabbitmq_host();
      !config::is_same_host(host, cluster_->node)) {
    throw std::runtime_error(fmt::format(
        "data directory {}: belongs to the cluster node rabbit@{}, but this is "
        "rabbit@{}. Mount this node's own volume, or correct the host name or RABBITMQ_NODENAME",
        data_dir_, cluster_->node, host));
  }
  const config::ErlangCookie cookie = config::find_erlang_cookie(options.container);
  problem_ = cookie.problem();
  if (problem_.empty()) cluster_->secret = cookie.derive_secret(cluster_->name);
}

void ClusterFormation::begin(const Options& options, bool has_data) {
  const config::PeerDiscovery discovery(main_file_);
  if (!discovery.expects_peers()) return;
  const std::string old = has_data ? "" : find_rabbitmq_data(data_dir_, options.container);
  if (!old.empty()) {
    throw std::runtime_error(
        old +
        " holds RabbitMQ's data, which Leveret cannot read. Start RabbitMQ here again, and migrate "
        "to a new cluster on empty volumes with `leveretctl migrate`. To begin without that data, "
        "move it off every node's volume");
  }
  config::ClusterSettings cluster = discovery.translate();
  if (const char* missing = cluster::why_no_engine()) throw std::runtime_error(missing);
  const config::ErlangCookie cookie = config::find_erlang_cookie(options.container);
  if (!cookie.problem().empty()) throw std::runtime_error(cookie.problem());
  cluster.secret = cookie.derive_secret(cluster.name);
  if (options.action == Options::Action::kServe) cluster.listen = choose_peer_listener(cluster);
  cluster_ = std::move(cluster);
}

std::string ClusterFormation::describe() const {
  std::vector<std::string> others;
  for (const auto& [name, address] : cluster_->nodes) {
    if (name != cluster_->node) others.push_back(address.text());
  }
  if (is_member_)
    return fmt::format("rabbit@{} has the data of the cluster {}", cluster_->node, cluster_->name);
  return fmt::format("rabbit@{} forms or joins the cluster {} with {}", cluster_->node,
                     cluster_->name, fmt::join(others, ", "));
}

void ClusterFormation::apply(config::Configuration* configuration) const {
  if (main_file_.empty() || configuration->settings.cluster) return;
  if (cluster_) {
    configuration->settings.cluster = cluster_;
    if (!problem_.empty())
      configuration->add_finding(
          "setting_ignored", "this node keeps the cluster's previous secret, because " + problem_);
    return;
  }
  // A reload may find YAML in the file.
  if (!configuration->from_rabbitmq_conf && !configuration->is_empty) return;
  const config::PeerDiscovery discovery(main_file_);
  if (discovery.expects_peers()) {
    const std::string advice =
        !problem_.empty()
            ? "The cluster cannot form: " + problem_
            : fmt::format(
                  "To form the cluster, create the file {}/{} on the one replica whose data you "
                  "keep, and restart it. Move the messages off the other replicas, and start "
                  "them on empty volumes",
                  data_dir_, kFounderMarker);
    configuration->add_finding(
        "separate_broker",
        "cluster_formation expects a cluster, but this replica has data of its own and runs as a "
        "separate broker. Its messages do not reach the queues of other replicas. " +
            advice);
  } else if (discovery.lacks_size()) {
    configuration->add_finding(
        "setting_ignored",
        "cluster_formation in " + main_file_ +
            " names no other node, so this is a single broker. Set "
            "cluster_formation.target_cluster_size_hint to the number of replicas");
  }
}

void ClusterFormation::store() const {
  if (!cluster_) return;
  const auto disk = replication::must(queue::store::open_posix_disk(data_dir_));
  const std::string record = encode_formation(*cluster_);
  // A member must also start on a full disk.
  if (!is_member_ || replication::read_mirrored(*disk, kFormationRecord) != record)
    replication::write_mirrored(*disk, kFormationRecord, record);
}

}  // namespace leveret::server
