#include <chrono>
#include <thread>

#include "protocol/base/base64.h"
#include "protocol/base/words.h"
#include "server/tools/ctl/checked_output.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::ctl {
namespace {

constexpr std::chrono::milliseconds kConsumePollInterval{100};
constexpr std::chrono::seconds kDeliveryRenewalInterval{5};
constexpr const char* kOutputClosedText = "Standard output was closed.";

std::string consumed_text(const Invocation& call, const JsonFields& message) {
  if (call.wants_json()) {
    return server::to_json(message.all()) + '\n';
  }
  std::string body = message.text("payload");
  if (message.text("payload_encoding") == "base64") body = decode_base64(body).value();
  if (is_terminal(stdout)) return printable(body) + '\n';
  return call.has("raw") ? body : body + '\n';
}

void write_and_acknowledge(const Invocation& call, const JsonFields& delivery) {
  const std::string path = "queues/{v}/{1}/deliveries/" + percent_encode(delivery.text("id"));
  const auto request = [&](const char* action) {
    post_json(call, path, [&](JsonWriter& out) { out.field("action", action); });
  };
  auto renewed_at = std::chrono::steady_clock::now();
  const auto keep_delivery = [&] {
    const auto now = std::chrono::steady_clock::now();
    // After a signal, a reader that keeps up still gets the complete message.
    if (is_interrupted() && now - renewed_at > kConsumePollInterval)
      throw Failure(EX_TEMPFAIL, "The command was interrupted.");
    if (now - renewed_at < kDeliveryRenewalInterval) return;
    request("renew");
    renewed_at = now;
  };
  try {
    if (!write_checked(consumed_text(call, delivery.object("message")), keep_delivery))
      throw Failure(EX_IOERR, kOutputClosedText);
  } catch (const Failure& failure) {
    try {
      request("requeue");
    } catch (const Failure&) {
      // The broker requeues the message when the delivery expires.
    }
    throw Failure(failure.code,
                  fmt::format("{}\nThe last message was not acknowledged.", failure.what()));
  }
  request("ack");
}

void run_consume(const Invocation& call) {
  for (const char* option : {"filter", "rule", "headers"}) {
    if (call.has(option))
      throw Failure(EX_USAGE, fmt::format("consume has no --{}, so nothing was done.", option));
  }
  if (call.has("formatter") && (!call.wants_json() || call.has("raw")))
    throw Failure(EX_USAGE, "consume prints either bodies, or JSON with --formatter json.");
  std::uint64_t left = call.count_limit();
  catch_interruptions();
  auto received_at = std::chrono::steady_clock::now();
  while (left > 0 && !is_interrupted()) {
    if (is_output_closed()) throw Failure(EX_IOERR, kOutputClosedText);
    const server::HttpResponse response = call.ask("POST", "queues/{v}/{1}/deliveries");
    if (response.status != 204) {
      write_and_acknowledge(call, JsonFields::parse(response.body));
      received_at = std::chrono::steady_clock::now();
      --left;
    } else if (call.has("follow") ||
               (call.has("count") &&
                std::chrono::steady_clock::now() - received_at < call.timeout())) {
      std::this_thread::sleep_for(kConsumePollInterval);
    } else {
      break;
    }
  }
  if (call.has("count") && left > 0) {
    throw Failure(EX_TEMPFAIL, fmt::format("Only {} of {} messages have arrived.",
                                           call.count_limit() - left, call.option("count")));
  }
}

}  // namespace

Command consume_command() {
  return {.usage = "consume QUEUE",
          .summary = "Print and acknowledge the messages of a queue",
          .description =
              "Prints each body and a line feed, until the queue is empty. With `--formatter "
              "json`, each line is a JSON object that also has the properties.\nA message is "
              "acknowledged when it has been written to the file or read from the pipe. Otherwise "
              "it is requeued. For a stream, use `peek`.",
          .example = "consume orders --count 1",
          .options = {{"count", "NUMBER",
                       "Wait for this many messages. Fail if none arrives within `--timeout`."},
                      {"follow", "", "Wait for more messages until you press Ctrl-C."},
                      {"raw", "", "Add no line feed, so that a binary body stays unchanged."}},
          .run = run_consume};
}

}  // namespace leveret::ctl
