#include <chrono>
#include <cstdio>
#include <ctime>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <thread>

#include "protocol/base/words.h"
#include "protocol/utf8.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

constexpr std::chrono::milliseconds kTailPollInterval{250};

std::string tail_time(std::int64_t wall_ms) {
  const std::time_t seconds = wall_ms / 1000;
  std::tm local{};
  localtime_r(&seconds, &local);
  return fmt::format("{:%T}.{:03}", local, wall_ms % 1000);
}

std::string tail_destinations(const JsonFields& message) {
  std::vector<std::string> names = message.words("queues");
  const std::int64_t more = message.integer("queue_count") - std::ssize(names);
  if (more > 0) names.push_back(fmt::format("({} more)", more));
  if (message.flag("delayed")) names.emplace_back("(delayed)");
  return names.empty() ? "(no queue)" : fmt::format("{}", fmt::join(names, ", "));
}

std::string tail_body(const JsonFields& message, std::size_t bytes_max) {
  const std::int64_t bytes = message.integer("payload_bytes");
  if (message.has("payload_text")) {
    const std::string text = message.text("payload_text");
    return fmt::format("{} (AMQP 1.0, {} bytes)",
                       text.substr(0, protocol::utf8_cut(text, bytes_max)), bytes);
  }
  if (message.text("payload_encoding") == "base64")
    return fmt::format("(binary, {})", count_of(bytes, "byte"));
  std::string body = message.text("payload");
  body.resize(protocol::utf8_cut(body, bytes_max));
  return std::ssize(body) == bytes ? body : fmt::format("{}... ({} bytes)", body, bytes);
}

void print_tail_line(const Invocation& call, const JsonFields& message) {
  if (call.wants_json()) {
    return print_out("{}\n", server::to_json(message.all()));
  }
  constexpr std::size_t kBodyBytesOnTerminal = 200;
  const std::string key = message.text("routing_key");
  print_out("{}  {} -> {}  {}\n", tail_time(message.integer("time_ms")),
            key.empty() ? "(no key)" : printable(key), printable(tail_destinations(message)),
            printable(tail_body(message, call.is_interactive() ? kBodyBytesOnTerminal : SIZE_MAX)));
}

void follow_tail(const Invocation& call, const std::string& path, std::uint64_t count) {
  while (!is_interrupted()) {
    const JsonFields batch = call.get(path);
    for (const JsonFields& message : batch.objects("messages")) {
      print_tail_line(call, message);
      if (--count == 0) return;
    }
    // The reader of a pipe may have gone.
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) return;
    if (batch.flag("skipped"))
      print_err("Some messages were skipped, because they came too fast.\n");
    std::this_thread::sleep_for(kTailPollInterval);
  }
}

}  // namespace

void run_tail(const Invocation& call) {
  const std::uint64_t count = call.has("count")
                                  ? whole_number<std::uint64_t>(call.option("count")).value_or(0)
                                  : UINT64_MAX;
  if (count == 0) throw Failure(EX_USAGE, "--count must be a number above 0.");
  if (call.has("formatter") && !call.wants_json())
    throw Failure(EX_USAGE, "tail prints lines of text, or JSON with --formatter json.");
  const JsonFields opened = post_json(call, "exchanges/{v}/{1}/tails", [&](JsonWriter& out) {
    if (call.has("rule")) out.field("rule", call.option("rule"));
  });
  catch_interruptions();
  for (const std::string& warning : opened.words("warnings"))
    print_err("Warning: {}\n", printable(warning));
  if (!call.has("quiet") && !call.has("silent")) {
    print_err(
        "{}\n",
        printable(call.fill("Watching exchange '{1}' in vhost '{v}'. Press Ctrl-C to stop.")));
  }
  const std::string path = "exchanges/{v}/{1}/tails/" + percent_encode(opened.text("id"));
  follow_tail(call, path, count);
  call.send("DELETE", path);
}

}  // namespace leveret::ctl
