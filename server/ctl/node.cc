#include <chrono>
#include <cstddef>
#include <fmt/format.h>
#include <functional>
#include <string>
#include <thread>

#include "server/ctl/commands.h"

// Health checks, and starting and stopping.

namespace leveret::ctl {
namespace {

// NODE in the text stands for the broker's name.
void report_success(const Invocation& call, std::string text) {
  if (call.option("formatter") == "json") return fmt::print("{{\"result\":\"ok\"}}\n");
  if (const std::size_t at = text.find("NODE"); at != text.npos)
    text.replace(at, 4, call.get("process").text("node"));
  fmt::print("{}\n", text);
}

std::function<void(const Invocation&)> checker(const char* path, const char* success) {
  return [=](const Invocation& call) {
    call.get(path);
    report_success(call, call.fill(success));
  };
}

void require_serving(const Invocation& call) {
  if (!call.get("process").flag("serving"))
    throw Failure(EX_UNAVAILABLE, "the application is not running");
}

void check_running(const Invocation& call) {
  require_serving(call);
  report_success(call, "RabbitMQ on node NODE is fully booted and running");
}

void await_broker(const Invocation& call, bool present) {
  for (const auto until = std::chrono::steady_clock::now() + call.timeout();
       std::chrono::steady_clock::now() < until;) {
    try {
      call.get("process");
      if (present) return;
    } catch (const Failure& failure) {
      if (failure.code != EX_UNAVAILABLE) throw;
      if (!present) return;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  throw Failure(EX_TEMPFAIL, "timed out");
}

void await_startup(const Invocation& call) {
  await_broker(call, /*present=*/true);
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
  await_broker(call, /*present=*/false);
}

}  // namespace

Commands node_commands() {
  const auto steer = [](const Invocation& call) { call.ask("POST", "process/{0}"); };
  return {
      {"ping", "", checker("process", "Ping succeeded")},
      {"check_running", "", check_running},
      {"check_local_alarms", "",
       checker("health/checks/alarms", "Node NODE reported no local alarms")},
      {"check_virtual_hosts", "",
       checker("health/checks/virtual-hosts", "Node NODE reported all vhosts as running")},
      {"check_port_listener PORT", "",
       checker("health/checks/port-listener/{1}",
               "A listener for port {1} is running on node NODE.")},
      {"check_protocol_listener PROTOCOL", "",
       checker("health/checks/protocol-listener/{1}",
               "A listener for protocol {1} is running on node NODE.")},
      {"node_health_check", "", checker("healthchecks/node", "Health check passed")},
      {"await_startup", "", await_startup},
      {"stop_app", "Stopping the application", steer},
      {"start_app", "Starting the application", steer},
      {"reset", "Resetting the node", steer},
      {"shutdown", "Shutting down", shut_down},
  };
}

}  // namespace leveret::ctl
