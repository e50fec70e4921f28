#include "config/rabbitmq/peer_discovery.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <unistd.h>

#include "config/rabbitmq/erlang_cookie.h"
#include "config/rabbitmq/erlang_sources.h"
#include "config/rabbitmq/rabbitmq_conf_settings.h"
#include "config/yaml/yaml_text.h"
#include "protocol/base/words.h"

namespace leveret::config {
namespace {

constexpr const char* kSizeHintKey = "cluster_formation.target_cluster_size_hint";

std::string discovery_variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string machine_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "localhost";
}

std::string host_of_node(std::string_view node) {
  const std::string_view host = split_at(node, '@').second;
  return host.empty() ? machine_name() : std::string(host);
}

// The parts of SET-NUMBER.DOMAIN, the name of a pod of a StatefulSet.
struct PodName {
  std::string set;
  std::uint8_t number = 0;
  std::string domain;  // with its first dot
};

std::optional<PodName> parse_pod_name(const std::string& host) {
  const std::string_view label = split_at(host, '.').first;
  const std::size_t dash = label.rfind('-');
  if (dash == label.npos) return std::nullopt;
  const auto number = whole_number<std::uint8_t>(label.substr(dash + 1));
  if (!number) return std::nullopt;
  return PodName{host.substr(0, dash), *number, host.substr(label.size())};
}

void check_node_count(std::size_t count) {
  if (count >= 3 && count <= kNodesMax) return;
  throw std::runtime_error("it would have " + std::to_string(count) + " nodes" +
                           (count == 2 ? ", and the failure of either would stop both" : "") +
                           ". Use one node, or 3 to " + std::to_string(kNodesMax));
}

PeerAddress address_of_host(const std::string& host) {
  const auto address = PeerAddress::parse(host);
  if (!address || address->host != host || host == "*")
    throw std::runtime_error("'" + host + "' is not a host name. Name each node rabbit@HOST");
  return *address;
}

}  // namespace

std::string own_rabbitmq_host() {
  const std::string name = discovery_variable("RABBITMQ_NODENAME");
  return host_of_node(name.empty() ? discovery_variable("RABBITMQ_NODE_NAME") : name);
}

bool is_same_host(std::string_view first, std::string_view second) {
  const std::string one = lower_case(first) + ".";
  const std::string other = lower_case(second) + ".";
  return one.starts_with(other) || other.starts_with(one);
}

PeerDiscovery::PeerDiscovery(const std::string& main_file) {
  std::deque<std::string> files;
  std::vector<std::string> repeated_notices;
  std::error_code ignored;
  const std::string text =
      std::filesystem::is_regular_file(main_file, ignored) ? read_text_file(main_file) : "";
  ConfSettings conf(decode_yaml(text, main_file).text, main_file, &files, &repeated_notices);
  const auto value_of = [&conf](const std::string& key) {
    const ConfSetting* setting = conf.take("cluster_formation." + key);
    return setting == nullptr ? "" : setting->value;
  };
  has_keys_ = conf.peek("cluster_formation.") != nullptr;
  if (const ConfSetting* hint = conf.take(kSizeHintKey)) size_hint_ = hint->value;
  first_pod_ = whole_number<std::uint16_t>(value_of("k8s.ordinal_start")).value_or(0);
  host_suffix_ = discovery_variable("K8S_HOSTNAME_SUFFIX");
  if (host_suffix_.empty()) host_suffix_ = value_of("k8s.hostname_suffix");

  for (const ConfSetting* node : conf.take_all("cluster_formation.classic_config.nodes."))
    listed_.insert(node->value);
  for (const ErlangSource& source : read_erlang_sources(main_file)) {
    for (const ErlangSetting& setting : source.settings) {
      if (!setting.nodes.empty()) listed_ = {setting.nodes.begin(), setting.nodes.end()};
    }
  }

  constexpr std::string_view kModulePrefix = "rabbit_peer_discovery_";
  backend_ = value_of("peer_discovery_backend");
  if (backend_.starts_with(kModulePrefix)) backend_.erase(0, kModulePrefix.size());
  if (backend_ == "kubernetes") backend_ = "k8s";
  if (!backend_.empty() || !listed_.empty()) return;
  // Bitnami's chart and image keep their rabbitmq.conf elsewhere, so only variables show the peers.
  const std::string seed = discovery_variable("RABBITMQ_CLUSTER_NODE_NAME");
  if (!seed.empty()) listed_.insert(seed);
  if (!discovery_variable("K8S_SERVICE_NAME").empty()) backend_ = "k8s";
}

