#include <algorithm>
#include <cstdint>
#include <fmt/format.h>
#include <string>
#include <utility>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

CommandOptions vhost_metadata_options() {
  return {{"description", "TEXT", "A description of the vhost."},
          {"tags", "TAGS", "Tags of the vhost, separated by commas."},
          {"default-queue-type", "classic|quorum|stream",
           "The type of queues that are declared without `x-queue-type`."}};
}

void put_vhost(const Invocation& call) {
  if (call.words[0] == "update_vhost_metadata") call.get("vhosts/{1}?disable_stats=true");
  put_json(call, "vhosts/{1}", [&](JsonWriter& out) {
    for (const char* key : {"description", "tags"}) {
      if (call.has(key)) out.field(key, call.option(key));
    }
    if (call.has("default-queue-type"))
      out.field("default_queue_type", call.option("default-queue-type"));
  });
}

void switch_tracing(const Invocation& call) {
  const bool on = call.words[0] == "trace_on";
  // The PUT alone would create a vhost whose name has a typo.
  call.get("vhosts/{v}?disable_stats=true");
  put_json(call, "vhosts/{v}", [on](JsonWriter& out) { out.field("tracing", on); });
  report_success(call, on ? "Trace enabled for vhost {v}" : "Trace disabled for vhost {v}");
}

void delete_vhost(const Invocation& call) {
  if (needs_confirmation(call)) {
    const JsonFields vhost = call.get("vhosts/{1}?columns=messages", EX_DATAERR);
    const auto messages = static_cast<std::int64_t>(vhost.count_or("messages", 0));
    if (messages > 0)
      confirm(
          fmt::format("Delete vhost '{}' with {}?", call.words[1], count_of(messages, "message")));
  }
  call.ask("DELETE", "vhosts/{1}", "", EX_DATAERR);
}

// rabbitmqctl prints the limits of one vhost as one line of JSON, which Ansible parses.
void list_vhost_limits(const Invocation& call) {
  const Rows rows = call.list(call.has("global") ? "vhost-limits" : "vhost-limits/{v}");
  if (!call.as_rabbitmqctl || call.has("global") || call.option("formatter", "table") != "table")
    return print_table(call, {"vhost", "limits=value"}, rows);
  print_out("{}\n", rows.empty() ? "" : cell_json(rows.front(), "value"));
}

void list_vhosts(const Invocation& call) {
  // The broker has to visit all queues for the sizes.
  const bool needs_stats = std::ranges::any_of(call.words, [](const std::string& word) {
    return word.find("message_bytes") != std::string::npos;
  });
  column_list_handler(needs_stats ? "vhosts" : "vhosts?disable_stats=true")(call);
}

}  // namespace

CommandGroup vhost_commands() {
  std::vector<Command> commands{
      {.usage = "list_vhosts [COLUMN...]",
       .summary = "List the vhosts",
       .description = "Separate the columns with spaces or commas.",
       .example = "list_vhosts name default_queue_type",
       .default_columns = "name",
       .extra_columns = "description tags tracing default_queue_type message_bytes max_bytes",
       .announcement = "Listing vhosts",
       .run = list_vhosts},
      {.usage = "add_vhost VHOST",
       .summary = "Create a vhost",
       .description = "Use `set_permissions` to give users access to it.",
       .example = "add_vhost shop --default-queue-type quorum",
       .options = vhost_metadata_options(),
       .announcement = R"(Adding vhost "{1}")",
       .run = put_vhost},
      {.usage = "update_vhost_metadata VHOST",
       .summary = "Change a vhost's description, tags or defaults",
       .description = "The vhost must exist.",
       .example = "update_vhost_metadata shop --tags production,eu",
       .options = vhost_metadata_options(),
       .announcement = R"(Updating metadata of vhost "{1}")",
       .run = put_vhost},
      {.usage = "delete_vhost VHOST",
       .summary = "Delete a vhost and everything in it",
       .description = "Deletes its queues, messages, exchanges, policies and permissions. On a "
                      "terminal, it asks first if the vhost has messages.",
       .example = "delete_vhost staging",
       .options = {kYesOption},
       .announcement = R"(Deleting vhost "{1}")",
       .run = delete_vhost},
      {.usage = "trace_on",
       .summary = "Turn tracing on in a vhost",
       .description =
           "The broker copies every publish and delivery to the exchange `amq.rabbitmq.trace`. "
           "This lowers the throughput. To see only samples, use `tail`.",
       .example = "trace_on -p shop",
       .announcement = R"(Starting tracing for vhost "{v}")",
       .run = switch_tracing},
      {.usage = "trace_off",
       .summary = "Turn tracing off in a vhost",
       .description = "Trace messages that are already in queues stay there.",
       .example = "trace_off -p shop",
       .announcement = R"(Stopping tracing for vhost "{v}")",
       .run = switch_tracing},
      {.usage = "list_vhost_limits",
       .summary = "List the limits of a vhost",
       .description =
           "Through the `rabbitmqctl` link, it prints one JSON object instead of a table.",
       .example = "list_vhost_limits -p shop",
       .options = {{"global", "", "List the limits of all vhosts."}},
       .announcement = R"(Listing limits for vhost "{v}")",
       .run = list_vhost_limits},
      {.usage = "set_vhost_limits JSON",
       .summary = "Set the limits of a vhost",
       .description =
           "JSON is an object with keys such as `max-connections`, `max-queues` and `max-bytes`.",
       .example = R"(set_vhost_limits -p shop '{"max-queues":500}')",
       .announcement = R"(Setting limits for vhost "{v}")",
       .run = parameter_handler("parameters/vhost-limits/{v}/limits", R"('{"max-queues":500}')")},
      {.usage = "clear_vhost_limits",
       .summary = "Remove all limits of a vhost",
       .description = "The limits of users stay.",
       .example = "clear_vhost_limits -p shop",
       .announcement = R"(Clearing limits for vhost "{v}")",
       .run = delete_handler("parameters/vhost-limits/{v}/limits")},
  };
  return {"Vhosts", std::move(commands)};
}

}  // namespace leveret::ctl
