#include <cstdio>
#include <iostream>

#include "protocol/base/base64.h"
#include "protocol/named_properties.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/files.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

// Returns the entries of a field table.
std::string properties_to_publish(const Invocation& call) {
  const JsonFields headers =
      parse_json_object(call.option("headers"), "--headers", R"(--headers '{"region":"eu"}')");
  const JsonFields given = parse_json_object(call.option("properties"), "--properties",
                                             R"(--properties '{"content_type":"text/plain"}')");
  if (call.has("headers") && given.has("headers"))
    throw Failure(EX_USAGE, "Give the headers in --headers or in --properties, but not in both.");
  protocol::BasicProperties properties;
  properties.delivery_mode = 2;
  if (call.has("headers")) properties.headers = headers.all();
  protocol::set_named_properties(given.all(), &properties);
  std::string table = protocol::named_properties(properties);
  // The API ignores unknown properties, as RabbitMQ's does.
  for (const auto& [name, value] : given.all()) {
    if (!value.is_void() && !protocol::FieldTable(table).find(name)) {
      throw Failure(EX_USAGE, fmt::format("'{}' is not a message property. Use a name such as "
                                          "content_type, or put it into --headers.",
                                          printable(name)));
    }
  }
  return table;
}

void publish_body(const Invocation& call, const std::string& properties, std::string_view body) {
  const std::string exchange = call.words[1].empty() ? "amq.default" : call.words[1];
  const JsonFields result = post_json(
      call, "exchanges/{v}/" + percent_encode(exchange) + "/publish", [&](JsonWriter& out) {
        out.field("routing_key", call.words[2]);
        out.field("properties", protocol::FieldTable(properties));
        out.field("payload", encode_base64(body)).field("payload_encoding", "base64");
      });
  if (result.flag("routed")) return;
  throw Failure(EX_UNAVAILABLE,
                fmt::format("Exchange '{}' routed the message with key '{}' to no queue. The "
                            "command `route` shows why.",
                            printable(exchange), printable(call.words[2])));
}

void require_readable_input() {
  if (std::ferror(stdin) != 0) throw Failure(EX_IOERR, "Cannot read standard input.");
}

std::int64_t publish_lines(const Invocation& call, const std::string& properties) {
  std::int64_t published = 0;
  try {
    for (std::string line; std::getline(std::cin, line) && std::ferror(stdin) == 0; ++published)
      publish_body(call, properties, line);
    require_readable_input();
  } catch (const Failure& failure) {
    throw Failure(failure.code,
                  fmt::format("{}\nStopped at line {}, after publishing {}.", failure.what(),
                              published + 1, count_of(published, "message")));
  }
  return published;
}

void run_publish(const Invocation& call) {
  const bool has_argument = call.words.size() > 3;
  if (int{has_argument} + int{call.has("body")} + int{call.has("lines")} > 1)
    throw Failure(EX_USAGE, "Give only one of BODY, --body and --lines.");
  if (call.has("count"))
    throw Failure(EX_USAGE, "publish has no --count. Use --lines to publish several messages.");
  const std::string properties = properties_to_publish(call);
  std::int64_t published = 1;
  if (call.has("lines")) {
    published = publish_lines(call, properties);
  } else if (has_argument || call.has("body")) {
    publish_body(call, properties, has_argument ? call.words[3] : call.option("body"));
  } else {
    if (is_terminal(stdin)) print_err("Type the body, and end it with Ctrl-D.\n");
    const std::string body = read_file("-");
    require_readable_input();
    publish_body(call, properties, body);
  }
  if (call.is_interactive()) call.announce("Published " + count_of(published, "message") + ".");
}

}  // namespace

Command publish_command() {
  return {.usage = "publish EXCHANGE KEY [BODY]",
          .summary = "Publish a message",
          .description =
              "Without BODY, the body is all of standard input, which may be binary. The command "
              "waits for the confirm, and fails if the message is unroutable or refused. To "
              "publish to a queue, use the exchange `amq.default` and the queue's name as KEY.",
          .example = R"(publish events order.created '{"total":120}')",
          .options = {{"headers", "JSON", "The headers of the message, as a JSON object."},
                      {"properties", "JSON",
                       "Properties such as `content_type`, as a JSON object. The message is "
                       "persistent unless `delivery_mode` is 1."},
                      {"body", "TEXT", "The same as BODY."},
                      {"lines", "", "Publish each line of standard input as one message."}},
          .run = run_publish};
}

}  // namespace leveret::ctl
