#include <cstdint>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <set>
#include <utility>

#include "server/runtime/net/client_stream.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

CommandHandler check_handler(const char* path, const char* success) {
  return [=](const Invocation& call) {
    call.get(path);
    report_success(call, success);
  };
}

void check_running(const Invocation& call) {
  const std::string stalled = call.get("process").text_or("stalled");
  if (!stalled.empty()) throw Failure(EX_UNAVAILABLE, "the broker makes no progress: " + stalled);
  require_serving(call);
  report_success(call, "RabbitMQ on node {n} is fully booted and running");
}

void print_is_running(const Invocation& call) {
  const bool serves = call.get("process").flag("serving");
  if (call.wants_json()) return print_out("{{\"result\":{}}}\n", serves);
  print_out("RabbitMQ on node {} is {}\n", call.fill("{n}"),
            serves ? "fully booted and running" : "not running");
}

void ping_broker(const Invocation& call) {
  const std::string problem = call.get("process").text_or("problem");
  if (!problem.empty()) throw Failure(EX_UNAVAILABLE, problem);
  print_out("{}\n", call.wants_json() ? R"({"message":"Ping succeeded"})" : "Ping succeeded");
}

// A failed check also has a result. Any other answer is asked for again, and becomes a Failure.
JsonFields health_check_result(const Invocation& call, const std::string& check) {
  const std::string path = "health/checks/" + check;
  const JsonFields result = JsonFields::parse(call.send("GET", path).body);
  return result.has("status") ? result : call.get(path);
}

std::vector<std::string> alarm_descriptions(const Invocation& call) {
  std::vector<std::string> lines;
  for (const JsonFields& alarm : health_check_result(call, "alarms").objects("alarms")) {
    const char* resource = alarm.text("resource") == "disk" ? "Free disk space" : "Memory";
    lines.push_back(fmt::format("{} alarm on node {}", resource, alarm.text("node")));
  }
  return lines;
}

void report_no_alarms(const Invocation& call) {
  report_success(call, call.words[0] == "check_local_alarms"
                           ? "Node {n} reported no local alarms"
                           : "Node {n} reported no alarms, local or clusterwide");
}

void check_alarms(const Invocation& call) {
  const std::vector<std::string> lines = alarm_descriptions(call);
  if (!lines.empty()) throw Failure(EX_UNAVAILABLE, fmt::to_string(fmt::join(lines, "\n")));
  report_no_alarms(call);
}

// `what`: "port" or "protocol".
CommandHandler listener_check_handler(const std::string& what) {
  return [=](const Invocation& call) {
    const JsonFields result = health_check_result(call, what + "-listener/{1}");
    if (result.text("status") == "ok")
      return report_success(call, "A listener for " + what + " {1} is running on node {n}.");
    const std::string found = cell_text(result, what + "s");
    throw Failure(EX_UNAVAILABLE, fmt::format("No listener for {0} {1} is active on node {2}. "
                                              "Found listeners that use the following {0}s: {3}",
                                              what, call.words[1], call.fill("{n}"),
                                              found.substr(1, found.size() - 2)));
  };
}

void check_port_connectivity(const Invocation& call) {
  const Query loopback_of{{"0.0.0.0", "127.0.0.1"}, {"::", "::1"}};
  std::set<std::uint16_t> ports;
  for (const JsonFields& listener : call.get("overview?columns=listeners").objects("listeners")) {
    const auto port = static_cast<std::uint16_t>(listener.integer("port"));
    const std::string address = listener.text("ip_address");
    if (!ports.insert(port).second) continue;
    try {
      const server::ClientStream stream(call.has("url") ? parse_url(call.option("url")).value().host
                                                        : value_or(loopback_of, address, address),
                                        port, nullptr, {call.timeout()});
    } catch (const std::runtime_error& error) {
      throw Failure(EX_UNAVAILABLE, error.what());
    }
  }
  if (ports.empty())
    throw Failure(EX_NOPERM, "Only a user with the tag monitoring can see the ports.");
  report_success(call, fmt::format("Successfully connected to ports {} on node {{n}}.",
                                   fmt::join(ports, ", ")));
}

void check_certificates(const Invocation& call) {
  call.get("health/checks/certificate-expiration/" + percent_encode(call.option("within", "4")) +
           "/" + percent_encode(call.option("unit", "weeks")));
  report_success(call, "No certificate of node {n} expires in that time");
}

