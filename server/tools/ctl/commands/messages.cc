#include <cstdint>
#include <fmt/format.h>
#include <optional>
#include <utility>

#include "protocol/base/words.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/commands/message_selection.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"
#include "server/tools/ctl/views/views.h"

namespace leveret::ctl {
namespace {

constexpr CommandOption kCountOption{
    "count", "NUMBER", "Take at most this many messages, from the front of the queue."};
constexpr CommandOption kFilterOption{
    "filter", "JSON",
    "Take only the messages that match every key of this JSON object. The keys are `ids`, "
    "`contains`, `routing_key`, `exchange`, `headers`, `rule`, `reason` and `died_in`."};
constexpr CommandOption kDryRunOption{"dry-run", "", "Count the messages, and change nothing."};

std::optional<std::uint64_t> parse_count(const Invocation& call) {
  if (!call.has("count")) return std::nullopt;
  // The broker checks the range.
  const auto count = whole_number<std::uint64_t>(call.option("count"));
  if (!count) throw Failure(EX_UNAVAILABLE, "--count must be a number.");
  return count;
}

void peek_queue(const Invocation& call) {
  const JsonFields answer = post_json(call, "queues/{v}/{1}/peek", [&](JsonWriter& out) {
    out.field("count", parse_count(call)).field("filter", parse_filter(call).all());
  });
  warn_of_undecided(answer);
  const Rows messages = answer.objects("messages");
  if (!call.is_interactive())
    return print_table(
        call, {"id", "exchange", "routing_key", "properties", "payload_encoding", "payload"},
        messages);
  for (const JsonFields& message : messages) print_out("{}\n", describe_message(message));
  if (messages.empty())
    call.announce(call.has("filter") ? "No ready message matches the filter."
                                     : "The queue has no ready messages.");
  if (answer.flag("more")) call.announce("There are more messages. Use --count or --filter.");
}

// The request reports nothing until it ends, so its progress is read from the queue that changes.
std::string action_progress(const Invocation& call, const std::string& action) {
  const bool is_copy = action == "copy";
  const JsonFields queue = call.get(is_copy ? "queues/{v}/{2}?columns=messages_ready"
                                            : "queues/{v}/{1}?columns=messages_ready");
  return count_of(queue.integer("messages_ready"), "message") +
         (is_copy ? " in the destination" : " left");
}

// `action` is move, copy, redrive or remove.
JsonFields request_action(const Invocation& call, const std::string& action,
                          std::optional<std::uint64_t> count, bool dry_run) {
  const JsonFields filter = parse_nonempty_filter(call);
  const Query activities{
      {"move", "Moving"}, {"copy", "Copying"}, {"redrive", "Redriving"}, {"remove", "Deleting"}};
  const std::string activity = dry_run ? "Counting" : value_or(activities, action);
  std::function<std::string()> detail;
  if (!dry_run) detail = [&] { return action_progress(call, action); };
  const ProgressLine progress(call, fmt::format("{} messages of '{}'", activity, call.words[1]),
                              detail);
  return post_json(call, "queues/{v}/{1}/" + action, [&](JsonWriter& out) {
    out.field("dry_run", dry_run).field("count", count).field("filter", filter.all());
    if (call.words.size() > 2) out.field("destination", call.words[2]);
  });
}

void print_action_sentences(const Invocation& call, const std::string& action, const Rows& rows) {
  const Query past_tense{
      {"move", "Moved"}, {"copy", "Copied"}, {"redrive", "Returned"}, {"remove", "Deleted"}};
  const Query infinitive{{"redrive", "return"}, {"remove", "delete"}};
  const std::string verb = call.has("dry-run") ? "Would " + value_or(infinitive, action, action)
                                               : value_or(past_tense, action);
  for (const JsonFields& row : rows) {
    const std::string destination = cell_text(row, "queue");
    print_out("{} {} from '{}'{}.\n", verb, count_of(row.integer("done"), "message"),
              printable(call.words[1]), destination.empty() ? "" : " to '" + destination + "'");
  }
}

void report_action(const Invocation& call, const std::string& action, const JsonFields& result) {
  warn_of_undecided(result);
  const Rows destinations = result.objects("destinations");
  const Rows rows = destinations.empty() ? Rows{result} : destinations;
  if (call.is_interactive()) {
    print_action_sentences(call, action, rows);
  } else {
    print_table(call, {"queue", "matched", "done"}, rows);
  }
  if (call.has("dry-run")) call.announce("This was a dry run: nothing has changed.");
  for (const JsonFields& destination : destinations) {
    if (destination.has("problem"))
      throw Failure(EX_UNAVAILABLE,
                    "Some messages stay in the queue: " + cell_text(destination, "problem"));
  }
}

void transfer_messages(const Invocation& call) {
  const std::string& action = call.words[0];
  try {
    report_action(call, action,
                  request_action(call, action, parse_count(call), call.has("dry-run")));
  } catch (const Failure& failure) {
    // The broker's error for a misspelt destination has no suggestion, but that of a lookup has.
    if (call.words.size() > 2 && std::string_view(failure.what()).ends_with("does not exist"))
      call.get("queues/{v}/{2}?columns=name");
    throw;
  }
}

void remove_messages(const Invocation& call) {
  std::optional<std::uint64_t> count = parse_count(call);
  if (needs_confirmation(call)) {
    const std::int64_t matched =
        request_action(call, "remove", count, /*dry_run=*/true).integer("matched");
    if (matched > 0)
      confirm(fmt::format("Delete {} from queue '{}' in vhost '{}'?", count_of(matched, "message"),
                          call.words[1], call.fill("{v}")));
    // More messages may arrive while the question is open. The answer covers only this many.
    count = static_cast<std::uint64_t>(matched);
  }
  report_action(call, "remove", request_action(call, "remove", count, call.has("dry-run")));
}

void skip_unreadable(const Invocation& call) {
  const auto ask = [&call](bool is_dry_run) {
    const auto path = fmt::format("queues/{{v}}/{{1}}/skip-unreadable?dry_run={}", is_dry_run);
    return JsonFields::parse(call.ask("POST", path).body);
  };
  if (call.has("dry-run") || needs_confirmation(call)) {
    const JsonFields plan = ask(true);
    const std::string cost =
        fmt::format("Queue '{}' cannot {}. Skipping loses at most {}.", call.words[1],
                    plan.text_or("read_error"), count_of(plan.integer("messages"), "message"));
    if (call.has("dry-run")) return print_out("{}\n", cost);
    confirm(cost + " Skip?");
  }
  const JsonFields done = ask(false);
  print_out("Skipped {} in {}\n", count_of(done.integer("messages"), "message"),
            done.text_or("file"));
}

void purge_queue(const Invocation& call) {
  if (needs_confirmation(call)) {
    const std::int64_t ready =
        call.get("queues/{v}/{1}?columns=messages_ready").integer("messages_ready");
    if (ready > 0)
      confirm(fmt::format("Delete {} from queue '{}' in vhost '{}'?", count_of(ready, "message"),
                          call.words[1], call.fill("{v}")));
  }
  // Waiting messages begin to enter right after the purge. An error is left for the purge to
  // report.
  const server::HttpResponse before =
      call.send("GET", "queues/{v}/{1}?columns=messages_waiting", "");
  const JsonFields queue = JsonFields::parse(before.status == 200 ? before.body : "{}");
  const std::string deleted(call.ask("DELETE", call.has("no-keep")
                                                   ? "queues/{v}/{1}/contents?keep=false"
                                                   : "queues/{v}/{1}/contents")
                                .header("x-message-count"));
  if (queue.has("messages_waiting")) {
    fmt::print(stderr,
               "The purge has left {} that waited for room. To delete these too, run "
               "remove_messages on 'amq.waiting-{}', and then purge again.\n",
               count_of(queue.integer("messages_waiting"), "delayed message"), call.words[1]);
  }
  if (const auto count = whole_number<std::int64_t>(deleted); count && call.is_interactive())
    call.announce("Deleted " + count_of(*count, "message") + " from '{1}'.");
}

void show_route(const Invocation& call) {
  const JsonFields headers =
      parse_json_object(call.option("headers"), "--headers", R"(--headers '{"region":"eu"}')");
  const std::string request = server::json_object([&](JsonWriter& out) {
    out.field("vhost", call.fill("{v}")).field("exchange", call.words[1]);
    out.field("routing_key", call.words[2]).field("headers", headers.all());
    out.field("body", call.option("body"));
  });
  const server::HttpResponse response = call.send("POST", "route", request);
  // The path of the request does not name the exchange.
  const std::string exchange_path = "exchanges/{v}/" + percent_encode(call.words[1]);
  call.require_success(response, exchange_path);
  const JsonFields route = JsonFields::parse(response.body);
  const std::string warnings = describe_route_warnings(route);
  if (call.is_interactive()) return print_out("{}{}", describe_route(route), warnings);
  print_err("{}", warnings);
  print_table(call, {"queue=name", "consumers", "dead_letters_to=dead_letters.queues"},
              route.objects("queues"));
  if (!route.flag("routed")) call.announce("No queue would get it.");
}

}  // namespace

CommandGroup message_commands() {
  std::vector<Command> commands{
      publish_command(),
      consume_command(),
      {.usage = "peek QUEUE",
       .summary = "Show ready messages without consuming them",
       .description =
           "The messages stay in the queue and are not marked as redelivered. A terminal gets one "
           "block for each message, and a pipe gets one line. Binary bodies are shown in base64.",
       .example = R"(peek orders.dead --count 3 --filter '{"reason":"rejected"}')",
       .options = {{"count", "NUMBER",
                    "Show at most this many messages. Default: 10. Maximum: 1000."},
                   kFilterOption},
       .run = peek_queue},
      find_messages_command(),
      {.usage = "route EXCHANGE KEY",
       .summary = "Show where a message would be routed",
       .description = "Nothing is published. On a terminal, it also shows the bindings that match, "
                      "the near misses, and whether an alternate exchange is used. The default "
                      "exchange is called `amq.default`.",
       .example = R"(route events order.created --body '{"total":120}')",
       .options = {{"headers", "JSON", "The headers of the message, as a JSON object."},
                   {"body", "TEXT", "The body of the message, for content routing."}},
       .run = show_route},
      {.usage = "tail EXCHANGE",
       .summary = "Show the live messages of an exchange",
       .description = "Prints one line for each message, with the queues that it is routed to, "
                      "until you press Ctrl-C. The messages are not changed. At high rates it "
                      "shows samples. With `--formatter json`, each line is a JSON object that "
                      "also has the properties. The default exchange is called `amq.default`.",
       .example = "tail events --rule 'body.total > 100'",
       .options = {{"rule", "RULE", "Show only the messages that match this content rule."},
                   {"count", "NUMBER", "Stop after this many messages."}},
       .run = run_tail},
      {.usage = "move QUEUE TO_QUEUE",
       .summary = "Move ready messages to another queue",
       .description =
           "The destination must exist. A message leaves its queue only after its copy is stored. "
           "The command fails if the destination becomes full, and the remaining messages stay.",
       .example = "move orders orders.parked --count 100",
       .options = {kCountOption, kFilterOption, kDryRunOption},
       .run = transfer_messages},
      {.usage = "copy QUEUE TO_QUEUE",
       .summary = "Copy ready messages to another queue",
       .description = "Works like `move`, but the messages also stay in their queue. The source "
                      "can be a stream.",
       .example = R"(copy orders orders.debug --filter '{"contains":"A-1042"}')",
       .options = {kCountOption, kFilterOption, kDryRunOption},
       .run = transfer_messages},
      {.usage = "redrive QUEUE",
       .summary = "Return dead letters to their original queues",
       .description = "Moves each message to the queue that its `x-death` header names.",
       .example = R"(redrive orders.dead --filter '{"died_in":"orders"}')",
       .options = {kCountOption, kFilterOption, kDryRunOption},
       .run = transfer_messages},
      {.usage = "remove_messages QUEUE",
       .summary = "Delete some or all ready messages of a queue",
       .description = "Without `--filter` or `--count`, it deletes every ready message. The queue "
                      "stays. On a terminal, it asks first.",
       .example = R"(remove_messages orders --filter '{"routing_key":"test"}')",
       .options = {kCountOption, kFilterOption, kDryRunOption, kYesOption},
       .alias = "remove",
       .run = remove_messages},
      {.usage = "purge_queue QUEUE",
       .summary = "Delete all ready messages of a queue",
       .description = "Unacked messages stay. On a terminal, it asks first.",
       .example = "purge_queue orders",
       .options = {{"no-keep", "", "Do not keep the messages in the queue leveret.discarded."},
                   kYesOption},
       .announcement = "Purging queue '{1}' in vhost '{v}'",
       .run = purge_queue},
      {.usage = "skip_unreadable QUEUE",
       .summary = "Give up messages that the disk cannot read",
       .description = "Use it if a queue or stream has a lasting read error. It reads the failing "
                      "page once more, and counts what is still unreadable as lost. On a terminal, "
                      "it asks first.",
       .example = "skip_unreadable orders --dry-run",
       .options = {{"dry-run", "", "Only show the error, and how many messages are at stake."},
                   kYesOption},
       .run = skip_unreadable},
  };
  return {"Messages", std::move(commands)};
}

}  // namespace leveret::ctl
