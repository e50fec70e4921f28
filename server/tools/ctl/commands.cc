#include "server/tools/ctl/commands.h"

#include <cstddef>
#include <cstdio>
#include <fmt/format.h>
#include <map>

#include "protocol/base/words.h"
#include "server/tools/ctl/rabbitmqadmin.h"

namespace leveret::ctl {
namespace {

std::map<std::string_view, Command> by_name(std::initializer_list<Commands (*)()> tables) {
  std::map<std::string_view, Command> all;
  for (const auto table : tables) {
    for (const Command& command : table()) all.emplace(split_at(command.usage, ' ').first, command);
  }
  return all;
}

void run_command(const Invocation& call, const std::map<std::string_view, Command>& all) {
  if (call.has("version")) return fmt::print("leveretctl " LEVERET_VERSION "\n");
  if (call.words.empty() || call.words[0] == "help" || call.has("help")) {
    fmt::print(
        "Usage: leveretctl [-q] [-s] [-p VHOST] [-t SECONDS] [--formatter FORMAT]\n"
        "                  [--data-dir DIR | --url URL [--ca FILE]] COMMAND\n"
        "FORMAT is table, pretty_table, json or csv. man leveretctl has all options.\n\n");
    for (const auto& [name, command] : all) fmt::print("  {}\n", command.usage);
    return;
  }
  const auto known = all.find(call.words[0]);
  if (known == all.end())
    throw Failure(EX_USAGE, "Command '" + call.words[0] + "' not found; try help");
  const std::string_view usage = known->second.usage;
  const std::size_t least = split_words(split_at(usage, '[').first, " ").size();
  const std::size_t most = usage.ends_with("...]") ? SIZE_MAX : split_words(usage, " ").size();
  if (call.words.size() < least || call.words.size() > most)
    throw Failure(EX_USAGE, fmt::format("Usage: {}", usage));
  constexpr std::array kWithDryRun{"copy", "import_definitions", "move", "redrive", "remove"};
  if (call.has("dry-run") && !has_word(kWithDryRun, call.words[0]))
    throw Failure(EX_USAGE, call.words[0] + " has no --dry-run, so nothing was done");
  // A command that is meant for another broker must not be carried out on this one.
  if (call.has("node") && call.words[0] != "wait" && call.words[0] != "await_startup") {
    const std::string node = call.get("process").text("node");
    const std::string name(split_at(node, '@').first);
    if (!has_word(std::array{node, name, name + "@localhost"}, call.option("node")))
      throw Failure(EX_UNAVAILABLE, "this is node " + node + "; others need --url");
  }
  call.announce(known->second.announcement);
  known->second.run(call);
}

}  // namespace

std::map<std::string_view, Command> all_commands() {
  return by_name({backup_commands, change_commands, cluster_commands, completion_commands,
                  eval_commands, list_commands, message_commands, node_commands, status_commands,
                  top_commands});
}

int run_command_line(std::string_view program, const std::vector<std::string>& arguments) {
  if (program.ends_with("rabbitmqadmin")) return run_rabbitmqadmin(arguments);
  try {
    Invocation call(arguments);
    call.as_rabbitmqctl = program.ends_with("rabbitmqctl");
    run_command(
        call, program.ends_with("rabbitmq-plugins") ? by_name({plugin_commands}) : all_commands());
    return std::fflush(stdout) == 0 ? 0 : EX_IOERR;
  } catch (const std::exception& error) {
    std::fflush(stdout);
    std::fprintf(stderr, "Error:\n%s\n", error.what());
    const auto* failure = dynamic_cast<const Failure*>(&error);
    return failure != nullptr ? failure->code : EX_DATAERR;
  }
}

}  // namespace leveret::ctl
