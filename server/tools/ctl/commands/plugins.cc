#include "config/plugins.h"

#include <algorithm>
#include <fmt/format.h>
#include <span>
#include <utility>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/table.h"

// The commands of rabbitmq-plugins. Built-in plugins are always enabled, so none needs a broker.

namespace leveret::ctl {
namespace {

constexpr CommandOption kOfflineOption{"offline", "", "Ignored."};
constexpr CommandOption kOnlineOption{"online", "", "Ignored."};

void require_built_in(const Invocation& call) {
  for (const std::string& name : std::span(call.words).subspan(1)) {
    if (has_word(config::kBuiltInPlugins, name)) continue;
    throw Failure(call.words[0] == "is_enabled" ? EX_UNAVAILABLE : EX_SOFTWARE,
                  "{:plugins_not_found, [:" + name + "]}\nThis plugin is not built into Leveret.");
  }
  if (call.is_verbose())
    print_out("These plugins are built in and enabled:\n  {}\n",
              fmt::join(config::kBuiltInPlugins, "\n  "));
}

void list_plugins(const Invocation& call) {
  const bool names_only = call.has("minimal") || has_word(call.words, "-m");
  const auto part = std::find_if(call.words.begin() + 1, call.words.end(),
                                 [](const std::string& word) { return !word.starts_with('-'); });
  for (const std::string_view name : config::kBuiltInPlugins) {
    if (part != call.words.end() && name.find(*part) == name.npos) continue;
    print_out("{}{}{}\n", names_only ? "" : "[E*] ", name, names_only ? "" : " " LEVERET_VERSION);
  }
}

void disable_plugins(const Invocation& call) {
  for (const std::string& name : call.words) {
    if (has_word(config::kBuiltInPlugins, name))
      print_err(
          "{} is built in and stays on; `management: off` and `metrics: off` in the "
          "configuration close those ports\n",
          name);
  }
}

}  // namespace

CommandGroup plugin_commands() {
  std::vector<Command> commands{
      {.usage = "list [PART...]",
       .summary = "List the built-in plugins",
       .description = "PART limits the list to the names that contain it.",
       .example = "list shovel",
       .options = {{"minimal", "", "Print only the names."},
                   {"enabled", "", "Ignored, because all built-in plugins are enabled."}},
       .run = list_plugins},
      {.usage = "enable PLUGIN [PLUGIN...]",
       .summary = "Succeed if the plugins are built in",
       .description = "Built-in plugins are always enabled. Any other plugin makes the command "
                      "fail with exit code 70.",
       .example = "enable rabbitmq_management",
       .options = {kOfflineOption, kOnlineOption},
       .run = require_built_in},
      {.usage = "set [PLUGIN...]",
       .summary = "Same as enable",
       .description = "No plugin is disabled.",
       .example = "set rabbitmq_management",
       .options = {kOfflineOption, kOnlineOption},
       .run = require_built_in},
      {.usage = "is_enabled PLUGIN [PLUGIN...]",
       .summary = "Check that the plugins are built in",
       .description = "The exit code is 69 if one is not.",
       .example = "is_enabled rabbitmq_shovel",
       .run = require_built_in},
      {.usage = "disable PLUGIN [PLUGIN...]",
       .summary = "Do nothing",
       .description = "A built-in plugin stays enabled, and the command prints a warning.",
       .example = "disable rabbitmq_prometheus",
       .options = {kOfflineOption, kOnlineOption},
       .run = disable_plugins},
  };
  return {"Plugins", std::move(commands)};
}

}  // namespace leveret::ctl
