#include <utility>

#include "config/model/link_sections.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

void list_link_parameters(const Invocation& call) {
  Rows rows;
  for (const config::LinkSection& section : config::kLinkSections) {
    for (JsonFields& row : call.list(std::string("parameters/") + section.component + "/{v}"))
      rows.push_back(std::move(row));
  }
  print_table(call, {"component", "name", "value"}, rows);
}

}  // namespace

CommandGroup parameter_commands() {
  std::vector<Command> commands{
      {.usage = "shovel_status",
       .summary = "List the shovels and their state",
       .description = "Covers all vhosts. The column `reason` says why a shovel is not running.",
       .example = "shovel_status",
       .announcement = "Listing shovels",
       .run = list_handler("shovels", "vhost name state src_uri dest_uri forwarded reason")},
      {.usage = "restart_shovel NAME",
       .summary = "Restart a shovel",
       .description = "The shovel connects to its source and its destination again.",
       .example = "restart_shovel jobs",
       .announcement = "Restarting shovel {1}",
       .run = delete_handler("shovels/vhost/{v}/{1}/restart")},
      {.usage = "delete_shovel NAME",
       .summary = "Delete a shovel",
       .description = "Its source and destination queues stay.",
       .example = "delete_shovel jobs",
       .announcement = "Deleting shovel {1}",
       .run = delete_handler("shovels/vhost/{v}/{1}")},
      {.usage = "list_parameters",
       .summary = "List the runtime parameters of a vhost",
       .description = "Prints shovels, federation upstreams and upstream sets as they were set, "
                      "including passwords.",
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
