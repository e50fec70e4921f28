#pragma once

#include <array>
#include <string_view>

// The health checks. The routes of the HTTP API and the commands of leveretctl both come from here.

namespace leveret::config {

enum class HealthTest {
  kProgress,  // also stands in for RabbitMQ's checks of components that Leveret does not have
  kAlarms,
  kLocalAlarms,
  kBalance,
  kCertificates,
  kConnectionLimit,
  kMembership,
  kNoMirrors,
  kPort,
  kProtocol,
  kQuorum
};

struct HealthCheck {
  HealthTest test;
  std::string_view route;  // below /api, as in Endpoint::pattern
  bool needs_login = true;
  // The remaining fields are as in ctl::Command. Without a usage, there is only the route.
  std::string_view usage = {};
  std::string_view summary = {};
  std::string_view description = "The exit code is 69 if the check fails.";
  std::string_view example = usage;
  std::string_view success = {};  // what the command prints; see Invocation::fill()
};

inline constexpr auto kHealthChecks = std::to_array<HealthCheck>({
    {.test = HealthTest::kAlarms,
     .route = "health/checks/alarms",
     .usage = "check_alarms",
     .summary = "Check that there is no memory or disk alarm",
     .description = "The exit code is 69 if there is an alarm.",
     .success = "Node {n} reported no alarms, local or clusterwide"},
    {.test = HealthTest::kLocalAlarms,
     .route = "health/checks/local-alarms",
     .usage = "check_local_alarms",
     .summary = "Check that this node has no alarm",
     .description = "Unlike `check_alarms`, it ignores the other nodes of a cluster.",
     .success = "Node {n} reported no local alarms"},
    {.test = HealthTest::kPort,
     .route = "health/checks/port-listener/:port",
     .usage = "check_port_listener PORT",
     .summary = "Check that the broker listens on a port",
     .description = "If it fails, it lists the ports in use.",
     .example = "check_port_listener 5672",
     .success = "A listener for port {1} is running on node {n}."},
    {.test = HealthTest::kProtocol,
     .route = "health/checks/protocol-listener/:protocols",
     .usage = "check_protocol_listener PROTOCOL",
     .summary = "Check that a protocol has a listener",
     .description = "`listeners` shows the names of the protocols.",
     .example = "check_protocol_listener amqp",
     .success = "A listener for protocol {1} is running on node {n}."},
    {.test = HealthTest::kCertificates,
     .route = "health/checks/certificate-expiration/:count/:unit",
     .usage = "check_certificate_expiration",
     .summary = "Check that no TLS certificate expires soon",
     .description = "By default, it looks four weeks ahead.",
     .example = "check_certificate_expiration --within 10 --unit days",
     .success = "No certificate of node {n} expires in that time"},
    {.test = HealthTest::kBalance,
     .route = "health/checks/balance",
     .usage = "check_balance",
     .summary = "Recount all queues and compare their counters",
     .description = "Checks that every message which entered a queue is still there, or was "
                    "acknowledged, dead-lettered or discarded. It reads all backlogs from the "
                    "disk, so do not use it as a probe. The exit code is 69 if the check fails.",
     .success = "All queues of node {n} are in balance"},
    {.test = HealthTest::kProgress,
     .route = "health/checks/virtual-hosts",
     .usage = "check_virtual_hosts",
     .summary = "Check that all vhosts are running",
     .success = "Node {n} reported all vhosts as running"},
    {.test = HealthTest::kQuorum,
     .route = "health/checks/node-is-quorum-critical",
     .usage = "check_if_node_is_quorum_critical",
     .summary = "Check that the cluster can lose a node",
     .description = "Wait for it to pass before each restart of a rolling upgrade. Under the name "
                    "of one of RabbitMQ's tools, it checks only that this node can stop.",
     .success = "The cluster can do without a node"},
    {.test = HealthTest::kNoMirrors,
     .route = "health/checks/node-is-mirror-sync-critical",
     .usage = "check_if_node_is_mirror_sync_critical",
     .summary = "Check that no mirror needs this node",
     .description = "Leveret has no mirrored queues, so this passes if the process answers.",
     .success = "Node {n} has no mirrored queues"},
    {.test = HealthTest::kMembership,
     .route = "health/checks/reached-target-cluster-size",
     .needs_login = false,
     .usage = "has_reached_target_cluster_size",
     .summary = "Check that this node has joined its cluster",
     .description = "Passes on a single broker, and on a member of a cluster that serves clients. "
                    "Other members may be down.",
     .success = "Node {n} waits for no other node"},
    {.test = HealthTest::kProgress,
     .route = "health/checks/metadata-store/initialized",
     .usage = "check_if_metadata_store_is_initialized",
     .summary = "Check that the definitions are loaded",
     .success = "The definitions are loaded"},
    {.test = HealthTest::kProgress,
     .route = "health/checks/metadata-store/initialized/:with",
     .usage = "check_if_metadata_store_is_initialized_with_data",
     .summary = "Same as the previous check",
     .success = "The definitions are loaded"},
    {.test = HealthTest::kProgress,
     .route = "health/checks/quorum-queues-without-elected-leaders/all-vhosts",
     .usage = "check_for_quorum_queues_without_an_elected_leader [PATTERN]",
     .summary = "Check that a leader serves",
     .description = "All queues have the same leader, so PATTERN and the vhost make no difference.",
     .example = "check_for_quorum_queues_without_an_elected_leader",
     .success = "All queues have a leader"},
    {.test = HealthTest::kLocalAlarms,
     .route = "healthchecks/node",
     .usage = "node_health_check",
     .summary = "Run RabbitMQ's old general health check",
     .description = "Exists for old scripts. Prefer `check_running`.",
     .success = "Health check passed"},
    {HealthTest::kAlarms, "healthchecks/node/:node"},
    {HealthTest::kAlarms, "aliveness-test/:vhost"},
    {HealthTest::kConnectionLimit, "health/checks/below-node-connection-limit", false},
    {HealthTest::kConnectionLimit, "health/checks/ready-to-serve-clients", false},
    {HealthTest::kProgress, "health/checks/is-in-service", false},
    {HealthTest::kProgress, "health/checks/quorum-queues-without-elected-leaders/vhost/:vhost"},
    {HealthTest::kProgress,
     "health/checks/quorum-queues-without-elected-leaders/all-vhosts/pattern/:pattern"},
    {HealthTest::kProgress,
     "health/checks/quorum-queues-without-elected-leaders/vhost/:vhost/pattern/:pattern"},
});

}  // namespace leveret::config
