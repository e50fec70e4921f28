#include <algorithm>
#include <utility>

#include "config/model/link_passwords.h"
#include "config/model/link_sections.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

JsonFields with_masked_passwords(const JsonFields& row) {
  JsonWriter out;
  const std::string masked = config::mask_passwords(row.all());
  out.value(protocol::FieldTable(masked));
  return JsonFields::parse(out.take());
}

void list_link_parameters(const Invocation& call) {
  // Configuration tools compare what rabbitmqctl prints with the URIs that they have set.
  const bool masks = is_terminal(stdout) && !call.as_rabbitmq_tool;
  Rows rows;
  for (const config::LinkSection& section : config::kLinkSections) {
    for (JsonFields& row : call.list(std::string("parameters/") + section.component + "/{v}"))
      rows.push_back(masks ? with_masked_passwords(row) : std::move(row));
  }
  print_table(call, {"component", "name", "value"}, rows);
}

void list_shovel_states(const Invocation& call) {
  Columns columns{"vhost", "name", "state", "src_uri", "dest_uri", "forwarded", "reason"};
  // Scripts read the reason as the rest of the line.
  if (call.is_interactive() || call.wants_json()) columns.insert(columns.end() - 1, "maker");
  print_table(call, columns, call.list("shovels"));
}

void stop_links_of_user(const Invocation& call) {
  const bool dry_run = call.has("dry-run");
  const std::string path = "users/{1}/stop-links" + fmt::format("?dry_run={}&allow_loss={}",
                                                                dry_run, call.has("allow-loss"));
  const Rows links = post_json(call, path, [](JsonWriter&) {}).objects("links");
  print_table(call, {"vhost", "component", "name", "backend=maker_backend", "stopped", "remark"},
              links);
  if (links.empty()) print_err("{}\n", call.fill(R"(User "{1}" has saved no shovel or upstream.)"));
  if (!dry_run &&
      !std::ranges::all_of(links, [](const JsonFields& it) { return it.flag("stopped"); }))
    throw Failure(EX_SOFTWARE, "Some links still run. The column `remark` says why.");
}

void stop_shovel_and_wait(const Invocation& call) {
  constexpr const char* kPath = "shovels/vhost/{v}/{1}";
  call.ask("POST", "shovels/vhost/{v}/{1}/stop");
  wait_with_progress(call, "Waiting for the shovel to forward its messages", [&] {
    const server::HttpResponse response = call.send("GET", kPath);
    // Up to release 0.4.0, a policymaker needs the tag monitoring to read the state.
    if (response.status == 401) return true;
    call.require_success(response, kPath);
    return JsonFields::parse(response.body).text("state") == "stopped";
  });
}

}  // namespace

CommandGroup parameter_commands() {
  std::vector<Command> commands{
      {.usage = "shovel_status",
       .summary = "List the shovels and their state",
       .description = "Covers all vhosts. The column `reason` says why a shovel is not running. On "
                      "a terminal and in JSON, `maker` is the user who has saved it.",
       .example = "shovel_status",
       .announcement = "Listing shovels",
       .run = list_shovel_states},
      {.usage = "stop_links_of USER",
       .summary = "Stop all links that a user has saved",
       .description = "Covers the shovels and federation upstreams of all vhosts. Use it when a "
                      "user has left. The definitions and local backlogs stay. A link runs again "
                      "when somebody saves it again.",
       .example = "stop_links_of kim",
       .options = {{"dry-run", "", "Only list the links."},
                   {"allow-loss", "", "Also stop a shovel whose backlog is then dropped."}},
       .run = stop_links_of_user},
      {.usage = "stop_shovel SHOVEL",
       .summary = "Stop a shovel without deleting it",
       .description = "Waits until the shovel has forwarded the messages that it holds, for up to "
                      "10 seconds. The shovel stays stopped until you change it or run "
                      "`restart_shovel`, also after a restart of the broker.",
       .example = "stop_shovel jobs",
       .announcement = "Stopping shovel {1}",
       .run = stop_shovel_and_wait},
      {.usage = "restart_shovel SHOVEL",
       .summary = "Restart a shovel, or start a stopped one",
       .description = "The shovel connects to its source and its destination again.",
       .example = "restart_shovel jobs",
       .announcement = "Restarting shovel {1}",
       .run = delete_handler("shovels/vhost/{v}/{1}/restart")},
      {.usage = "delete_shovel SHOVEL",
       .summary = "Delete a shovel",
       .description = "Its source and destination queues stay.",
       .example = "delete_shovel jobs",
       .announcement = "Deleting shovel {1}",
       .run = delete_handler("shovels/vhost/{v}/{1}")},
      {.usage = "list_parameters",
       .summary = "List the runtime parameters of a vhost",
       .description =
           "Prints shovels, federation upstreams and upstream sets. On a terminal, `leveretctl` "
           "hides the passwords in URIs. A pipe or a file gets them unchanged.",
       .example = "list_parameters -p shop",
       .announcement = R"(Listing runtime parameters for vhost "{v}")",
       .run = list_link_parameters},
      {.usage = "set_parameter COMPONENT NAME JSON",
       .summary = "Set a runtime parameter, such as a shovel",
       .description = "COMPONENT is `shovel`, `federation-upstream` or `federation-upstream-set`.",
       .example = R"x(set_parameter shovel jobs "$(cat shovel.json)")x",
       .announcement = R"(Setting runtime parameter "{2}")",
       .run = parameter_handler("parameters/{1}/{v}/{2}", R"('{"src-queue":"jobs", ...}')")},
      {.usage = "clear_parameter COMPONENT NAME",
       .summary = "Delete a runtime parameter",
       .description = "This deletes the shovel, or the federation links that use the parameter.",
       .example = "clear_parameter shovel jobs",
       .announcement = R"(Clearing runtime parameter "{2}")",
       .run = delete_handler("parameters/{1}/{v}/{2}")},
      {.usage = "list_global_parameters",
       .summary = "List the global parameters",
       .description = "Global parameters belong to no vhost.",
       .example = "list_global_parameters",
       .announcement = "Listing global runtime parameters",
       .run = list_handler("global-parameters", "name value")},
      {.usage = "set_global_parameter NAME JSON",
       .summary = "Set a global parameter",
       .description = "JSON can be any JSON value. A string needs its double quotes.",
       .example = R"(set_global_parameter site '"north"')",
       .announcement = R"(Setting global runtime parameter "{1}")",
       .run = parameter_handler("global-parameters/{1}", R"('"north"')")},
      {.usage = "clear_global_parameter NAME",
       .summary = "Delete a global parameter",
       .description = "Fails if the parameter does not exist.",
       .example = "clear_global_parameter site",
       .announcement = R"(Clearing global runtime parameter "{1}")",
       .run = delete_handler("global-parameters/{1}")},
  };
  return {"Shovels and parameters", std::move(commands)};
}

}  // namespace leveret::ctl
