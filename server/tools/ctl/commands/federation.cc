#include <fmt/format.h>
#include <utility>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/table.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

void list_federation_links(const Invocation& call) {
  const char* columns = call.as_rabbitmq_tool || call.wants_json()
                            ? "exchange upstream_exchange queue upstream_queue type vhost upstream "
                              "id status local_connection uri last_changed=timestamp error"
                            : "vhost type name upstream status forwarded id error";
  Columns shown = split_words(columns, " ");
  if (call.is_interactive() || (call.wants_json() && !call.as_rabbitmq_tool))
    shown.insert(shown.end() - 1, "maker");
  print_table(
      call, shown,
      call.list(call.has("only-down") ? "federation-links/state/down" : "federation-links"));
}

void restart_link_by_id(const Invocation& call) {
  for (const JsonFields& link : call.list("federation-links")) {
    if (link.text("id") != call.words[1]) continue;
    call.ask("DELETE", "federation-links/vhost/" + percent_encode(link.text("vhost")) + "/{1}/" +
                           percent_encode(link.text("node")) + "/restart");
    return;
  }
  throw Failure(
      EX_UNAVAILABLE,
      fmt::format(
          "No federation link has the id '{}'. The command federation_status lists the ids.",
          printable(call.words[1])));
}

void start_all_links(const Invocation& call) {
  for (const JsonFields& parameter : call.list("global-parameters")) {
    if (parameter.text("name") == "links_stopped")
      call.ask("DELETE", "global-parameters/links_stopped");
  }
}

}  // namespace

CommandGroup federation_commands() {
  std::vector<Command> commands{
      {.usage = "federation_status",
       .summary = "List the federation links and their status",
       .description = "Covers all vhosts. The column `error` says why a link is not running.",
       .example = "federation_status --only-down",
       .options = {{"only-down", "", "List only the links that are not running."}},
       .announcement = "Listing federation links",
       .run = list_federation_links},
      {.usage = "restart_federation_link ID",
       .summary = "Restart a federation link",
       .description = "The link connects again, and keeps its backlog on the upstream. "
                      "`federation_status` shows the ID.",
       .example = "restart_federation_link 5f3a9c1e",
       .announcement = "Restarting federation link {1}",
       .run = restart_link_by_id},
      {.usage = "start_links",
       .summary = "Start all shovels and links after a restore",
       .description = "Ends the effect of `leveret --restore FILE --stop-links`. A shovel that was "
                      "stopped individually stays stopped.",
       .example = "start_links",
       .announcement = "Starting shovels and federation links",
       .run = start_all_links},
  };
  return {"Federation", std::move(commands)};
}

}  // namespace leveret::ctl