void check_standby(const Invocation& call) {
  const JsonFields status = call.get("cluster");
  if (status.text("role") != "copy") throw Failure(EX_UNAVAILABLE, "this is not a warm standby");
  for (const JsonFields& node : status.objects("nodes")) {
    if (node.text("role") == "source" && !node.flag("reachable")) {
      throw Failure(EX_UNAVAILABLE, "the source " + node.text("address") +
                                        " does not answer; the standby's log says why");
    }
    if (node.flag("fetches_files"))
      throw Failure(EX_UNAVAILABLE, "the standby is still fetching the files of its source");
  }
  report_success(call, "The standby is synchronised and follows its source");
}

}  // namespace

void list_alarms(const Invocation& call) {
  const std::vector<std::string> lines = alarm_descriptions(call);
  if (lines.empty()) return report_no_alarms(call);
  if (!call.wants_json()) return print_out("{}\n", fmt::join(lines, "\n"));
  print_out("{}\n", server::json_object(
                        [&](JsonWriter& out) { out.field("result", "ok").field("local", lines); }));
}

CommandGroup health_commands() {
  std::vector<Command> commands{
      {.usage = "ping",
       .summary = "Check that the broker process answers",
       .description = "Use it as a liveness probe. It also passes after `stop_app`.",
       .example = "-q ping",
       .announcement = "Will ping {n}. This asks only whether its process answers.",
       .run = ping_broker},
      {.usage = "check_running",
       .summary = "Check that the broker serves clients",
       .description = "Use it as a readiness probe.",
       .example = "-q check_running",
       .run = check_running},
      {.usage = "is_running",
       .summary = "Print whether the broker serves clients",
       .description = "Unlike `check_running`, it fails only if the process does not answer.",
       .example = "is_running",
       .run = print_is_running},
      {.usage = "check_alarms",
       .summary = "Check that there is no memory or disk alarm",
       .description = "The exit code is 69 if there is an alarm.",
       .example = "check_alarms",
       .run = check_alarms},
      {.usage = "check_local_alarms",
       .summary = "Same as check_alarms",
       .description = "An alarm on any node of a cluster makes it fail.",
       .example = "check_local_alarms",
       .run = check_alarms},
      {.usage = "check_port_connectivity",
       .summary = "Check that every listener accepts connections",
       .description =
           "Opens a TCP connection to each port. With `--url`, it needs the tag `monitoring`.",
       .example = "check_port_connectivity",
       .run = check_port_connectivity},
      {.usage = "check_port_listener PORT",
       .summary = "Check that the broker listens on a port",
       .description = "If it fails, it lists the ports in use.",
       .example = "check_port_listener 5672",
       .run = listener_check_handler("port")},
      {.usage = "check_protocol_listener PROTOCOL",
       .summary = "Check that a protocol has a listener",
       .description = "`listeners` shows the names of the protocols.",
       .example = "check_protocol_listener amqp",
       .run = listener_check_handler("protocol")},
      {.usage = "check_certificate_expiration",
       .summary = "Check that no TLS certificate expires soon",
       .description = "By default, it looks four weeks ahead.",
       .example = "check_certificate_expiration --within 10 --unit days",
       .options = {{"within", "NUMBER", "How many units to look ahead. Default: 4."},
                   {"unit", "days|weeks|months|years",
                    "The unit of `--within`. Default: `weeks`."}},
       .run = check_certificates},
      {.usage = "check_balance",
       .summary = "Recount all queues and compare their counters",
       .description = "Checks that every message which entered a queue is still there, or was "
                      "acknowledged, dead-lettered or discarded. It reads all backlogs from the "
                      "disk, so do not use it as a probe. The exit code is 69 if the check fails.",
       .example = "check_balance",
       .run = check_handler("health/checks/balance", "All queues of node {n} are in balance")},
      {.usage = "check_virtual_hosts",
       .summary = "Check that all vhosts are running",
       .description = "The exit code is 69 if the check fails.",
       .example = "check_virtual_hosts",
       .run =
           check_handler("health/checks/virtual-hosts", "Node {n} reported all vhosts as running")},
      {.usage = "check_if_node_is_quorum_critical",
       .summary = "Check that the cluster can lose a node",
       .description = "Wait for it to pass before each restart of a rolling upgrade.",
       .example = "check_if_node_is_quorum_critical",
       .run = check_handler("health/checks/node-is-quorum-critical",
                            "The cluster can do without a node")},
      {.usage = "check_standby",
       .summary = "Check that a warm standby is up to date",
       .description =
           "Passes if this is a warm standby that has synchronised, and its source answers.",
       .example = "check_standby",
       .run = check_standby},
      {.usage = "node_health_check",
       .summary = "Run RabbitMQ's old general health check",
       .description = "Exists for old scripts. Prefer `check_running`.",
       .example = "node_health_check",
       .run = check_handler("healthchecks/node", "Health check passed")},
  };
  return {"Health checks", std::move(commands)};
}

}  // namespace leveret::ctl
