#include <utility>

#include "config/model/link_sections.h"
#include "protocol/base/url.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

// Hides the login password of a URI, and the password of its TLS key.
std::string masked_uri(Url uri) {
  constexpr const char* kMask = "REDACTED";
  for (auto& [key, value] : uri.query) {
    if (key == "password") value = kMask;
  }
  std::string text = uri.scheme + "://";
  if (uri.user)
    text += percent_encode(*uri.user) + (uri.password.empty() ? "@" : fmt::format(":{}@", kMask));
  return text + uri.authority() + uri.path +
         (uri.query.empty() ? "" : "?" + encode_query(uri.query));
}

void write_masked(JsonWriter& out, const protocol::FieldValue& value) {
  if (const auto table = value.table()) {
    out.object([&] {
      for (const auto& entry : *table) {
        JsonWriter inner;
        write_masked(inner, entry.value);
        out.field(entry.name, JsonWriter::Raw{inner.take()});
      }
    });
  } else if (const auto items = value.array()) {
    out.array([&] {
      for (const protocol::FieldValue& item : *items) write_masked(out, item);
    });
  } else if (const auto uri = parse_url(value.string().value_or(""));
             uri && (!uri->password.empty() || uri->query.contains("password"))) {
    out.value(masked_uri(*uri));
  } else {
    out.value(value);
  }
}

JsonFields with_masked_passwords(const JsonFields& row) {
  JsonWriter out;
  write_masked(out, {'F', row.all().bytes()});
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

void stop_shovel_and_wait(const Invocation& call) {
  constexpr const char* kPath = "shovels/vhost/{v}/{1}";
  call.ask("POST", "shovels/vhost/{v}/{1}/stop");
  wait_with_progress(call, "Waiting for the shovel to forward its messages", [&] {
    const server::HttpResponse response = call.send("GET", kPath);
    // A policymaker may stop a shovel, but needs the tag monitoring to read its state.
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
       .description = "Covers all vhosts. The column `reason` says why a shovel is not running.",
       .example = "shovel_status",
       .announcement = "Listing shovels",
       .run = list_handler("shovels", "vhost name state src_uri dest_uri forwarded reason")},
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
