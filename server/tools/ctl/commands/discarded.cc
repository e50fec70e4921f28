#include <cstdint>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <string>
#include <utility>
#include <vector>

#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/commands/message_selection.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"
#include "server/tools/ctl/views/views.h"

namespace leveret::ctl {
namespace {

CommandOptions with_discard_selection(const CommandOptions& others) {
  CommandOptions options{
      {"reason", "REASON", "Only messages that were discarded for this reason, such as `purged`."},
      {"source", "NAME", "Only messages that this queue or exchange has discarded."},
      {"rule", "RULE", "Only messages that match this content rule."},
      {"filter", "JSON", "Only messages that match this filter, as for `peek`."}};
  options.insert(options.end(), others.begin(), others.end());
  return options;
}

void write_discard_filter(JsonWriter& out, const Invocation& call) {
  const JsonFields filter = parse_nonempty_filter(call);
  out.object("filter", [&] {
    for (const auto& [key, value] : filter.all()) out.field(key, value);
    if (call.has("reason")) out.field("discard_reason", call.option("reason"));
    if (call.has("source")) out.field("discard_source", call.option("source"));
    if (call.has("rule")) out.field("rule", call.option("rule"));
  });
}

// A user's queue may have the name of the broker's own, and must not be taken for it.
void require_discarded_queue(const Invocation& call) {
  const auto count_nothing = [](JsonWriter& out) { out.field("count", 0); };
  if (post_json(call, "discarded/{v}/summary", count_nothing).flag("kept")) return;
  throw Failure(EX_UNAVAILABLE,
                call.fill("Vhost '{v}' does not keep discarded messages. That needs `discarded` in "
                          "the configuration, and no other queue named 'leveret.discarded'."));
}

JsonFields ask_about_discarded(const Invocation& call, const char* activity,
                               const std::string& path, const BodyWriter& write) {
  require_discarded_queue(call);
  const ProgressLine progress(call, fmt::format("{} discarded messages", activity));
  return post_json(call, path, [&](JsonWriter& out) {
    write_discard_filter(out, call);
    write(out);
  });
}

void list_discarded_groups(const Invocation& call) {
  const JsonFields summary =
      ask_about_discarded(call, "Counting", "discarded/{v}/summary", [](JsonWriter&) {});
  const Rows groups = summary.objects("groups");
  print_table(call, {"reason", "kind", "source", "messages", "bytes"}, groups);
  if (groups.empty()) call.announce("No discarded messages were found.");
  if (summary.flag("more"))
    print_err("There are too many sources to count. Use --reason, --source or --rule.\n");
  warn_of_undecided(summary);
}

void peek_discarded_messages(const Invocation& call) {
  const JsonFields answer = ask_about_discarded(
      call, "Searching", "queues/{v}/leveret.discarded/peek", [&](JsonWriter& out) {
        if (call.has("count")) out.field("count", call.count_limit());
      });
  const Rows messages = answer.objects("messages");
  if (call.is_interactive()) {
    for (const JsonFields& message : messages) print_out("{}\n", describe_message(message));
  } else {
    print_table(call,
                {"id", "reason=discard.reason", "source=discard.source", "exchange", "routing_key",
                 "properties", "payload_encoding", "payload"},
                messages);
  }
  if (messages.empty()) call.announce("No discarded messages were found.");
  if (answer.flag("more")) call.announce("There are more messages. Use --count or --rule.");
  warn_of_undecided(answer);
}

JsonFields request_restore(const Invocation& call, std::uint64_t count, bool dry_run) {
  const std::string action = call.has("to") ? "move" : "redrive";
  return ask_about_discarded(call, dry_run ? "Counting" : "Restoring",
                             "queues/{v}/leveret.discarded/" + action, [&](JsonWriter& out) {
                               out.field("dry_run", dry_run);
                               if (count != UINT64_MAX) out.field("count", count);
                               if (call.has("route")) out.field("route", true);
                               if (call.has("to")) out.field("destination", call.option("to"));
                             });
}

void restore_discarded_messages(const Invocation& call) {
  if (call.has("to") && call.has("route"))
    throw Failure(EX_USAGE, "Use either --to or --route. Nothing was done.");
  std::uint64_t count = call.count_limit();
  if (needs_confirmation(call)) {
    const std::int64_t matched = request_restore(call, count, /*dry_run=*/true).integer("matched");
    if (matched > 0)
      confirm(call.fill("Restore " + count_of(matched, "message") + " in vhost '{v}'?"));
    // More messages may be discarded while the question is open.
    count = static_cast<std::uint64_t>(matched);
  }
  const JsonFields result = request_restore(call, count, call.has("dry-run"));
  Rows restored;
  std::vector<std::string> problems;
  for (JsonFields& row : result.objects("destinations")) {
    if (!row.has("problem")) {
      restored.push_back(std::move(row));
      continue;
    }
    problems.push_back(fmt::format("Could not restore {}: {}.",
                                   count_of(row.integer("matched"), "message"),
                                   cell_text(row, "problem")));
  }
  print_table(call, {"queue", "restored=done"}, restored);
  if (result.integer("matched") == 0) call.announce("No discarded messages were found.");
  if (call.has("dry-run")) call.announce("This was a dry run: nothing has changed.");
  warn_of_undecided(result);
  if (problems.empty()) return;
  throw Failure(EX_UNAVAILABLE,
                fmt::format("{}\nThey stay in 'leveret.discarded'. Fix the cause and run the "
                            "command again, or choose another queue with --to.",
                            fmt::join(problems, "\n")));
}

}  // namespace

CommandGroup discarded_message_commands() {
  std::vector<Command> commands{
      {.usage = "list_discarded",
       .summary = "Count discarded messages by reason and source",
       .description = "The source is the queue that had the message, or the exchange that could "
                      "not route it. The broker keeps such messages if the configuration has "
                      "`discarded`. Only administrators can read them.",
       .example = "list_discarded --reason expired",
       .options = with_discard_selection({}),
       .run = list_discarded_groups},
      {.usage = "peek_discarded",
       .summary = "Show discarded messages, oldest first",
       .description = "The messages stay in the queue `leveret.discarded`.",
       .example = "peek_discarded --rule 'body.order = 1042'",
       .options = with_discard_selection(
           {{"count", "NUMBER", "Show at most this many messages. Default: 10. Maximum: 1000."}}),
       .run = peek_discarded_messages},
      {.usage = "restore_discarded",
       .summary = "Return discarded messages to their queues",
       .description =
           "Each message goes to the end of the queue that discarded it. A message that reached no "
           "queue is routed again. If its queue is missing or full, or no binding matches, the "
           "message stays and the command fails. On a terminal, it asks first.",
       .example = "restore_discarded --reason purged --source orders",
       .options = with_discard_selection(
           {{"route", "", "Route every message again. All matching queues get a copy."},
            {"to", "QUEUE", "Put the messages into this queue instead."},
            {"count", "NUMBER", "Take at most this many messages, oldest first."},
            {"dry-run", "", "Show where the messages would go, and change nothing."},
            kYesOption}),
       .run = restore_discarded_messages},
  };
  return {"Discarded messages", std::move(commands)};
}

}  // namespace leveret::ctl
