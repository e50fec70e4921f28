#include "server/tools/ctl/command_table.h"

#include <algorithm>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {

bool Command::has_option(std::string_view option_name) const {
  return std::any_of(options.begin(), options.end(),
                     [&](const CommandOption& option) { return option.name == option_name; });
}

std::vector<std::string> Command::all_columns() const {
  return split_words(fmt::format("{} {}", default_columns, extra_columns), " ");
}

const CommandTable& command_table() {
  static const CommandTable table{
      diagnosis_commands(),      message_commands(),          discarded_message_commands(),
      queue_commands(),          connection_commands(),       user_commands(),
      vhost_commands(),          policy_commands(),           parameter_commands(),
      federation_commands(),     definition_commands(),       health_commands(),
      cluster_commands(),        upgrade_commands(),          node_commands(),
      mqtt_and_stomp_commands(), retained_message_commands(), shell_commands()};
  return table;
}

const CommandTable& plugin_command_table() {
  static const CommandTable table{plugin_commands()};
  return table;
}

const CommandOptions& global_options() {
  static const CommandOptions options{
      {"vhost", "VHOST", "The vhost to work in. Default: `/`.", 'p'},
      {"data-dir", "DIRECTORY",
       "The data directory of a broker on this host. Default: `LEVERET_DATA_DIR`."},
      {"url", "URL",
       "The management URL of any broker, such as `http://USER:PASSWORD@HOST:15672`. Default: "
       "`LEVERET_URL`."},
      {"ca", "FILE", "With an https URL, trust the CA certificates in this file."},
      {"cert", "FILE", "With an https URL, present this client certificate."},
      {"key", "FILE", "The private key for `--cert`."},
      {"insecure", "", "With an https URL, do not verify the broker's certificate."},
      {"node", "NODE", "Fail unless the broker has this node name.", 'n'},
      {"timeout", "SECONDS", "How long to wait for the broker, or `infinity`. Default: 60.", 't'},
      {"formatter", "table|pretty_table|json|csv", "The output format. Default: `table`."},
      {"quiet", "", "Do not print informational lines or progress.", 'q'},
      {"silent", "", "The same as `--quiet` with `--no-table-headers`.", 's'},
      {"no-table-headers", "", "Do not print the header line of a table."},
      {"longnames", "", "Ignored. Accepted for scripts that were written for RabbitMQ.", 'l'},
      {"erlang-cookie", "COOKIE", "Ignored, like `--longnames`."},
      {"help", "", "Show the help for the command.", 'h'},
      {"version", "", "Print the version of this program."}};
  return options;
}

CommandOptions all_options() {
  CommandOptions options = global_options();
  for (const CommandTable* table : {&command_table(), &plugin_command_table()}) {
    for (const CommandGroup& group : *table) {
      for (const Command& command : group.commands)
        options.insert(options.end(), command.options.begin(), command.options.end());
    }
  }
  // Only `leveret cluster recover` takes it. It is accepted so that the error can say so.
  options.push_back({"from-this-node", "", ""});
  return options;
}

std::optional<CommandOption> find_option(std::string_view argument) {
  const bool is_short = argument.size() == 2 && argument[0] == '-';
  if (!is_short && !argument.starts_with("--")) return std::nullopt;
  for (const CommandOption& option : all_options()) {
    if (is_short ? option.letter == argument[1] : option.name == argument.substr(2)) return option;
  }
  return std::nullopt;
}

const Command* find_command(const CommandTable& table, std::string_view name) {
  for (const CommandGroup& group : table) {
    for (const Command& command : group.commands) {
      if (command.name() == name || (!name.empty() && command.alias == name)) return &command;
    }
  }
  return nullptr;
}

const Command& require_command(const CommandTable& table, std::string_view name) {
  if (const Command* command = find_command(table, name)) return *command;
  const std::string message = fmt::format("Command '{}' not found.", printable(name));
  for (const MissingCommands& missing : missing_commands()) {
    if (has_word(split_words(missing.names, " "), name))
      throw Failure(EX_USAGE, fmt::format("{} {}", message, missing.advice));
  }
  throw Failure(EX_USAGE, message + did_you_mean(name, command_names(table)) +
                              " The command `help` lists all commands.");
}

std::vector<std::string> command_names(const CommandTable& table) {
  std::vector<std::string> names;
  for (const CommandGroup& group : table) {
    for (const Command& command : group.commands) names.emplace_back(command.name());
  }
  return names;
}

const std::vector<MissingCommands>& missing_commands() {
  static const std::vector<MissingCommands> missing{
      {"restore",
       "A backup is restored while the broker is stopped. Run `leveret --restore FILE --data-dir "
       "DIRECTORY` with an empty directory."},
      {"set_log_level", "Set `logging.level` in the configuration file, and run `reload`."},
      {"start_shovel", "`restart_shovel` starts a shovel that was stopped."},
      {"log_tail log_tail_stream log_location",
       "`status` names the log file. The management UI shows the latest lines."},
      {"set_vm_memory_high_watermark set_disk_free_limit",
       "Set the limit in the section `limits` of the configuration file, and run `reload`."},
      {"environment",
       "The management UI and `GET /api/configuration` show the configuration in effect."},
      {"memory_breakdown report", "Use `status`."},
      {"list_unresponsive_queues", "Use `attention` to find queues that have a problem."},
      {"quorum_status stream_status", "All queues share one log. Use `cluster status`."},
      {"observer", "Use `top`."},
      {"is_booting", "Use `check_running` or `await_startup`."},
      {"join_cluster",
       "Configure the section `cluster` on the new node, and run `cluster add` on a member."},
      {"force_boot force_reset",
       "If a cluster has lost its majority permanently, stop a node and run `leveret cluster "
       "recover --from-this-node` there."},
      {"change_cluster_node_type rename_cluster_node update_cluster_nodes sync_queue "
       "cancel_sync_queue grow shrink add_member delete_member",
       "Every node of a Leveret cluster stores all data. Use `cluster` to change the members."},
      {"suspend_listeners resume_listeners",
       "`stop_app` and `start_app` are similar, but `stop_app` also closes the open connections."},
      {"eval_file exec force_gc encode decode erlang_version erlang_cookie_hash "
       "runtime_thread_stats",
       "Leveret does not run on Erlang."}};
  return missing;
}

}  // namespace leveret::ctl
