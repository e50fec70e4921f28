#include <algorithm>
#include <fmt/format.h>
#include <iterator>
#include <utility>

#include "protocol/base/url.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace retained_commands {
namespace {

constexpr std::size_t kPageMessages = 10'000;
constexpr std::size_t kPayloadBytesShown = 100;

// `path` ends where a query parameter can follow. `list` is the field that has the rows.
Rows read_pages(const Invocation& call, std::string_view path, const char* list) {
  const std::size_t most = call.count_limit();
  Rows rows;
  std::string after;
  do {
    const JsonFields page =
        call.get(fmt::format("{}truncate={}&count={}&after={}", path, kPayloadBytesShown,
                             std::min(kPageMessages, most - rows.size()), percent_encode(after)));
    Rows messages = page.objects(list);
    std::move(messages.begin(), messages.end(), std::back_inserter(rows));
    after = page.text_or("next");
  } while (!after.empty() && rows.size() < most);
  return rows;
}

void list_retained(const Invocation& call) {
  const char* path = call.words.size() > 1 ? "retained/{v}/{1}?" : "retained/{v}?";
  print_table(call,
              {"topic", "qos", "expires_in_ms", "payload_bytes", "payload_encoding", "payload"},
              read_pages(call, path, "messages"));
}

void list_tree_level(const Invocation& call) {
  const char* path = call.words.size() > 1 ? "retained-tree/{v}?prefix={1}&" : "retained-tree/{v}?";
  print_table(call, {"branch", "topic", "qos", "payload_bytes", "payload_encoding", "payload"},
              read_pages(call, path, "entries"));
}

JsonFields request_deletion(const Invocation& call, bool dry_run) {
  return JsonFields::parse(
      call.ask("DELETE", fmt::format("retained/{{v}}/{{1}}?dry_run={}", dry_run)).body);
}

void delete_retained(const Invocation& call) {
  const bool dry_run = call.has("dry-run");
  if (!dry_run && needs_confirmation(call)) {
    if (const std::int64_t count = request_deletion(call, true).integer("deleted"); count > 0) {
      confirm(fmt::format("Delete {} in vhost '{}'?", count_of(count, "retained message"),
                          call.fill("{v}")));
    }
  }
  const JsonFields result = request_deletion(call, dry_run);
  if (call.wants_json()) {
    print_out("{}\n", plain_text({'F', result.all().bytes()}));
  } else {
    print_out("{} {}.\n", dry_run ? "Would delete" : "Deleted",
              count_of(result.integer("deleted"), "retained message"));
  }
  if (const std::int64_t forbidden = result.integer("forbidden"); forbidden > 0) {
    throw Failure(EX_NOPERM, fmt::format("The user's topic permissions do not allow deleting {}.",
                                         count_of(forbidden, "other retained message")));
  }
}

}  // namespace
}  // namespace retained_commands

CommandGroup retained_message_commands() {
  std::vector<Command> commands{
      {.usage = "list_retained [FILTER]",
       .summary = "List the retained MQTT messages of a vhost",
       .description = "`FILTER` is an MQTT topic filter. The default is `#`, which does not match "
                      "topics that begin with `$`. The list is sorted by topic, and shows the "
                      "first 100 bytes of each payload.",
       .example = "list_retained 'sensors/+/temperature'",
       .options = {{"count", "N", "List at most this many messages."}},
       .announcement = "Listing retained messages in vhost '{v}'",
       .run = retained_commands::list_retained},
      {.usage = "list_retained_tree [PREFIX]",
       .summary = "List one level of the tree of retained topics",
       .description = "Each row is a topic with its value, or a branch that has further levels. "
                      "Give a branch as `PREFIX` to see what is below it.",
       .example = "list_retained_tree sensors/",
       .options = {{"count", "N", "List at most this many rows."}},
       .announcement = "Listing retained topics in vhost '{v}'",
       .run = retained_commands::list_tree_level},
      {.usage = "delete_retained FILTER",
       .summary = "Delete retained MQTT messages by topic filter",
       .description = "Subscribers are not notified. On a terminal, it asks first.",
       .example = "delete_retained 'sensors/hall-2/#'",
       .options = {{"dry-run", "", "Only count the messages that would be deleted."}, kYesOption},
       .run = retained_commands::delete_retained},
  };
  return {"Retained MQTT messages", std::move(commands)};
}

}  // namespace leveret::ctl
