#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/tools/ctl/invocation.h"

// The table of commands and options. The argument parser, `help`, shell completion, the man page
// and docs/cli.md all come from it. After a change, run server/tools/ctl/help/update-manual.sh.
// In all texts, `backticks` mark what the user types.

namespace leveret::ctl {

struct CommandOption {
  std::string_view name;  // without the dashes
  // The placeholder for the value, or the choices as "a|b". Empty: the option takes no value. All
  // commands that have an option of one name must agree on whether it takes a value.
  std::string_view value;
  std::string_view description;
  char letter = '\0';  // the short form, if there is one
};
using CommandOptions = std::vector<CommandOption>;
using CommandHandler = std::function<void(const Invocation&)>;

struct Command {
  std::string_view name() const { return usage.substr(0, usage.find(' ')); }
  bool has_option(std::string_view option_name) const;
  // The default columns, then the extra ones, in the format of table.h.
  std::vector<std::string> all_columns() const;

  // The name and the arguments. [ARGUMENT] is optional, and [ARGUMENT...] can be repeated.
  std::string_view usage;
  std::string_view summary;      // one line, without a full stop
  std::string_view description;  // complete sentences; a line feed starts a paragraph
  std::string_view example;      // a command line without the program's name
  CommandOptions options = {};
  // For the commands with [COLUMN...]: columns in the format of table.h, separated by spaces.
  std::string_view default_columns = {};
  std::string_view extra_columns = {};
  std::string_view alias = {};         // another name of the command
  std::string_view announcement = {};  // see Invocation::announce()
  CommandHandler run;
};

struct CommandGroup {
  std::string_view title;
  std::vector<Command> commands;
};
using CommandTable = std::vector<CommandGroup>;

// The commands of leveretctl, in the order in which the help lists them.
const CommandTable& command_table();
// The commands of the link rabbitmq-plugins.
const CommandTable& plugin_command_table();
// The options that every command takes.
const CommandOptions& global_options();
// The global options and those of all commands. A name can occur more than once.
CommandOptions all_options();

// Takes "--name" or "-n". Empty if no command has this option.
std::optional<CommandOption> find_option(std::string_view argument);

// Null if no command has this name or alias.
const Command* find_command(const CommandTable& table, std::string_view name);
// Throws a Failure that suggests what to use instead.
const Command& require_command(const CommandTable& table, std::string_view name);
std::vector<std::string> command_names(const CommandTable& table);

// Commands of RabbitMQ's tools that Leveret does not have, and commands that users expect.
struct MissingCommands {
  std::string_view names;  // separated by spaces
  std::string_view advice;
};
const std::vector<MissingCommands>& missing_commands();

}  // namespace leveret::ctl
