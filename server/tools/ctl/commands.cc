#include "server/tools/ctl/commands.h"

#include <array>
#include <cstddef>
#include <cstdio>

#include "config/rabbitmq/compatible_version.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/command_table.h"
#include "server/tools/ctl/help/help.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/rabbitmqadmin/rabbitmqadmin.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

void check_argument_count(const Invocation& call, const Command& command) {
  const std::string_view usage = command.usage;
  const std::size_t minimum = split_words(split_at(usage, '[').first, " ").size();
  const std::size_t maximum = usage.ends_with("...]") ? SIZE_MAX : split_words(usage, " ").size();
  if (call.words.size() >= minimum && call.words.size() <= maximum) return;
  throw Failure(EX_USAGE,
                fmt::format("Too {} arguments.\nUsage: {}\nExample: {}",
                            call.words.size() < minimum ? "few" : "many", usage, command.example));
}

// Scripts for rabbitmqctl pass options that do not apply, so most of those are ignored. Ignoring
// these would make a command change or delete more than the user has asked for.
void refuse_unsupported_restrictions(const Invocation& call, const Command& command) {
  const auto refuse = [&](const char* option) {
    if (call.has(option) && !command.has_option(option))
      throw Failure(EX_USAGE,
                    fmt::format("{} has no --{}, so nothing was done.", call.words[0], option));
  };
  refuse("dry-run");
  const bool is_destructive = command.has_option("yes") || command.name() == "unbind";
  if (command.has_option("filter") || is_destructive) {
    for (const char* option : {"rule", "reason", "source", "to", "route"}) refuse(option);
  }
  if (!is_destructive) return;
  refuse("filter");
  refuse("count");
}

// A command that is meant for another broker must not run on this one.
void check_node_name(const Invocation& call) {
  if (!call.has("node") || call.words[0] == "wait" || call.words[0] == "await_startup") return;
  const std::string node = call.get("process").text("node");
  const std::string name(split_at(node, '@').first);
  if (has_word(std::array{node, name, name + "@localhost"}, call.option("node"))) return;
  throw Failure(EX_UNAVAILABLE,
                fmt::format("This is node {}, not {}. Use --url to reach another node.", node,
                            call.option("node")));
}

void run_command(const Invocation& call, const CommandTable& table, std::string_view program) {
  if (call.has("version"))
    return print_out("{}\n",
                     call.as_rabbitmq_tool ? kRabbitmqVersion : "leveretctl " LEVERET_VERSION);
  if (call.words.empty()) return print_help(table, program, "");
  if (call.words[0] == "help")
    return print_help(table, program, call.words.size() > 1 ? call.words[1] : "");
  if (call.has("help")) return print_help(table, program, call.words[0]);
  const Command& command = require_command(table, call.words[0]);
  check_argument_count(call, command);
  refuse_unsupported_restrictions(call, command);
  check_node_name(call);
  call.announce(command.announcement);
  command.run(call);
}

}  // namespace

int run_command_line(std::string_view program, const std::vector<std::string>& arguments) {
  if (program.ends_with("rabbitmqadmin")) return run_rabbitmqadmin(arguments);
  try {
    Invocation call(arguments);
    call.as_rabbitmqctl = program.ends_with("rabbitmqctl");
    call.as_rabbitmq_tool =
        call.as_rabbitmqctl || program.find("rabbitmq-", program.rfind('/') + 1) != program.npos;
    if (program.ends_with("rabbitmq-plugins")) {
      run_command(call, plugin_command_table(), "rabbitmq-plugins");
    } else {
      run_command(call, command_table(), "leveretctl");
    }
    return std::fflush(stdout) == 0 ? 0 : EX_IOERR;
  } catch (const std::exception& error) {
    std::fflush(stdout);
    const auto* failure = dynamic_cast<const Failure*>(&error);
    const int code = failure != nullptr ? failure->code : EX_DATAERR;
    print_err("{}{}\n", code == kExitCancelled ? "" : "Error:\n", error.what());
    return code;
  }
}

}  // namespace leveret::ctl
