#include <array>
#include <chrono>
#include <optional>
#include <thread>
#include <utility>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/membership.h"
#include "server/tools/ctl/table.h"

// What stop hooks and playbooks run around the restart of a node.

namespace leveret::ctl {
namespace {

// Longer than a usual election, and than the restart of a former leader.
constexpr std::chrono::seconds kLeaderChangeTime(3);

void require_local_node(const Invocation& call) {
  if (call.has("url"))
    throw Failure(EX_USAGE, call.fill("{0} works only on the node's host, without --url."));
}

void await_membership(const Invocation& call,
                      const std::function<bool(const Membership&)>& condition) {
  std::optional<std::chrono::steady_clock::time_point> silent_since;
  wait_with_progress(call, "Waiting for other nodes", [&] {
    try {
      if (condition(Membership(call))) return true;
      silent_since.reset();
    } catch (const Failure& failure) {
      const auto now = std::chrono::steady_clock::now();
      if (!silent_since) silent_since = now;
      if (failure.code != EX_UNAVAILABLE || now - *silent_since > kLeaderChangeTime) throw;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    return false;
  });
}

void await_spare_voter(const Invocation& call) {
  require_local_node(call);
  auto needed_at = std::chrono::steady_clock::now();
  const char* result = nullptr;
  await_membership(call, [&](const Membership& node) {
    const auto now = std::chrono::steady_clock::now();
    if (node.is_spare()) {
      result = "No other node depends on node {n}";
    } else if (node.voters == node.majority()) {
      result = "The cluster has too few voters ever to spare one, and will stop with node {n}";
    } else if (node.is_needed()) {
      needed_at = now;
    } else if (now - needed_at > kLeaderChangeTime) {
      result = "Node {n} is not part of a working majority, so there is nothing to wait for";
    }
    return result != nullptr;
  });
  report_success(call, result);
}

void await_online_nodes(const Invocation& call) {
  const auto count = whole_number<std::size_t>(call.words[1]);
  if (!count) throw Failure(EX_USAGE, "COUNT must be a number.");
  await_membership(
      call, [&](const Membership& node) { return node.serves && node.online_nodes >= *count; });
}

void drain_node(const Invocation& call) {
  require_local_node(call);
  if (Membership(call).leads) {
    // The longest shutdown.drain, and a minute. The other nodes may stop meanwhile.
    Invocation handover = call.with_timeout_at_most(std::chrono::minutes(6));
    handover.words = {"cluster", "handover"};
    try {
      require_command(command_table(), "cluster").run(handover);
    } catch (const Failure& refusal) {
      if (refusal.code != EX_DATAERR && refusal.code != EX_TEMPFAIL) throw;
      // Forcing it would drop messages that consumers can still take before the stop.
      print_err("The handover has failed, and a leader tries again when it stops: {}\n",
                refusal.what());
    }
  }
  report_success(call, "Node {n} keeps its clients until it stops, and then lets them finish");
}

void rebalance_queues(const Invocation& call) {
  if (call.words.size() > 1 &&
      !has_word(std::array{"all", "classic", "quorum", "stream"}, call.words[1]))
    throw Failure(EX_USAGE, "The type must be all, classic, quorum or stream.");
  require_serving(call);
  report_success(call, "All queues run on one node, so there is nothing to rebalance");
}

CommandHandler nothing_to_do_handler(const char* reason) {
  return [=](const Invocation& call) {
    const Invocation prompt = call.with_timeout_at_most(std::chrono::minutes(1));
    prompt.get("process");
    report_success(prompt, reason);
  };
}

}  // namespace

CommandGroup upgrade_commands() {
  std::vector<Command> commands{
      {.usage = "await_online_quorum_plus_one",
       .summary = "Wait until the cluster can spare this node",
       .description = "Waits while stopping this node would cost the majority, for at most "
                      "`--timeout` seconds. It does not wait with fewer than three voters, or if "
                      "the majority is already lost. Works only on the node's host.",
       .example = "await_online_quorum_plus_one -t 600",
       .run = await_spare_voter},
      {.usage = "await_online_nodes COUNT",
       .summary = "Wait until enough members run",
       .description = "Waits until this node serves clients and COUNT members run, for at most "
                      "`--timeout` seconds. A single broker counts as one.",
       .example = "await_online_nodes 3",
       .run = await_online_nodes},
      {.usage = "drain",
       .summary = "Hand over if this node is the leader",
       .description = "There is no maintenance mode: the node accepts clients until it stops, and "
                      "can be elected again. A refused handover is only a warning, because the "
                      "stop hands over too. Works only on the node's host.",
       .example = "drain",
       .run = drain_node},
      {.usage = "revive",
       .summary = "Do nothing, because drain leaves no state",
       .description = "Exists for scripts that were written for RabbitMQ.",
       .example = "revive",
       .run = nothing_to_do_handler("Node {n} is not in maintenance mode")},
      {.usage = "await_online_synchronized_mirror",
       .summary = "Do nothing, because no queue has mirrors",
       .description = "Exists for scripts that were written for RabbitMQ.",
       .example = "await_online_synchronized_mirror",
       .run = nothing_to_do_handler("Node {n} has no mirrored queues")},
      {.usage = "rebalance [TYPE]",
       .summary = "Do nothing, because one node runs all queues",
       .description = "Exists for scripts that were written for RabbitMQ.",
       .example = "rebalance all",
       .options = {{"vhost-pattern", "PATTERN", "Ignored."},
                   {"queue-pattern", "PATTERN", "Ignored."}},
       .alias = "post_upgrade",
       .run = rebalance_queues},
  };
  return {"Rolling restarts", std::move(commands)};
}

}  // namespace leveret::ctl
