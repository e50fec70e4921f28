#include "config/plugins.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fmt/format.h>
#include <fstream>
#include <span>
#include <system_error>
#include <utility>

#include "config/listener_kinds.h"
#include "config/rabbitmq/enabled_plugins.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/table.h"

// The commands of rabbitmq-plugins. MQTT, STOMP and the event exchange are switched in the file
// enabled_plugins, and the other built-in plugins are always enabled. So no command needs a broker.

namespace leveret::ctl {
namespace {

constexpr CommandOption kOfflineOption{"offline", "", "Do not print the reminder to restart."};
constexpr CommandOption kOnlineOption{"online", "", "Fail if the change needs a restart."};

config::EnabledPlugins read_plugin_list() {
  return config::read_enabled_plugins(config::usual_rabbitmq_conf());
}

// Returns the built-in plugins, and the optional ones if `with_disabled` or if enabled.
std::vector<std::string_view> known_plugins(const config::EnabledPlugins& list,
                                            bool with_disabled) {
  std::vector<std::string_view> all(config::kBuiltInPlugins.begin(), config::kBuiltInPlugins.end());
  for (const config::ListenerKind& kind : config::kListenerKinds) {
    if (!kind.plugin.empty() && (with_disabled || list.enables(kind.plugin)))
      all.push_back(kind.plugin);
  }
  if (with_disabled || list.enables(config::kEventExchangePlugin))
    all.push_back(config::kEventExchangePlugin);
  std::sort(all.begin(), all.end());
  return all;
}

void require_known_plugins(const Invocation& call, int exit_code) {
  for (const std::string& name : std::span(call.words).subspan(1)) {
    if (has_word(config::kBuiltInPlugins, name) || config::is_optional_plugin(name)) continue;
    throw Failure(exit_code,
                  "{:plugins_not_found, [:" + name + "]}\nThis plugin is not built into Leveret.");
  }
}

void print_enabled_plugins(const Invocation& call) {
  if (call.is_verbose())
    print_out("These plugins are built in and enabled:\n  {}\n",
              fmt::join(known_plugins(read_plugin_list(), /*with_disabled=*/false), "\n  "));
}

// Writes `names` to the file if that turns a plugin on or off.
void change_plugin_list(const Invocation& call, const config::EnabledPlugins& before,
                        const std::vector<std::string>& names) {
  const config::EnabledPlugins after{before.source, names};
  if (known_plugins(before, false) == known_plugins(after, false)) return;
  if (before.source == config::EnabledPlugins::kVariable)
    throw Failure(EX_SOFTWARE, before.source + " is set and replaces the file. Change it instead.");
  if (call.has("online")) {
    throw Failure(
        EX_SOFTWARE,
        "Leveret reads the list of plugins only when it starts. Use --offline, then restart it.");
  }
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(before.source).parent_path(), ignored);
  // The file is often mounted into a container, where it cannot be replaced by a rename.
  std::ofstream file(before.source);
  file << fmt::format("[{}].\n", fmt::join(names, ","));
  file.close();
  if (!file) {
    throw Failure(EX_SOFTWARE,
                  fmt::format("Cannot write {}: {}. Run this as a user who may write the file.",
                              before.source, std::generic_category().message(errno)));
  }
  if (!call.has("offline")) {
    print_err(
        "{} is changed. Restart the broker to apply it. The broker reads this file in a container, "
        "or with a rabbitmq.conf; otherwise, use `listeners` or `event_exchange` in "
        "leveret.yaml.\n",
        before.source);
  }
}

// A new file begins with the plugins whose ports are open anyway, so the broker does not warn.
std::vector<std::string> listed_plugins(const config::EnabledPlugins& list) {
  return list.names.value_or(
      std::vector<std::string>{"rabbitmq_management", "rabbitmq_prometheus"});
}

void enable_plugins(const Invocation& call) {
  require_known_plugins(call, EX_SOFTWARE);
  const config::EnabledPlugins before = read_plugin_list();
  std::vector<std::string> names = listed_plugins(before);
  if (call.words[0] == "set") std::erase_if(names, config::is_optional_plugin);
  for (const std::string& name : std::span(call.words).subspan(1)) {
    if (!has_word(names, name)) names.push_back(name);
  }
  change_plugin_list(call, before, names);
  print_enabled_plugins(call);
}

void check_plugins_enabled(const Invocation& call) {
  require_known_plugins(call, EX_UNAVAILABLE);
  const config::EnabledPlugins list = read_plugin_list();
  for (const std::string& name : call.words) {
    if (config::is_optional_plugin(name) && !list.enables(name))
      throw Failure(EX_UNAVAILABLE, "Plugin " + name + " is not enabled in " + list.source + ".");
  }
  print_enabled_plugins(call);
}

void list_plugins(const Invocation& call) {
  const bool names_only = call.has("minimal") || has_word(call.words, "-m");
  const bool enabled_only =
      call.has("enabled") || has_word(call.words, "-e") || has_word(call.words, "-E");
  const auto part = std::find_if(call.words.begin() + 1, call.words.end(),
                                 [](const std::string& word) { return !word.starts_with('-'); });
  const config::EnabledPlugins list = read_plugin_list();
  for (const std::string_view name : known_plugins(list, !enabled_only)) {
    if (part != call.words.end() && name.find(*part) == name.npos) continue;
    const char* mark = config::is_optional_plugin(name) && !list.enables(name) ? "[  ] " : "[E*] ";
    print_out("{}{}{}\n", names_only ? "" : mark, name, names_only ? "" : " " LEVERET_VERSION);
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
  const config::EnabledPlugins before = read_plugin_list();
  std::vector<std::string> names = listed_plugins(before);
  // As in RabbitMQ, a plugin that depends on a disabled one is disabled too.
  std::erase_if(names, [&call](const std::string& name) {
    const std::string_view required = config::plugin_required_by(name);
    return (config::is_optional_plugin(name) && has_word(call.words, name)) ||
           (!required.empty() && has_word(call.words, required));
  });
  change_plugin_list(call, before, names);
  for (const std::string& name : call.words) {
    if (config::is_optional_plugin(name) && has_word(names, "ALL"))
      throw Failure(EX_SOFTWARE, name + " stays enabled, because " + before.source + " lists ALL.");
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
                   {"enabled", "", "List only the enabled plugins."}},
       .run = list_plugins},
      {.usage = "enable PLUGIN [PLUGIN...]",
       .summary = "Enable a plugin for the next start",
       .description = "The plugins of MQTT, STOMP and the event exchange are added to the file "
                      "enabled_plugins. The "
                      "other built-in plugins are always enabled. Any other plugin makes the "
                      "command fail with exit code 70.",
       .example = "enable --offline rabbitmq_mqtt",
       .options = {kOfflineOption, kOnlineOption},
       .run = enable_plugins},
      {.usage = "set [PLUGIN...]",
       .summary = "Enable only these optional plugins",
       .description =
           "The plugins of MQTT, STOMP and the event exchange that are not named are disabled.",
       .example = "set --offline rabbitmq_stomp",
       .options = {kOfflineOption, kOnlineOption},
       .run = enable_plugins},
      {.usage = "is_enabled PLUGIN [PLUGIN...]",
       .summary = "Check that the plugins are enabled",
       .description = "The exit code is 69 if one is not.",
       .example = "is_enabled rabbitmq_shovel",
       .run = check_plugins_enabled},
      {.usage = "disable PLUGIN [PLUGIN...]",
       .summary = "Disable a plugin for the next start",
       .description = "This applies to MQTT, STOMP and the event exchange. Any other built-in "
                      "plugin stays enabled, and the command prints a warning.",
       .example = "disable --offline rabbitmq_mqtt",
       .options = {kOfflineOption, kOnlineOption},
       .run = disable_plugins},
  };
  return {"Plugins", std::move(commands)};
}

}  // namespace leveret::ctl
