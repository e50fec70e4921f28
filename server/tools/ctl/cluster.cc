#include <fmt/format.h>
#include <optional>

#include "server/tools/ctl/commands.h"

// `leveretctl cluster`, which `leveret cluster` is another name for.

namespace leveret::ctl {
namespace {

std::optional<JsonFields> member_named(const JsonFields& cluster, const std::string& name) {
  for (const JsonFields& node : cluster.objects("nodes")) {
    if (node.text("name") == name) return node;
  }
  return std::nullopt;
}

// A node that starts anew, as a former leader does, gives no answer for a moment.
void await_cluster(const Invocation& call,
                   const std::function<bool(const JsonFields&)>& condition) {
  call.poll_until([&] {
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
  if (call.wants_json()) return fmt::print("{}\n", text);
  const JsonFields cluster = JsonFields::parse(text);
  if (call.is_verbose() && !cluster.text("name").empty()) {
    fmt::print(
        "Cluster {}, term {}, {}; this is node {}: {}\n", cell_text(cluster, "name"),
        cluster.integer("term"),
        cluster.text("leader").empty() ? "no leader" : "led by " + cell_text(cluster, "leader"),
        cell_text(cluster, "node"), cell_text(cluster, "role"));
  } else if (call.is_verbose()) {
    fmt::print("No cluster; this is {}\n",
               cluster.text("role") == "copy" ? "a warm copy" : "a single broker");
  }
  if (call.is_verbose() && !cluster.text_or("preferred").empty())
    fmt::print("The preferred leader is node {}\n", cell_text(cluster, "preferred"));
  Columns columns{"name",          "address",      "role",      "votes",  "reachable",
                  "fetches_files", "bytes_behind", "ms_behind", "version"};
  // Scripts count columns, so new ones go to the end.
  if (!cluster.text("name").empty())
    columns.insert(columns.end(), {"is_current", "free_bytes", "differing_keys", "damage"});
  print_table(call, columns, cluster.objects("nodes"));
}

void hand_over_to(const Invocation& call, const std::string& name) {
  const std::int64_t term = call.get("cluster").integer("term");
  call.ask("POST", "cluster/handover/" + percent_encode(name));
  std::string leader;
  await_cluster(call, [&](const JsonFields& now) {
    leader = now.text("leader");
    return now.integer("term") > term && now.flag("serving");
  });
  if (!name.empty() && leader != name)
    throw Failure(EX_TEMPFAIL, "node " + leader + " has taken over instead");
  if (call.is_verbose()) fmt::print("Node {} leads.\n", printable(leader));
}

void add_node(const Invocation& call, const std::string& name) {
  const std::string address = call.words.size() > 3 ? call.words[3] : "";
  call.ask("PUT", "cluster/nodes/" + percent_encode(name),
           server::json_object([&](JsonWriter& out) { out.field("address", address); }));
  if (call.is_verbose())
    fmt::print("Node {} fetches the data, and votes once it has it, whether you wait or not ...\n",
               printable(name));
  std::fflush(stdout);
  await_cluster(call, [&](const JsonFields& now) {
    const auto node = member_named(now, name);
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
    return !member_named(now, name) || (now.text("node") == name && now.text("role") == "removed");
  });
  if (call.is_verbose()) fmt::print("Node {} is removed, and can be stopped.\n", printable(name));
}

void run_cluster(const Invocation& call) {
  const std::string& action = call.words[1];
  const std::size_t count = call.words.size();
  if (action == "status" && count == 2) return show_cluster(call);
  if (action == "handover" && count <= 3)
    return hand_over_to(call, count == 3 ? call.words[2] : "");
  if (action == "add" && count >= 3) return add_node(call, call.words[2]);
  if (action == "remove" && count == 3) return remove_node(call, call.words[2]);
  if (action == "recover")
    throw Failure(EX_USAGE,
                  "leveretctl cannot recover a cluster, because it only talks to running nodes. "
                  "Stop this node, then run `leveret cluster recover --from-this-node`");
  throw Failure(
      EX_USAGE,
      "Usage: cluster status | add NODE [ADDRESS] | remove NODE [--yes] | handover [NODE]");
}

void forget_node(const Invocation& call) {
  const std::string& name = call.words[1];
  remove_node(call, name.substr(name.find('@') + 1));
}

}  // namespace

Commands cluster_commands() {
  return {{"cluster status|add|remove|handover [NODE] [ADDRESS]", "", run_cluster},
          {"forget_cluster_node NODE", "Removing node {1} from the cluster", forget_node}};
}

}  // namespace leveret::ctl
