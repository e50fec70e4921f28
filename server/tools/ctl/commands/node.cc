#include <cerrno>
#include <csignal>
#include <filesystem>
#include <optional>
#include <utility>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/membership.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

// Whether the broker serves clients. Empty if no broker answers.
std::optional<bool> probe_broker(const Invocation& call) {
  try {
    return call.get("process").flag("serving");
  } catch (const Failure& failure) {
    if (failure.code != EX_UNAVAILABLE) throw;
    return std::nullopt;
  }
}

// Like rabbitmqctl, this accepts any running process, because the pid may be that of a wrapper.
void require_running_process(const Invocation& call) {
  const auto pid = whole_number<pid_t>(call.option("pid"));
  if (!pid || *pid <= 0) throw Failure(EX_USAGE, "--pid must be a positive number.");
  if (call.has("url") || ::kill(*pid, 0) == 0 || errno != ESRCH) return;
  // The broker may run in another PID namespace.
  if (probe_broker(call).has_value() && call.get("process").integer("pid") == *pid) return;
  throw Failure(EX_UNAVAILABLE, fmt::format("Process {} is not running.", *pid));
}

void wait_for_process(const Invocation& call) {
  if (call.has("pid") == (call.words.size() > 1))
    throw Failure(EX_USAGE, "wait needs either a pid file or --pid.");
  wait_with_progress(call, "Waiting for the broker to start", [&] {
    if (call.has("pid")) require_running_process(call);
    return (call.has("pid") || std::filesystem::exists(call.words[1])) &&
           probe_broker(call).value_or(false);
  });
  if (call.has("pid"))
    report_success(call, "Applications 'rabbit_and_plugins' are running on node '{n}'");
}

void await_startup(const Invocation& call) {
  wait_with_progress(call, "Waiting for the broker to start", [&] {
    try {
      // A node of a cluster answers before it has a leader.
      return call.get("process").flag("serving") || !Membership(call).has_cluster;
    } catch (const Failure& failure) {
      if (failure.code != EX_UNAVAILABLE) throw;
      return false;
    }
  });
  require_serving(call);
}

void shut_down(const Invocation& call) {
  stop_and_wait(call, "process/stop");
}

void print_version(const Invocation& call) {
  const JsonFields overview = call.get("overview");
  const std::string version = overview.text("rabbitmq_version");
  if (call.is_interactive()) {
    return print_out("{} {} (reports RabbitMQ version {} to clients)\n",
                     cell_text(overview, "product_name"), cell_text(overview, "product_version"),
                     version);
  }
  const auto write = [&](JsonWriter& out) { out.field("result", "ok").field("value", version); };
  print_out("{}\n", call.wants_json() ? server::json_object(write) : version);
}

void control_process(const Invocation& call) {
  call.ask("POST", "process/{0}");
}

void reset_broker(const Invocation& call) {
  // A broker that serves refuses the reset, and a stopped one does not report its messages.
  if (needs_confirmation(call) && !call.get("process").flag("serving"))
    confirm(call.fill("Delete all messages, queues, users and vhosts of node {n}?"));
  control_process(call);
}

void enable_feature_flag(const Invocation& call) {
  call.ask("PUT", "feature-flags/{1}/enable");
}

}  // namespace

void stop_and_wait(const Invocation& call, std::string_view path) {
  call.get("process");
  try {
    call.ask("POST", path);
  } catch (const Failure& failure) {
    // The broker may exit before it has sent its answer.
    if (failure.code != EX_UNAVAILABLE) throw;
  }
  wait_with_progress(call, "Waiting for the broker to exit",
                     [&] { return !probe_broker(call).has_value(); });
}

