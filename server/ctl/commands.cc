#include "server/ctl/commands.h"

#include <cstddef>
#include <cstdio>
#include <fmt/format.h>
#include <map>

#include "config/words.h"

namespace leveret::ctl {
namespace {

void run_command(const Invocation& call) {
  std::map<std::string_view, Command> all;
  for (const auto table : {change_commands, list_commands, node_commands}) {
    for (const Command& command : table())
      all.emplace(config::split_at(command.usage, ' ').first, command);
  }
  if (call.words.empty() || call.words[0] == "help" || call.has("help")) {
    fmt::print(
        "Usage: leveretctl [-q] [-s] [-p VHOST] [-t SECONDS] [--formatter table|json|csv]\n"
        "                  [--data-dir DIR | --url URL [--ca FILE]] COMMAND\n\n");
    for (const auto& [name, command] : all) fmt::print("  {}\n", command.usage);
    return;
  }
  const auto known = all.find(call.words[0]);
  if (known == all.end())
    throw Failure(EX_USAGE, "Command '" + call.words[0] + "' not found; try help");
  const std::string_view usage = known->second.usage;
  const std::size_t least = config::split_words(config::split_at(usage, '[').first, " ").size();
  const std::size_t most =
      usage.ends_with("...]") ? SIZE_MAX : config::split_words(usage, " ").size();
  if (call.words.size() < least || call.words.size() > most)
    throw Failure(EX_USAGE, fmt::format("Usage: {}", usage));
  // A command that is meant for another broker must not be carried out on this one.
  if (call.has("node")) {
    const std::string node = call.get("process").text("node");
    if (node != call.option("node") && !node.starts_with(call.option("node") + "@"))
      throw Failure(EX_UNAVAILABLE, "this is node " + node + "; others need --url");
  }
  call.announce(known->second.announcement);
  known->second.run(call);
}

}  // namespace

int run_command_line(const std::vector<std::string>& arguments) {
  try {
    run_command(Invocation(arguments));
    return std::fflush(stdout) == 0 ? 0 : EX_IOERR;
  } catch (const std::exception& error) {
    std::fflush(stdout);
    std::fprintf(stderr, "Error:\n%s\n", error.what());
    const auto* failure = dynamic_cast<const Failure*>(&error);
    return failure != nullptr ? failure->code : EX_DATAERR;
  }
}

}  // namespace leveret::ctl
