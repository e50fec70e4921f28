#include "config/plugins.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fstream>
#include <set>
#include <span>
#include <sys/stat.h>
#include <system_error>
#include <thread>
#include <utility>

#include "config/listener_kinds.h"
#include "config/rabbitmq/enabled_plugins.h"
#include "config/rabbitmq/rabbitmq_conf.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/membership.h"
#include "server/tools/ctl/running_plugins.h"
#include "server/tools/ctl/table.h"

// The commands of rabbitmq-plugins. The file enabled_plugins keeps the names as they were given. It
// switches MQTT, STOMP and the event exchange, and the other built-in plugins are always enabled.

namespace leveret::ctl {
namespace {

constexpr CommandOption kOfflineOption{"offline", "",
                                       "Change only the file, and not a running broker."};
constexpr CommandOption kOnlineOption{"online", "", "Fail if no broker is running."};

config::EnabledPlugins read_plugin_list(const Invocation& call) {
  const std::string file = ask_running_plugins(call).value_or(RunningPlugins()).configuration_file;
  const bool is_beside =
      config::named_rabbitmq_conf().empty() && file.starts_with('/') && file.ends_with(".conf");
  return config::read_enabled_plugins(is_beside ? file : config::usual_rabbitmq_conf());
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

bool has_plugin(std::string_view name) {
  return has_word(config::kBuiltInPlugins, name) || config::is_optional_plugin(name);
}

[[noreturn]] void refuse_plugin(const std::string& name, int exit_code) {
  throw Failure(exit_code,
                "{:plugins_not_found, [:" + name + "]}\nThis plugin is not built into Leveret.");
}

void print_enabled_plugins(const Invocation& call) {
  if (call.is_verbose())
    print_out("These plugins are built in and enabled:\n  {}\n",
              fmt::join(known_plugins(read_plugin_list(call), /*with_disabled=*/false), "\n  "));
}

void write_plugin_list(const config::EnabledPlugins& before, const std::vector<std::string>& names,
                       std::string_view heading = "") {
  if (before.source == config::EnabledPlugins::kVariable)
    throw Failure(EX_SOFTWARE, before.source + " is set and replaces the file. Change it instead.");
  // The broker usually runs as another user, and does not start if it cannot read the file.
  ::umask(S_IWGRP | S_IWOTH);
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(before.source).parent_path(), ignored);
  // The file is often mounted into a container, where it cannot be replaced by a rename.
  std::ofstream file(before.source);
  file << heading << fmt::format("[{}].\n", fmt::join(names, ","));
  file.close();
  if (!file) {
    throw Failure(EX_SOFTWARE,
                  fmt::format("Cannot write {}: {}. Run this as a user who may write the file.",
                              before.source, std::generic_category().message(errno)));
  }
}

// For a change that switches nothing. It must close no listener, and a read-only file is no error.
void record_plugin_list(const Invocation& call, const config::EnabledPlugins& before,
                        std::vector<std::string> names) {
  const bool is_record =
      before.recorded && std::ranges::none_of(names, [&](const std::string& name) {
        return config::is_optional_plugin(name) && has_word(call.words, name);
      });
  if (is_record) std::erase_if(names, config::is_optional_plugin);
  try {
    write_plugin_list(before, names, is_record ? config::EnabledPlugins::kRecordHeading : "");
  } catch (const Failure& failure) {
    print_err("The list of plugins is unchanged, which does not affect the broker. {}\n",
              failure.what());
  }
}

// Fails unless the running broker follows for each plugin that is named or has changed.
void apply_plugin_list(const Invocation& call, const config::EnabledPlugins& before,
                       const config::EnabledPlugins& after) {
  const auto find_pending = [&] {
    const RunningPlugins running = ask_running_plugins(call).value_or(RunningPlugins());
    std::vector<std::string_view> names = known_plugins(after, /*with_disabled=*/true);
    std::erase_if(names, [&](std::string_view name) {
      const bool wanted = after.enables(name);
      return !config::is_optional_plugin(name) || wanted == has_word(running.names, name) ||
             (wanted == before.enables(name) && !has_word(call.words, name));
    });
    return names;
  };
  if (find_pending().empty()) return;
  std::string reason = reload_plugins(call);
  // The leader needs a moment to learn of a follower's new listeners.
  constexpr int kPollsMax = 100;
  const bool is_delayed = reason.empty() && Membership(call).has_cluster;
  for (int i = 0; is_delayed && i < kPollsMax && !find_pending().empty(); ++i)
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  const std::vector<std::string_view> pending = find_pending();
  if (pending.empty()) return;
  if (pending == std::vector{config::kEventExchangePlugin}) reason = "it needs a restart";
  if (reason.empty()) reason = "its configuration file decides about these listeners";
  throw Failure(EX_SOFTWARE,
                fmt::format("{} is up to date, but the running broker has not switched {}: {}.",
                            after.source, fmt::join(pending, ", "), reason));
}

void change_plugin_list(const Invocation& call, const config::EnabledPlugins& before,
                        const std::vector<std::string>& names) {
  const config::EnabledPlugins after{before.source, names};
  const bool is_online = !call.has("offline") && ask_running_plugins(call);
  if (known_plugins(before, false) != known_plugins(after, false)) {
    if (call.has("online") && !is_online)
      throw Failure(EX_SOFTWARE, "No broker is running on this host. Use --offline.");
    write_plugin_list(before, names);
    if (!is_online && !call.has("offline"))
      print_err(
          "{} is changed. It applies at the next start in a container or with a rabbitmq.conf.\n",
          before.source);
  } else if (names != *before.names) {
    record_plugin_list(call, before, names);
  }
  if (is_online) apply_plugin_list(call, before, after);
}

// Without the file, this lists the plugins whose ports are open anyway, so that a new file closes
// none of them.
config::EnabledPlugins plugin_list_to_change(const Invocation& call) {
  config::EnabledPlugins list = read_plugin_list(call);
  if (list.names) return list;
  if (!list.recorded)
    list.recorded = std::vector<std::string>{"rabbitmq_management", "rabbitmq_prometheus"};
  list.names = list.recorded;
  const auto running = ask_running_plugins(call);
  if (running && running->configuration_file.ends_with(".conf"))
    list.names->insert(list.names->end(), running->names.begin(), running->names.end());
  return list;
}

void enable_plugins(const Invocation& call) {
  const config::EnabledPlugins before = plugin_list_to_change(call);
  std::vector<std::string> names = *before.names;
  if (call.words[0] == "set") names.clear();
  for (const std::string& name : std::span(call.words).subspan(1)) {
    if (!has_word(names, name)) names.push_back(name);
    if (has_plugin(name)) continue;
    // The broker runs with any name that is already listed, and `set` has to repeat those.
    if (!config::is_dispensable_plugin(name) && !has_word(*before.names, name))
      refuse_plugin(name, EX_SOFTWARE);
    print_err("Leveret has no {}, so this entry has no effect\n", name);
  }
  change_plugin_list(call, before, names);
  print_enabled_plugins(call);
}

void check_plugins_enabled(const Invocation& call) {
  const config::EnabledPlugins list = read_plugin_list(call);
  const auto running = ask_running_plugins(call);
  for (const std::string& name : std::span(call.words).subspan(1)) {
    if (!has_plugin(name)) refuse_plugin(name, EX_UNAVAILABLE);
    if (!config::is_optional_plugin(name)) continue;
    if (running && !has_word(running->names, name))
      throw Failure(EX_UNAVAILABLE, "Plugin " + name + " is not enabled in the running broker.");
    if (!running && !list.enables(name))
      throw Failure(EX_UNAVAILABLE, "Plugin " + name + " is not enabled in " + list.source + ".");
  }
  print_enabled_plugins(call);
}

void list_plugins(const Invocation& call) {
  const bool names_only = call.has("minimal") || has_word(call.words, "-m");
  const bool enabled_only = call.has("implicitly-enabled") || has_word(call.words, "-e");
  const bool listed_only = !enabled_only && (call.has("enabled") || has_word(call.words, "-E"));
  const auto part = std::find_if(call.words.begin() + 1, call.words.end(),
                                 [](const std::string& word) { return !word.starts_with('-'); });
  const config::EnabledPlugins list = plugin_list_to_change(call);
  std::set<std::string_view> names(list.names->begin(), list.names->end());
  const bool lists_all = names.erase("ALL") > 0;
  for (const std::string_view name : known_plugins(list, !enabled_only)) names.insert(name);
  for (const std::string_view name : names) {
    // RabbitMQ takes a regular expression, of which scripts use the anchors.
    if (part != call.words.end() && fmt::format("^{}$", name).find(*part) == name.npos) continue;
    const bool is_listed = lists_all || has_word(*list.names, name);
    if (listed_only && !is_listed) continue;
    const char* mark = config::is_optional_plugin(name) && !list.enables(name) ? "[  ] " : "[e*] ";
    if (is_listed) mark = has_plugin(name) ? "[E*] " : "[E ] ";
    print_out("{}{}{}\n", names_only ? "" : mark, name, names_only ? "" : " " LEVERET_VERSION);
  }
}

void disable_plugins(const Invocation& call) {
  for (const std::string& name : call.words) {
    if (name == config::kAmqp10Plugin)
      print_err("{} is built in and stays on; `amqp10: off` in a YAML file turns it off\n", name);
    else if (has_word(config::kBuiltInPlugins, name))
      print_err(
          "{} is built in and stays on; `management: off` and `metrics: off` in the "
          "configuration close those ports\n",
          name);
  }
  const config::EnabledPlugins before = plugin_list_to_change(call);
  std::vector<std::string> names = *before.names;
  // As in RabbitMQ, a plugin that depends on a disabled one is disabled too.
  std::erase_if(names, [&call](const std::string& name) {
    const std::string_view required = config::plugin_required_by(name);
    return has_word(call.words, name) || (!required.empty() && has_word(call.words, required));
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
                   {"enabled", "", "List only the plugins that were enabled by name. Also `-E`."},
                   {"implicitly-enabled", "",
                    "List those, and all others that are on. Also `-e`."}},
       .run = list_plugins},
      {.usage = "enable PLUGIN [PLUGIN...]",
       .summary = "Enable a plugin",
       .description =
           "Adds the names to the file enabled_plugins. A running broker opens the ports of MQTT "
           "and STOMP, but the event exchange needs a restart. A plugin that Leveret lacks is a "
           "warning if no client depends on it, and otherwise fails with exit code 70.",
       .example = "enable --offline rabbitmq_mqtt",
       .options = {kOfflineOption, kOnlineOption},
       .run = enable_plugins},
      {.usage = "set [PLUGIN...]",
       .summary = "Replace the list of enabled plugins",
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
       .summary = "Disable a plugin",
       .description =
           "Removes the names from the list. That turns off MQTT, STOMP and the event exchange. "
           "Any other built-in plugin stays on, and the command prints a warning.",
       .example = "disable --offline rabbitmq_mqtt",
       .options = {kOfflineOption, kOnlineOption},
       .run = disable_plugins},
  };
  return {"Plugins", std::move(commands)};
}

}  // namespace leveret::ctl
