#include "server/tools/ctl/commands/message_selection.h"

#include <fmt/format.h>
#include <string_view>

#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

constexpr std::string_view kFilterExample = R"(--filter '{"contains":"A-1042"}')";

}  // namespace

JsonFields parse_filter(const Invocation& call) {
  return parse_json_object(call.option("filter"), "--filter", kFilterExample);
}

JsonFields parse_nonempty_filter(const Invocation& call) {
  JsonFields filter = parse_filter(call);
  if (!call.has("filter")) return filter;
  for (const auto& [key, value] : filter.all()) {
    const bool matches_all = (key == "contains" || key == "headers") && value.payload.empty();
    if (!matches_all) return filter;
  }
  throw Failure(EX_USAGE, fmt::format("--filter is empty and would match every message, so nothing "
                                      "was done. Leave it out to take all messages.\nExample: {}",
                                      kFilterExample));
}

void warn_of_undecided(const JsonFields& response) {
  if (!response.has("undecided")) return;
  print_err("Warning: skipped {} as too large for this rule.\n",
            count_of(response.integer("undecided"), "message"));
}

}  // namespace leveret::ctl
