#include <cstdint>
#include <fmt/format.h>
#include <utility>

#include "config/model/setting_table.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

constexpr const char* kPolicyColumns = "vhost name pattern apply-to definition priority";
constexpr CommandOption kPriorityOption{
    "priority", "NUMBER", "If several policies match, the highest priority wins. Default: 0."};
constexpr CommandOption kApplyToOption{"apply-to", "KIND",
                                       "One of `all`, `queues`, `classic_queues`, `quorum_queues`, "
                                       "`streams` and `exchanges`. Default: `all`."};

std::string policy_path(const Invocation& call) {
  return call.words[0].ends_with("operator_policy") ? "operator-policies/{v}/{1}"
                                                    : "policies/{v}/{1}";
}

// One line for each key of the definition that looks like a misspelt policy key.
std::string policy_key_suggestions(const JsonFields& definition) {
  std::vector<std::string> keys;
  for (const config::Setting& row : config::all_settings()) {
    if (!row.policy.what.empty()) keys.emplace_back(row.key());
  }
  std::string lines;
  for (const auto& [key, value] : definition.all()) {
    if (config::find_policy_key(key) == nullptr)
      lines +=
          fmt::format("\n'{}' is not a policy key.{}", printable(key), did_you_mean(key, keys));
  }
  return lines;
}

// A lower length limit or TTL drops messages as soon as the policy applies.
void confirm_policy_change(const Invocation& call, const BodyWriter& write_change) {
  if (!needs_confirmation(call)) return;
  const JsonFields preview = post_json(call, policy_path(call) + "/preview", write_change);
  if (preview.integer("lost") > 0) {
    confirm(fmt::format("This change drops {}{} from their queues. Continue?",
                        preview.flag("lost_is_bound") ? "up to " : "",
                        count_of(preview.integer("lost"), "message")));
  }
  if (preview.integer("expiring") > 0) {
    confirm(fmt::format("This change lets {} expire when unused, with all messages. Continue?",
                        count_of(preview.integer("expiring"), "queue")));
  }
}

void set_policy(const Invocation& call) {
  const auto priority = whole_number<std::int32_t>(call.option("priority", "0"));
  if (!priority) throw Failure(EX_USAGE, "--priority must be a number.");
  const JsonFields definition =
      parse_json_object(call.words[3], "The policy definition", R"('{"max-length":1000}')");
  const auto write_policy = [&](JsonWriter& out) {
    out.field("pattern", call.words[2]).field("definition", definition.all());
    out.field("priority", priority).field("apply-to", call.option("apply-to", "all"));
  };
  try {
    confirm_policy_change(call, write_policy);
    put_json(call, policy_path(call), write_policy);
  } catch (const Failure& failure) {
    std::string message = failure.what();
    while (message.ends_with('\n')) message.pop_back();
    throw Failure(failure.code, message + policy_key_suggestions(definition));
  }
}

void clear_policy(const Invocation& call) {
  // The preview's 404 would not say that the policy is missing.
  if (needs_confirmation(call)) call.get(policy_path(call));
  confirm_policy_change(call, [](JsonWriter& out) { out.field("delete", true); });
  call.ask("DELETE", policy_path(call));
}

}  // namespace

CommandGroup policy_commands() {
  std::vector<Command> commands{
      {.usage = "list_policies",
       .summary = "List the policies of a vhost",
       .description = "`list_queues name policy` shows which policy applies to each queue.",
       .example = "list_policies -p shop",
       .announcement = R"(Listing policies for vhost "{v}")",
       .run = list_handler("policies/{v}", kPolicyColumns)},
      {.usage = "set_policy NAME PATTERN JSON",
       .summary = "Create or replace a policy",
       .description = "The policy applies the settings in JSON to the queues and exchanges whose "
                      "names match the regular expression PATTERN. On a terminal, it asks first if "
                      "the change would drop messages.",
       .example = R"(set_policy short '^jobs' '{"max-length":1000}' --apply-to queues)",
       .options = {kPriorityOption, kApplyToOption, kYesOption},
       .announcement =
           R"(Setting policy "{1}" for pattern "{2}" to "{3}" with priority "{p}" for vhost "{v}")",
       .run = set_policy},
      {.usage = "clear_policy NAME",
       .summary = "Delete a policy",
       .description = "Another policy may then apply. On a terminal, it asks first if that would "
                      "drop messages.",
       .example = "clear_policy short",
       .options = {kYesOption},
       .announcement = R"(Clearing policy "{1}" on vhost "{v}")",
       .run = clear_policy},
      {.usage = "list_operator_policies",
       .summary = "List the operator policies of a vhost",
       .description = "The columns are those of `list_policies`.",
       .example = "list_operator_policies -p shop",
       .announcement = R"(Listing operator policies for vhost "{v}")",
       .run = list_handler("operator-policies/{v}", kPolicyColumns)},
      {.usage = "set_operator_policy NAME PATTERN JSON",
       .summary = "Create or replace an operator policy",
       .description = "An operator policy sets limits that arguments and ordinary policies cannot "
                      "exceed. The command works like `set_policy`.",
       .example = R"(set_operator_policy cap '.*' '{"max-length":100000}' --apply-to queues)",
       .options = {kPriorityOption, kApplyToOption, kYesOption},
       .announcement = R"(Setting operator policy "{1}" for vhost "{v}")",
       .run = set_policy},
      {.usage = "clear_operator_policy NAME",
       .summary = "Delete an operator policy",
       .description = "Works like `clear_policy`.",
       .example = "clear_operator_policy cap",
       .options = {kYesOption},
       .announcement = R"(Clearing operator policy "{1}" on vhost "{v}")",
       .run = clear_policy},
  };
  return {"Policies", std::move(commands)};
}

}  // namespace leveret::ctl
