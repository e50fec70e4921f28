#include <fmt/format.h>
#include <functional>
#include <string_view>

#include "server/tools/ctl/commands.h"
#include "server/tools/ctl/table.h"

// What rabbitmqctl cannot do: look at messages, move them, and ask why and where.

namespace leveret::ctl {
namespace {

void write_selection(JsonWriter& out, const Invocation& call) {
  if (call.has("count")) out.field("count", call.option("count"));
  out.field("filter", JsonFields::parse(call.option("filter")).all());
}

JsonFields post_json(const Invocation& call, std::string_view path,
                     const std::function<void(JsonWriter&)>& write) {
  return JsonFields::parse(call.ask("POST", path, server::json_object(write)).body);
}

void peek(const Invocation& call) {
  const JsonFields seen =
      post_json(call, "queues/{v}/{1}/peek", [&](JsonWriter& out) { write_selection(out, call); });
  print_table(call, {"id", "exchange", "routing_key", "properties", "payload_encoding", "payload"},
              seen.objects("messages"));
}

void relocate(const Invocation& call) {
  const JsonFields result = post_json(call, "queues/{v}/{1}/{0}", [&](JsonWriter& out) {
    write_selection(out.field("dry_run", call.has("dry-run")), call);
    if (call.words.size() > 2) out.field("destination", call.words[2]);
  });
  const Rows destinations = result.objects("destinations");
  print_table(call, {"queue", "matched", "done"},
              destinations.empty() ? Rows{result} : destinations);
  if (call.has("dry-run")) call.announce("This was a dry run: nothing has changed.");
  for (const JsonFields& to : destinations) {
    if (to.has("problem"))
      throw Failure(EX_UNAVAILABLE, "some messages stay: " + cell_text(to, "problem"));
  }
}

void show_route(const Invocation& call) {
  const JsonFields route = post_json(call, "route", [&](JsonWriter& out) {
    out.field("vhost", call.fill("{v}"))
        .field("exchange", call.words[1])
        .field("routing_key", call.words[2]);
    out.field("headers", JsonFields::parse(call.option("headers")).all())
        .field("body", call.option("body"));
  });
  print_table(call, {"queue=name", "consumers", "dead_letters_to=dead_letters.queues"},
              route.objects("queues"));
  if (!route.flag("routed")) call.announce("No queue would get it.");
}

void show_reason(const Invocation& call) {
  const JsonFields queue = call.get("queues/{v}/{1}?explain=true&columns=reason");
  if (call.has("formatter")) return print_table(call, {"reason"}, {queue});
  fmt::print("{}\n", cell_text(queue, "reason"));
}

}  // namespace

Commands message_commands() {
  return {
      {"why QUEUE", "", show_reason},         {"peek QUEUE", "", peek},
      {"move QUEUE TO_QUEUE", "", relocate},  {"copy QUEUE TO_QUEUE", "", relocate},
      {"redrive QUEUE", "", relocate},        {"remove QUEUE", "", relocate},
      {"route EXCHANGE KEY", "", show_route},
  };
}

}  // namespace leveret::ctl