CommandGroup node_commands() {
  std::vector<Command> commands{
      reload_command(),
      {.usage = "rotate_logs",
       .summary = "Reopen the log files",
       .description = "Run it after you have renamed the log file or the audit file. It reloads "
                      "nothing, and fails if a file cannot be opened. The signal SIGUSR1 also "
                      "reopens the files. Works only on the broker's host, without `--url`.",
       .example = "rotate_logs",
       .announcement = "Rotating logs for node {n}",
       .run = control_process},
      {.usage = "await_startup",
       .summary = "Wait until the broker has started",
       .description = "Waits for at most `--timeout` seconds. Fails if the broker was stopped with "
                      "`stop_app`. In a cluster, it also waits for a leader.",
       .example = "await_startup -t 120",
       .run = await_startup},
      {.usage = "wait [PIDFILE]",
       .summary = "Wait for a pid file and for the broker to serve",
       .description = "Needs either PIDFILE or `--pid`. Waits for at most `--timeout` seconds.",
       .example = "wait /run/leveret.pid",
       .options = {{"pid", "PID",
                    "Fail as soon as this process is not running. With `--url`, the process is not "
                    "checked.",
                    'P'}},
       .run = wait_for_process},
      {.usage = "shutdown",
       .summary = "Stop the broker and wait until it has exited",
       .description = "Works only on the broker's host, without `--url`.",
       .example = "shutdown",
       .announcement = "Shutting down",
       .run = shut_down},
      {.usage = "stop [PIDFILE]",
       .summary = "Same as shutdown",
       .description = "PIDFILE is ignored.",
       .example = "stop",
       .announcement = "Stopping and halting node {n}",
       .run = shut_down},
      {.usage = "stop_app",
       .summary = "Stop serving clients, but keep the process",
       .description = "Closes all client connections and stops shovels and federation links. Works "
                      "only on a single broker, on its host.",
       .example = "stop_app",
       .announcement = "Stopping rabbit application on node {n}",
       .run = control_process},
      {.usage = "start_app",
       .summary = "Serve clients again after stop_app",
       .description = "Works only on a single broker, on its host.",
       .example = "start_app",
       .announcement = "Starting node {n}",
       .run = control_process},
      {.usage = "reset",
       .summary = "Delete all messages and stored definitions",
       .description = "Run `stop_app` before it and `start_app` after it. Works only on a single "
                      "broker, on its host. On a terminal, it asks first.",
       .example = "reset",
       .options = {kYesOption},
       .announcement = "Resetting node {n}",
       .run = reset_broker},
      {.usage = "version",
       .summary = "Print the broker's version",
       .description = "In a pipe, it prints only the RabbitMQ version that Leveret reports, "
                      "because scripts compare that number.",
       .example = "version",
       .run = print_version},
      {.usage = "server_version",
       .summary = "Same as version",
       .description = "Asks the running broker.",
       .example = "server_version",
       .run = print_version},
      {.usage = "list_feature_flags [COLUMN...]",
       .summary = "List the feature flags",
       .description = "Exists for scripts that were written for RabbitMQ.",
       .example = "list_feature_flags",
       .default_columns = "name state",
       .extra_columns = "stability provided_by desc doc_url",
       .announcement = "Listing feature flags",
       .run = column_list_handler("feature-flags")},
      {.usage = "enable_feature_flag NAME",
       .summary = "Enable a feature flag",
       .description = "Exists for scripts that were written for RabbitMQ.",
       .example = "enable_feature_flag quorum_queue",
       .announcement = R"(Enabling feature flag "{1}")",
       .run = enable_feature_flag},
      {.usage = "eval EXPRESSION",
       .summary = "Answer the expressions that common tools send",
       .description =
           "Leveret cannot evaluate Erlang. This command answers only "
           "`rabbit_nodes:reached_target_cluster_size()`, `application:get_env(rabbit, "
           "plugins_dir)` and Puppet's call of `rabbit_access_control:check_user_pass_login`. Any "
           "other expression ends with exit code 64.",
       .example = R"x(eval "$(cat check.erl)")x",
       .run = evaluate_expression},
  };
  return {"Node", std::move(commands)};
}

}  // namespace leveret::ctl
