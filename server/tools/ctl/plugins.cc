#include "config/plugins.h"

#include <algorithm>
#include <fmt/format.h>
#include <span>
#include <string>
#include <string_view>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands.h"

// What is built in is always on, so none of this needs a broker.

namespace leveret::ctl {
namespace {

void require_built_in(const Invocation& call) {
  for (const std::string& name : std::span(call.words).subspan(1)) {
    if (has_word(config::kBuiltInPlugins, name)) continue;
    throw Failure(call.words[0] == "is_enabled" ? EX_UNAVAILABLE : EX_SOFTWARE,
                  "{:plugins_not_found, [:" + name + "]}\nLeveret has nothing like it.");
  }
  if (call.is_verbose())
    fmt::print("These plugins are built in and enabled:\n  {}\n",
               fmt::join(config::kBuiltInPlugins, "\n  "));
}

void list_plugins(const Invocation& call) {
  const bool bare = call.has("minimal") || has_word(call.words, "-m");
  const auto part = std::find_if(call.words.begin() + 1, call.words.end(),
                                 [](const std::string& word) { return !word.starts_with('-'); });
  for (const std::string_view name : config::kBuiltInPlugins) {
    if (part != call.words.end() && name.find(*part) == name.npos) continue;
    fmt::print("{}{}{}\n", bare ? "" : "[E*] ", name, bare ? "" : " " LEVERET_VERSION);
  }
}

void disable_plugins(const Invocation& call) {
  for (const std::string& name : call.words) {
    if (has_word(config::kBuiltInPlugins, name))
      fmt::print(stderr,
                 "{} is built in and stays on; `management: off` and `metrics: off` in the "
                 "configuration close those ports\n",
                 name);
  }
}

}  // namespace

Commands plugin_commands() {
  return {
      {"enable PLUGIN [PLUGIN...]", "", require_built_in},
      {"set [PLUGIN...]", "", require_built_in},
      {"is_enabled PLUGIN [PLUGIN...]", "", require_built_in},
      {"disable PLUGIN [PLUGIN...]", "", disable_plugins},
      {"list [PART...]", "", list_plugins},
  };
}

}  // namespace leveret::ctl
