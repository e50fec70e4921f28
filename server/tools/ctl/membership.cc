#include "server/tools/ctl/membership.h"

#include <string>

namespace leveret::ctl {

Membership::Membership(const Invocation& call) {
  // A stop hook's timeout can be a week, which must not be spent on a process that hangs.
  const Invocation prompt = call.with_timeout_at_most(std::chrono::minutes(1));
  const server::HttpResponse response = prompt.send("GET", "cluster");
  // A single broker after stop_app.
  if (response.status == 503 && JsonFields::parse(response.body).text_or("error") == "stopped")
    return;
  prompt.require_success(response, "cluster");
  const JsonFields cluster = JsonFields::parse(response.body);
  const std::string role = cluster.text("role");
  has_cluster = role != "source" && role != "copy";
  if (role == "joining" || role == "removed" || role == "copy") return;
  serves = cluster.flag("serving");
  leads = role == "leader";
  for (const JsonFields& node : cluster.objects("nodes")) {
    if (!has_cluster || node.text("role") == "copy") continue;
    const bool is_self = node.text("name") == cluster.text("node");
    if (!is_self && node.flag("reachable")) ++online_nodes;
    if (!node.flag("votes")) continue;
    ++voters;
    if (is_self) {
      votes = true;
      is_current = node.flag("is_current");
    } else {
      if (node.flag("is_current")) ++current_others;
      if (node.flag("reachable")) ++reachable_others;
    }
  }
}

}  // namespace leveret::ctl
