#include "server/tools/ctl/running_plugins.h"

#include <algorithm>
#include <array>

#include "config/listener_kinds.h"
#include "config/rabbitmq/enabled_plugins.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/commands/handlers.h"

namespace leveret::ctl {

std::optional<RunningPlugins> ask_running_plugins(const Invocation& call) {
  if (call.has("url")) return std::nullopt;
  try {
    RunningPlugins running;
    const std::string own_name = call.get("process").text("node");
    for (const JsonFields& node : call.list("nodes?columns=name,config_files")) {
      if (!running.configuration_file.empty() && node.text("name") != own_name) continue;
      for (const std::string& file : node.words("config_files")) running.configuration_file = file;
    }
    if (call.get("configuration").has("event_exchange"))
      running.names.emplace_back(config::kEventExchangePlugin);
    const Rows listeners = own_listeners(call);
    for (const config::ListenerKind& kind : config::kListenerKinds) {
      // A listener for http/web-mqtt counts for rabbitmq_web_mqtt, and for rabbitmq_mqtt too.
      std::string protocol(split_at(kind.plugin, '_').second);
      std::ranges::replace(protocol, '_', '-');
      const auto serves = [&](const JsonFields& it) {
        return it.text("protocol").find(protocol) != std::string::npos;
      };
      if (!protocol.empty() && std::ranges::any_of(listeners, serves))
        running.names.emplace_back(kind.plugin);
    }
    return running;
  } catch (const Failure&) {
    return std::nullopt;
  }
}

std::string reload_plugins(const Invocation& call) {
  constexpr const char* kPath = "configuration/reload";
  for (const char* body : {R"({"dry_run":true})", "{}"}) {
    const auto response = call.send("POST", kPath, body);
    if (response.status != 409) call.require_success(response, kPath);
    for (const JsonFields& node : JsonFields::parse(response.body).objects("nodes")) {
      // Each node has its own list, so one that is down does not matter.
      if (node.text("result") == "unreachable") continue;
      for (const JsonFields& item : node.objects("plan")) {
        const std::string action = item.text("action");
        if (action == "error") return item.text("text");
        if (!has_word(std::array{"warning", "keep", "skip", "restart"}, action) &&
            item.text("text").find(" listener on port ") == std::string::npos)
          return "the configuration has other changes too; see `leveretctl reload --dry-run`";
      }
    }
  }
  return "";
}

}  // namespace leveret::ctl
