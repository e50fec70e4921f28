#include <cstdint>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <set>
#include <utility>

#include "config/rabbitmq/health_checks.h"
#include "server/runtime/net/client_stream.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/membership.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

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
JsonFields health_check_result(const Invocation& call, const std::string& path) {
  const JsonFields result = JsonFields::parse(call.send("GET", path).body);
  return result.has("status") ? result : call.get(path);
}

std::vector<std::string> alarm_descriptions(const JsonFields& result) {
  std::vector<std::string> lines;
  for (const JsonFields& alarm : result.objects("alarms")) {
    const char* resource = alarm.text("resource") == "disk" ? "Free disk space" : "Memory";
    lines.push_back(fmt::format("{} alarm on node {}", resource, alarm.text("node")));
  }
  return lines;
}

void require_no_alarms(const Invocation& call, const std::string& path) {
  const JsonFields result = health_check_result(call, path);
  if (result.text("status") == "ok") return;
  const std::vector<std::string> lines = alarm_descriptions(result);
  throw Failure(EX_UNAVAILABLE,
                lines.empty() ? result.text("reason") : fmt::to_string(fmt::join(lines, "\n")));
}

// `what`: "port" or "protocol".
void require_listener(const Invocation& call, const std::string& path, const std::string& what) {
  const JsonFields result = health_check_result(call, path + "/{1}");
  if (result.text("status") == "ok") return;
  const std::string found = cell_text(result, what + "s");
  throw Failure(EX_UNAVAILABLE, fmt::format("No listener for {0} {1} is active on node {2}. "
                                            "Found listeners that use the following {0}s: {3}",
                                            what, call.words[1], call.fill("{n}"),
                                            found.substr(1, found.size() - 2)));
}

void require_valid_certificates(const Invocation& call, const std::string& path) {
  const JsonFields result =
      health_check_result(call, path + "/" + percent_encode(call.option("within", "4")) + "/" +
                                    percent_encode(call.option("unit", "weeks")));
  if (result.text("status") == "ok") return;
  std::string text = result.text("reason");
  for (const JsonFields& it : result.objects("expired"))
    text += "\n" + printable(it.text("certfile") + " " + it.text_or("subject"));
  throw Failure(EX_UNAVAILABLE, text);
}

void check_node_can_stop(const Invocation& call) {
  if (!Membership(call).is_spare())
    throw Failure(EX_UNAVAILABLE, call.fill("Without node {n}, no majority is up to date"));
  report_success(call, "No majority depends on node {n}");
}

// Stop hooks and startup probes also run without a leader, so the node answers their checks itself.
void run_health_check(const config::HealthCheck& check, const Invocation& call) {
  using enum config::HealthTest;
  const std::string path(check.route.substr(0, check.route.find("/:")));
  if (check.test == kQuorum && call.as_rabbitmq_tool && !call.has("url"))
    return check_node_can_stop(call);
  if (check.test == kAlarms || check.test == kLocalAlarms) {
    require_no_alarms(call, path);
  } else if (check.test == kPort || check.test == kProtocol) {
    require_listener(call, path, check.test == kPort ? "port" : "protocol");
  } else if (check.test == kCertificates) {
    require_valid_certificates(call, path);
  } else if (check.test == kMembership && !call.has("url")) {
    if (!Membership(call).serves)
      throw Failure(EX_UNAVAILABLE, "This node does not serve clients; see `cluster status`.");
  } else {
    call.get(check.test == kNoMirrors ? "process" : path);
  }
  report_success(call, check.success);
}

CommandOptions health_check_options(const config::HealthCheck& check) {
  if (check.route.ends_with("all-vhosts")) return {{"across-all-vhosts", "", "Ignored."}};
  if (check.test != config::HealthTest::kCertificates) return {};
  return {{"within", "NUMBER", "How many units to look ahead. Default: 4."},
          {"unit", "days|weeks|months|years", "The unit of `--within`. Default: `weeks`."}};
}

void check_port_connectivity(const Invocation& call) {
  const Query loopback_of{{"0.0.0.0", "127.0.0.1"}, {"::", "::1"}};
  std::set<std::uint16_t> ports;
  for (const JsonFields& listener : own_listeners(call)) {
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
  const std::vector<std::string> lines =
      alarm_descriptions(health_check_result(call, "health/checks/alarms"));
  if (lines.empty())
    return report_success(call, "Node {n} reported no alarms, local or clusterwide");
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
      {.usage = "check_port_connectivity",
       .summary = "Check that every listener accepts connections",
       .description =
           "Opens a TCP connection to each port. With `--url`, it needs the tag `monitoring`.",
       .example = "check_port_connectivity",
       .run = check_port_connectivity},
      {.usage = "check_standby",
       .summary = "Check that a warm standby is up to date",
       .description =
           "Passes if this is a warm standby that has synchronised, and its source answers.",
       .example = "check_standby",
       .run = check_standby},
  };
  for (const config::HealthCheck& check : config::kHealthChecks) {
    if (check.usage.empty()) continue;
    commands.push_back({.usage = check.usage,
                        .summary = check.summary,
                        .description = check.description,
                        .example = check.example,
                        .options = health_check_options(check),
                        .run = std::bind_front(run_health_check, check)});
  }
  return {"Health checks", std::move(commands)};
}

}  // namespace leveret::ctl
