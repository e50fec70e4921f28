#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/table.h"

// `leveret cluster` runs these handlers too.

namespace leveret::ctl {
namespace {

constexpr CommandOption kForceRemovalOption{
    "yes", "", "Remove the node even if the remaining nodes could not survive another failure.",
    'y'};
constexpr CommandOption kForceHandoverOption{
    "force", "", "Hand over or stop even if that drops transient messages."};

std::optional<JsonFields> find_member(const JsonFields& cluster, const std::string& name) {
  for (const JsonFields& node : cluster.objects("nodes")) {
    if (node.text("name") == name) return node;
  }
  return std::nullopt;
}

// A former leader restarts itself, and does not answer for a moment.
void await_cluster(const Invocation& call,
                   const std::function<bool(const JsonFields&)>& condition) {
  wait_with_progress(call, "Waiting for the cluster", [&] {
    try {
      return condition(call.get("cluster"));
    } catch (const Failure& failure) {
      if (failure.code != EX_UNAVAILABLE) throw;
      return false;
    }
  });
}

void show_cluster(const Invocation& call) {
  const std::string text = call.ask("GET", "cluster").body;
  if (call.wants_json()) return print_out("{}\n", text);
  const JsonFields cluster = JsonFields::parse(text);
  if (call.is_verbose() && !cluster.text("name").empty()) {
    print_out(
        "Cluster {}, term {}, {}; this is node {}: {}\n", cell_text(cluster, "name"),
        cluster.integer("term"),
        cluster.text("leader").empty() ? "no leader" : "led by " + cell_text(cluster, "leader"),
        cell_text(cluster, "node"), cell_text(cluster, "role"));
  } else if (call.is_verbose()) {
    print_out("No cluster; this is {}\n",
              cluster.text("role") == "copy" ? "a warm copy" : "a single broker");
  }
  if (call.is_verbose() && !cluster.text_or("preferred").empty())
    print_out("The preferred leader is node {}\n", cell_text(cluster, "preferred"));
  if (call.is_verbose() && !cluster.text_or("preferred_waits").empty())
    print_out("It waits, because {}\n", cell_text(cluster, "preferred_waits"));
  Columns columns{"name",          "address",      "role",      "votes",  "reachable",
                  "fetches_files", "bytes_behind", "ms_behind", "version"};
  // Scripts count columns, so new ones go to the end.
  if (!cluster.text("name").empty())
    columns.insert(columns.end(), {"is_current", "free_bytes", "differing_keys", "damage",
                                   "store_format", "max_store_format", "clock_skew_ms"});
  print_table(call, columns, cluster.objects("nodes"));
}

bool reaches_majority(const JsonFields& cluster) {
  int lead = 0;
  for (const JsonFields& node : cluster.objects("nodes")) {
    if (node.flag("votes")) lead += node.flag("reachable") ? 1 : -1;
  }
  return lead > 0;
}

void hand_over_to(const Invocation& call, const std::string& name) {
  const std::int64_t term = call.get("cluster").integer("term");
  call.ask("POST",
           "cluster/handover/" + percent_encode(name) + (call.has("force") ? "?force=true" : ""));
  constexpr std::chrono::seconds kPatience(10);
  std::optional<std::chrono::steady_clock::time_point> alone_since;
  std::string leader;
  await_cluster(call, [&](const JsonFields& now) {
    const auto time = std::chrono::steady_clock::now();
    if (!alone_since || reaches_majority(now)) alone_since = time;
    if (time - *alone_since > kPatience)
      throw Failure(EX_TEMPFAIL, "No node has taken over, because no majority is running.");
    leader = now.text("leader");
    return now.integer("term") > term && now.flag("serving");
  });
  if (!name.empty() && leader != name)
    throw Failure(EX_TEMPFAIL, "node " + leader + " has taken over instead");
  if (call.is_verbose()) print_out("Node {} leads.\n", printable(leader));
}

void add_node(const Invocation& call, const std::string& name) {
  const std::string address = call.words.size() > 3 ? call.words[3] : "";
  call.ask("PUT", "cluster/nodes/" + percent_encode(name),
           server::json_object([&](JsonWriter& out) { out.field("address", address); }));
  if (call.is_verbose())
    print_out("Node {} fetches the data, and votes once it has it, whether you wait or not ...\n",
              printable(name));
  std::fflush(stdout);
  await_cluster(call, [&](const JsonFields& now) {
    const auto node = find_member(now, name);
    return node && node->flag("votes");
  });
}

void remove_node(const Invocation& call, const std::string& name) {
  const std::string path =
      "cluster/nodes/" + percent_encode(name) + (call.has("yes") ? "?force=true" : "");
  try {
    call.ask("DELETE", path);
  } catch (const Failure& refusal) {
    if (!std::string_view(refusal.what()).ends_with("hand over first")) throw;
    hand_over_to(call, "");
    call.ask("DELETE", path);
  }
  await_cluster(call, [&](const JsonFields& now) {
    return !find_member(now, name) || (now.text("node") == name && now.text("role") == "removed");
  });
  if (call.is_verbose()) print_out("Node {} is removed, and can be stopped.\n", printable(name));
}

void stop_cluster(const Invocation& call) {
  if (call.has("url"))
    throw Failure(EX_USAGE, "`cluster stop` works only on the host of a node, without --url.");
  const JsonFields cluster = call.get("cluster");
  if (cluster.text("name").empty())
    throw Failure(EX_USAGE, "This broker is not in a cluster. Run `leveretctl shutdown`.");
  if (cluster.text("role") == "joining" || cluster.text("role") == "removed")
    throw Failure(EX_UNAVAILABLE, "This node is not a member. Run the command on a member.");
  stop_and_wait(call, call.has("force") ? "cluster/stop?force=true" : "cluster/stop");
  if (call.is_verbose()) print_out("This node has stopped, and has told the others to stop.\n");
  for (const JsonFields& node : cluster.objects("nodes")) {
    if (node.text("role") != "copy" && !node.flag("reachable"))
      print_out("Node {} was not reachable. If it runs, stop it there.\n", cell_text(node, "name"));
  }
}

void run_cluster(const Invocation& call) {
  const std::string& action = call.words[1];
  const std::size_t count = call.words.size();
  if (action == "status" && count == 2) return show_cluster(call);
  if (action == "handover" && count <= 3)
    return hand_over_to(call, count == 3 ? call.words[2] : "");
  if (action == "stop" && count == 2) return stop_cluster(call);
  if (action == "add" && count >= 3) return add_node(call, call.words[2]);
  if (action == "remove" && count == 3) return remove_node(call, call.words[2]);
  if (action == "recover")
    throw Failure(EX_USAGE,
                  "leveretctl cannot recover a cluster, because it only talks to running nodes. "
                  "Stop this node, then run `leveret cluster recover --from-this-node`");
  throw Failure(EX_USAGE,
                "Usage: cluster status | add NODE [ADDRESS] | remove NODE [--yes] | handover "
                "[NODE] [--force] | stop [--force]");
}

void forget_node(const Invocation& call) {
  const std::string& name = call.words[1];
  remove_node(call, name.substr(name.find('@') + 1));
}

void set_cluster_name(const Invocation& call) {
  put_json(call, "cluster-name", [&](JsonWriter& out) { out.field("name", call.words[1]); });
}

}  // namespace

CommandGroup cluster_commands() {
  std::vector<Command> commands{
      {.usage = "cluster status|add|remove|handover|stop [NODE] [ADDRESS]",
       .summary = "Show, change or stop the cluster",
       .description =
           "`cluster status` lists the nodes and warm standbys, and how far each is "
           "behind.\n`cluster add NODE [ADDRESS]` adds a node that runs with an empty data "
           "directory. The node fetches the data, and then votes.\n`cluster remove NODE` removes a "
           "node.\n`cluster handover [NODE]` makes another node the leader.\n`cluster stop` stops "
           "all nodes, and keeps the transient messages.",
       .example = "cluster handover b",
       .options = {kForceRemovalOption, kForceHandoverOption},
       .run = run_cluster},
      {.usage = "cluster_status",
       .summary = "Show the cluster in rabbitmqctl's format",
       .description = "`cluster status` has more detail.",
       .example = "cluster_status",
       .announcement = "Cluster status of node {n}",
       .run = print_cluster_status},
      {.usage = "forget_cluster_node NODE",
       .summary = "Remove a node from the cluster",
       .description = "The same as `cluster remove`. NODE may start with `rabbit@`.",
       .example = "forget_cluster_node rabbit@c",
       .options = {kForceRemovalOption},
       .announcement = "Removing node {1} from the cluster",
       .run = forget_node},
      {.usage = "set_cluster_name NAME",
       .summary = "Set the name that the broker reports",
       .description = "Clients and the management UI show this name.",
       .example = "set_cluster_name shop-eu",
       .announcement = "Setting cluster name to {1}",
       .run = set_cluster_name},
  };
  return {"Cluster", std::move(commands)};
}

}  // namespace leveret::ctl