bool PeerDiscovery::uses_list() const {
  return backend_.empty() ? !listed_.empty()
                          : backend_.starts_with("classic") || backend_ == "config";
}

bool PeerDiscovery::expects_peers() const {
  if (listed_.size() > 1 || (size_hint_ && *size_hint_ != "1" && *size_hint_ != "0")) return true;
  if (backend_ == "k8s") {
    const std::string host = own_rabbitmq_host();
    const bool is_address = host.find_first_not_of("0123456789.") == host.npos;
    const auto pod = parse_pod_name(is_address ? machine_name() : host);
    return pod && pod->number > first_pod_;
  }
  if (size_hint_) return false;
  if (!uses_list()) return !backend_.empty();
  if (listed_.empty()) return false;
  // One other node is a seed to join. Without a cookie, RabbitMQ could not have joined it either.
  const std::string seed = host_of_node(*listed_.begin());
  return seed != "localhost" && !is_same_host(seed, own_rabbitmq_host()) &&
         !find_erlang_cookie(/*in_container=*/true).source.empty();
}

void PeerDiscovery::check() const {
  const std::string hint = kSizeHintKey;
  const std::string list_all =
      ". List all nodes in cluster_formation.classic_config.nodes, with the back end "
      "classic_config. For a single broker, set " +
      hint + " = 1";
  if (uses_list()) {
    if (listed_.size() < 2) throw std::runtime_error("its nodes are not all listed" + list_all);
    std::set<std::string> hosts;
    for (const std::string& node : listed_) {
      if (hosts.insert(address_of_host(host_of_node(node)).host).second) continue;
      throw std::runtime_error(node +
                               " is a second node on its host. Give each node a host name "
                               "or address of its own, such as rabbit@127.0.0.2");
    }
    return;
  }
  if (!backend_.empty() && backend_ != "k8s")
    throw std::runtime_error("Leveret has no peer discovery with " + backend_ + list_all);
  const std::size_t size = whole_number<std::size_t>(size_hint_.value_or("")).value_or(0);
  if (size < 2) {
    throw std::runtime_error(
        "its size is not known. Set " + hint +
        " to the number of replicas, and start the pods with podManagementPolicy: Parallel");
  }
  check_node_count(size);
}

// A node that the others do not list, or a pod beyond the hint, adds itself. Its list then differs
// from theirs, so it takes no part in the founding, and joins afterwards.
ClusterSettings PeerDiscovery::translate() const {
  check();
  ClusterSettings cluster;
  uses_list() ? add_listed_nodes(&cluster) : add_pods(&cluster);
  check_node_count(cluster.nodes.size());
  return cluster;
}

void PeerDiscovery::add_pods(ClusterSettings* cluster) const {
  const auto pod = parse_pod_name(own_rabbitmq_host());
  if (!pod) {
    throw std::runtime_error(
        "the host name '" + own_rabbitmq_host() +
        "' has no pod number, so the other nodes' names are not known. Set RABBITMQ_NODENAME to "
        "the pod's DNS name, such as rabbit@mq-0.mq-nodes.default");
  }
  const std::string domain = pod->domain.empty() ? host_suffix_ : pod->domain;
  const bool is_long = discovery_variable("RABBITMQ_USE_LONGNAME") == "true";
  const auto add = [&](std::size_t number) {
    const std::string label = pod->set + "-" + std::to_string(number);
    std::string name = label + (is_long ? domain : pod->domain);
    cluster->nodes[name] = address_of_host(label + domain);
    return name;
  };
  for (std::size_t i = 0; i < *whole_number<std::size_t>(*size_hint_); ++i) add(first_pod_ + i);
  cluster->node = add(pod->number);
  cluster->name = pod->set + domain;
}

void PeerDiscovery::add_listed_nodes(ClusterSettings* cluster) const {
  const std::string own = own_rabbitmq_host();
  for (const std::string& node : listed_) {
    const std::string host = host_of_node(node);
    cluster->nodes[host] = address_of_host(host);
    if (cluster->node != own && is_same_host(host, own)) cluster->node = host;
  }
  if (cluster->node.empty()) {
    cluster->node = own;
    cluster->nodes[own] = address_of_host(own);
  }
  // A node that joins later must arrive at the same name, even if the list or cluster_name has
  // changed by then.
  cluster->name = "rabbit";
}

}  // namespace leveret::config
