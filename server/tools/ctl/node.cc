#include <cstddef>
#include <filesystem>
#include <fmt/format.h>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "server/runtime/net/client_stream.h"
#include "server/tools/ctl/commands.h"
#include "server/tools/ctl/table.h"

// Health checks, and starting and stopping.

namespace leveret::ctl {
namespace {

// `text`: a pattern for Invocation::fill().
void report_success(const Invocation& call, std::string_view text) {
  fmt::print("{}\n", call.wants_json() ? R"({"result":"ok"})" : call.fill(text));
}

std::function<void(const Invocation&)> checker(const char* path, const char* success) {
  return [=](const Invocation& call) {
    call.get(path);
    report_success(call, success);
  };
}

void require_serving(const Invocation& call) {
  if (!call.get("process").flag("serving"))
    throw Failure(EX_UNAVAILABLE, "the application is not running");
}

void check_running(const Invocation& call) {
  require_serving(call);
  report_success(call, "RabbitMQ on node {n} is fully booted and running");
}

void ping(const Invocation& call) {
  const std::string problem = call.get("process").text_or("problem");
  if (!problem.empty()) throw Failure(EX_UNAVAILABLE, problem);
  fmt::print("{}\n", call.wants_json() ? R"({"message":"Ping succeeded"})" : "Ping succeeded");
}

// The answer of a health check, passed or failed.
JsonFields verdict_of(const Invocation& call, const std::string& check) {
  const std::string path = "health/checks/" + check;
  const JsonFields verdict = JsonFields::parse(call.send("GET", path).body);
  return verdict.has("status") ? verdict : call.get(path);
}

void check_alarms(const Invocation& call) {
  const JsonFields verdict = verdict_of(call, "alarms");
  std::vector<std::string> lines;
  for (const JsonFields& alarm : verdict.objects("alarms"))
    lines.push_back(fmt::format("{} alarm on node {}",
                                alarm.text("resource") == "disk" ? "Free disk space" : "Memory",
                                alarm.text("node")));
  if (lines.empty())
    return report_success(call, call.words[0] == "check_local_alarms"
                                    ? "Node {n} reported no local alarms"
                                    : "Node {n} reported no alarms, local or clusterwide");
  const std::string text = fmt::to_string(fmt::join(lines, "\n"));
  if (call.words[0] != "alarms") throw Failure(EX_UNAVAILABLE, text);
  const auto write = [&](JsonWriter& out) { out.field("result", "ok").field("local", lines); };
  fmt::print("{}\n", call.wants_json() ? server::json_object(write) : text);
}

// `what`: "port" or "protocol".
std::function<void(const Invocation&)> listener_checker(const std::string& what) {
  return [=](const Invocation& call) {
    const JsonFields verdict = verdict_of(call, what + "-listener/{1}");
    if (verdict.text("status") == "ok")
      return report_success(call, "A listener for " + what + " {1} is running on node {n}.");
    const std::string found = cell_text(verdict, what + "s");
    throw Failure(EX_UNAVAILABLE, fmt::format("No listener for {0} {1} is active on node {2}. "
                                              "Found listeners that use the following {0}s: {3}",
                                              what, call.words[1], call.fill("{n}"),
                                              found.substr(1, found.size() - 2)));
  };
}

void check_port_connectivity(const Invocation& call) {
  const Query own{{"0.0.0.0", "127.0.0.1"}, {"::", "::1"}};
  std::set<std::uint16_t> ports;
  for (const JsonFields& listener : call.get("overview?columns=listeners").objects("listeners")) {
    const auto port = static_cast<std::uint16_t>(listener.integer("port"));
    const std::string address = listener.text("ip_address");
    if (!ports.insert(port).second) continue;
    try {
      const server::ClientStream stream(call.has("url") ? parse_url(call.option("url")).value().host
                                                        : value_or(own, address, address),
                                        port, nullptr, {call.timeout()});
    } catch (const std::runtime_error& error) {
      throw Failure(EX_UNAVAILABLE, error.what());
    }
  }
  if (ports.empty()) throw Failure(EX_NOPERM, "only a user with the tag monitoring sees the ports");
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

// Whether its application runs. Empty: no broker answers.
std::optional<bool> probe_broker(const Invocation& call) {
  try {
    return call.get("process").flag("serving");
  } catch (const Failure& failure) {
    if (failure.code != EX_UNAVAILABLE) throw;
    return std::nullopt;
  }
}

void wait_for_process(const Invocation& call) {
  if (call.has("pid") == (call.words.size() > 1))
    throw Failure(EX_USAGE, "expected a pid file, or --pid");
  call.poll_until([&] {
    return (call.has("pid") || std::filesystem::exists(call.words[1])) &&
           probe_broker(call).value_or(false);
  });
  if (call.has("pid"))
    report_success(call, "Applications 'rabbit_and_plugins' are running on node '{n}'");
}

void await_startup(const Invocation& call) {
  call.poll_until([&] { return probe_broker(call).has_value(); });
  require_serving(call);
}

void shut_down(const Invocation& call) {
  call.get("process");
  try {
    call.ask("POST", "process/stop");
  } catch (const Failure& failure) {
    // The broker may end before its answer has left.
    if (failure.code != EX_UNAVAILABLE) throw;
  }
  call.poll_until([&] { return !probe_broker(call).has_value(); });
}

}  // namespace

Commands node_commands() {
  const auto steer = [](const Invocation& call) { call.ask("POST", "process/{0}"); };
  return {
      {"ping", "Will ping {n}. This asks only whether its process answers.", ping},
      {"alarms", "", check_alarms},
      {"check_alarms", "", check_alarms},
      {"check_port_connectivity", "", check_port_connectivity},
      {"check_certificate_expiration", "", check_certificates},
      {"check_running", "", check_running},
      {"check_standby", "", check_standby},
      {"check_local_alarms", "", check_alarms},
      {"check_virtual_hosts", "",
       checker("health/checks/virtual-hosts", "Node {n} reported all vhosts as running")},
      {"check_if_node_is_quorum_critical", "",
       checker("health/checks/node-is-quorum-critical", "The cluster can do without a node")},
      {"check_port_listener PORT", "", listener_checker("port")},
      {"check_protocol_listener PROTOCOL", "", listener_checker("protocol")},
      {"node_health_check", "", checker("healthchecks/node", "Health check passed")},
      {"await_startup", "", await_startup},
      {"stop_app", "Stopping rabbit application on node {n}", steer},
      {"start_app", "Starting node {n}", steer},
      {"reset", "Resetting node {n}", steer},
      {"wait [PIDFILE]", "", wait_for_process},
      {"stop [PIDFILE]", "Stopping and halting node {n}", shut_down},
      {"shutdown", "Shutting down", shut_down},
  };
}

}  // namespace leveret::ctl
