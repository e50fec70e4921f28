#include <algorithm>
#include <cstddef>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

// Clients choose the names, and the user may paste this command into a shell.
std::string command_for_kept(const JsonFields& loss) {
  const auto quoted = [](const std::string& name) {
    std::string text = "'";
    for (const char c : name) text += c == '\'' ? "'\\''" : std::string(1, c);
    return text + "'";
  };
  const std::string name = cell_text(loss, "name");
  return fmt::format("leveretctl peek_discarded -p {} --reason {} --source {}",
                     quoted(cell_text(loss, "vhost")), cell_text(loss, "reason"),
                     quoted(name.empty() ? "amq.default" : name));
}

void list_attention(const Invocation& call) {
  const Rows findings = call.list(call.has("vhost") ? "attention/{v}" : "attention");
  if (!call.is_interactive())
    return print_table(call, {"severity", "vhost", "name", "text"}, findings);
  if (findings.empty() && call.is_verbose()) print_out("Nothing needs attention.\n");
  // The sentences are too long for a table's column.
  const std::size_t width = std::max<std::size_t>(terminal_size(stdout).columns, 20) - 2;
  for (const JsonFields& finding : findings) {
    const std::string vhost = cell_text(finding, "vhost");
    print_out("{}: {} '{}'{}\n  {}\n",
              finding.flag("loss") ? "loss" : cell_text(finding, "severity"),
              cell_text(finding, "kind"), cell_text(finding, "name"),
              vhost.empty() ? "" : " in vhost '" + vhost + "'",
              fmt::join(wrap_text(cell_text(finding, "text"), width), "\n  "));
    if (finding.flag("kept")) print_out("  Kept messages: {}\n", command_for_kept(finding));
  }
}

void dismiss_reported_losses(const Invocation& call) {
  const char* path = call.words.size() > 1 ? "losses/{v}/{1}"
                     : call.has("vhost")   ? "losses/{v}"
                                           : "losses";
  const JsonFields answer = JsonFields::parse(call.ask("DELETE", path).body);
  if (call.has("formatter")) return print_table(call, {"dismissed"}, {answer});
  if (call.is_verbose())
    print_out("Queues and exchanges whose losses were dismissed: {}\n",
              cell_text(answer, "dismissed"));
}

void show_reason(const Invocation& call) {
  const JsonFields queue = call.get("queues/{v}/{1}?explain=true&columns=reason");
  if (call.has("formatter")) return print_table(call, {"reason"}, {queue});
  print_out("{}\n", cell_text(queue, "reason"));
}

}  // namespace

CommandGroup diagnosis_commands() {
  std::vector<Command> commands{
      {.usage = "attention",
       .summary = "List current problems, worst first",
       .description = "Reports alarms, stuck or growing queues, lost messages, failed shovels and "
                      "federation links, and unhealthy cluster nodes. `--vhost` leaves out the "
                      "problems of other vhosts. The exit code is 0 even if there are problems.",
       .example = "attention",
       .announcement = "Listing what needs attention, worst first",
       .run = list_attention},
      {.usage = "dismiss_losses [NAME]",
       .summary = "Remove lost messages from the list of problems",
       .description = "A loss stays in `attention` for a day, or until it is dismissed. NAME is a "
                      "queue or an exchange. Without it, the command dismisses the losses of all "
                      "vhosts, or of the one that `--vhost` names. The counters do not change.",
       .example = "dismiss_losses orders",
       .run = dismiss_reported_losses},
      {.usage = "why QUEUE",
       .summary = "Explain why a queue grows or is stuck",
       .description =
           "Describes the state of the queue and its consumers, also when nothing is wrong.",
       .example = "why orders",
       .run = show_reason},
      {.usage = "top",
       .summary = "Show rates, problems and queues live",
       .description = "On a terminal, the screen is refreshed every second, and queues with a "
                      "problem come first. `--vhost` leaves out the queues and problems of other "
                      "vhosts. The totals always cover the whole broker.\nPress `q` to quit. Press "
                      "`a` (attention), `n` (name), `r` (ready), `u` (unacked), "
                      "`c` (consumers), `i` (in) or `o` (out) to sort. Press the same key again to "
                      "reverse the order.\nIn a pipe, it prints one report and exits.",
       .example = "top -p shop",
       .options = {{"count", "NUMBER", "Exit after this many refreshes. 0 means no limit."}},
       .run = run_top},
      {.usage = "status",
       .summary = "Show the node's version, memory, disk and ports",
       .description = "The headings and JSON keys are those of rabbitmqctl.",
       .example = "status --formatter json",
       .announcement = "Status of node {n}",
       .run = print_node_status},
      {.usage = "alarms",
       .summary = "List the memory and disk alarms",
       .description = "Unlike `check_alarms`, it exits with 0 when there is an alarm.",
       .example = "alarms",
       .run = list_alarms},
      {.usage = "listeners",
       .summary = "List the ports that the broker listens on",
       .description = "Lists the messaging, management and metrics listeners.",
       .example = "listeners",
       .run = print_listeners},
      {.usage = "demo",
       .summary = "Run a small shop with live traffic",
       .description =
           "Creates the vhost `demo`, or the one that `--vhost` names, with 21 queues, a router "
           "and a few problems. Its clients log in as the new user `VHOST-shop`, and publish about "
           "nine messages per second. Every administrator gets all permissions in the vhost.\n"
           "Press Ctrl+C to end the demo. It then deletes the vhost with everything in it, and the "
           "user. Both have the tag `leveret-demo`. The command refuses to use a vhost or a user "
           "without that tag, and it first deletes what a killed demo has left behind.",
       .example = "demo --duration 10m",
       .options = {{"duration", "TIME",
                    "End after this time, such as `90s`. `0` only cleans up after a killed demo."},
                   {"user", "USER", "Also give this user all permissions in the vhost."},
                   {"amqp-url", "URL",
                    "The broker's AMQP address. Default: taken from its listeners."}},
       .run = run_demo},
  };
  return {"Diagnosis", std::move(commands)};
}

}  // namespace leveret::ctl
