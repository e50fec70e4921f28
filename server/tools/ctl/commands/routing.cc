#include <algorithm>
#include <fmt/format.h>
#include <map>
#include <utility>

#include "protocol/base/url.h"
#include "server/tools/ctl/commands/groups.h"
#include "server/tools/ctl/commands/handlers.h"
#include "server/tools/ctl/errors.h"
#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"

namespace leveret::ctl {
namespace {

// `object` comes from a request with explain=true.
void warn_if_declared_in_file(const JsonFields& object, std::string_view kind) {
  const std::string file = object.text_or("declared_in");
  if (file.empty()) return;
  print_err(
      "The {} is declared in {}. Remove it there too, or a reload or a restart restores it.\n",
      kind, printable(file));
}

void delete_named_exchange(const Invocation& call) {
  const JsonFields exchange = call.get("exchanges/{v}/{1}?explain=true");
  // The broker's own answer would only be "Access refused".
  if (call.words[1].starts_with("amq.")) {
    throw Failure(EX_UNAVAILABLE,
                  printable(call.fill("Exchange '{1}' is built in, and cannot be deleted.")));
  }
  if (needs_confirmation(call)) {
    const Rows outgoing = call.list("exchanges/{v}/{1}/bindings/source?columns=source");
    Rows incoming = call.list("exchanges/{v}/{1}/bindings/destination?columns=source");
    std::erase_if(incoming,
                  [&](const JsonFields& it) { return it.text("source") == call.words[1]; });
    const std::int64_t bindings = std::ssize(outgoing) + std::ssize(incoming);
    const bool will_be_refused = call.has("if-unused") && !outgoing.empty();
    const bool delays = exchange.text("type") == "x-delayed-message";
    if ((bindings > 0 || delays) && !will_be_refused) {
      confirm(fmt::format("Delete exchange '{}' in vhost '{}' with {}{}?", call.words[1],
                          call.fill("{v}"), count_of(bindings, "binding"),
                          delays ? " and all its delayed messages" : ""));
    }
  }
  call.ask("DELETE", fmt::format("exchanges/{{v}}/{{1}}?if-unused={}", call.has("if-unused")));
  warn_if_declared_in_file(exchange, "exchange");
}

// The path of the bindings from SOURCE to the queue or the exchange DESTINATION.
std::string path_of_bindings(std::string_view destination_type) {
  return destination_type == "queue" ? "bindings/{v}/e/{1}/q/{2}" : "bindings/{v}/e/{1}/e/{2}";
}

// Each value as JSON, so that the order of the arguments and the width of a number do not count.
std::map<std::string, std::string> comparable_arguments(const JsonFields& arguments) {
  std::map<std::string, std::string> all;
  for (const auto& [name, value] : arguments.all()) all.emplace(name, server::to_json(value));
  return all;
}

std::string describe_binding(const JsonFields& binding) {
  const bool has_arguments = !binding.table("arguments").empty();
  return printable(
      fmt::format("to {} '{}' with routing key '{}'{}", binding.text("destination_type"),
                  binding.text("destination"), binding.text("routing_key"),
                  has_arguments ? " and arguments " + cell_json(binding, "arguments") : ""));
}

// Indented lines. `with_options`: each binding is followed by the options that select it.
std::string binding_lines(const Rows& bindings, bool with_options) {
  constexpr std::size_t kListedMax = 20;
  std::string text;
  for (std::size_t i = 0; i < std::min(bindings.size(), kListedMax); ++i) {
    text += "\n  " + describe_binding(bindings[i]);
    if (!with_options) continue;
    text += fmt::format("\n    --destination-type {} --properties-key '{}'",
                        cell_text(bindings[i], "destination_type"),
                        cell_text(bindings[i], "properties_key"));
  }
  if (bindings.size() > kListedMax)
    text += fmt::format("\n  and {} more, which list_bindings shows", bindings.size() - kListedMax);
  return text;
}

// `between` has all bindings from SOURCE to DESTINATION.
[[noreturn]] void fail_without_binding(const Invocation& call, const Rows& between) {
  const std::string ends = printable(call.fill("from exchange '{1}' to '{2}' in vhost '{v}'"));
  if (!between.empty()) {
    throw Failure(EX_UNAVAILABLE,
                  fmt::format("No binding {} matches. These bindings exist:{}", ends,
                              binding_lines(between, /*with_options=*/false)));
  }
  // This also reports an exchange that does not exist.
  const Rows others = call.list("exchanges/{v}/{1}/bindings/source");
  std::vector<std::string> destinations;
  destinations.reserve(others.size());
  for (const JsonFields& binding : others) destinations.push_back(binding.text("destination"));
  throw Failure(EX_UNAVAILABLE, fmt::format("No binding {}.{} The exchange has {}{}", ends,
                                            did_you_mean(call.words[2], destinations),
                                            others.empty() ? "no bindings." : "these bindings:",
                                            binding_lines(others, /*with_options=*/false)));
}

Rows selected_bindings(const Invocation& call, Rows bindings) {
  const auto keep_only = [&](const char* field, const std::string& wanted) {
    std::erase_if(bindings, [&](const JsonFields& it) { return it.text(field) != wanted; });
  };
  if (call.words.size() > 3) keep_only("routing_key", call.words[3]);
  if (call.has("destination-type")) keep_only("destination_type", call.option("destination-type"));
  if (call.has("properties-key")) keep_only("properties_key", call.option("properties-key"));
  if (!call.has("arguments")) return bindings;
  const auto wanted = comparable_arguments(
      parse_json_object(call.option("arguments"), "--arguments", R"('{"x-rule":"total > 100"}')"));
  std::erase_if(bindings, [&](const JsonFields& it) {
    return comparable_arguments(it.object("arguments")) != wanted;
  });
  return bindings;
}

void remove_one_binding(const Invocation& call) {
  if (const std::string type = call.option("destination-type", "queue");
      type != "queue" && type != "exchange")
    throw Failure(EX_USAGE, "--destination-type must be queue or exchange.");
  if (call.words[1] == "amq.default" || call.words[2] == "amq.default")
    throw Failure(EX_UNAVAILABLE, "The bindings of the default exchange cannot be changed.");
  Rows between = call.list(path_of_bindings("queue") + "?explain=true");
  for (JsonFields& binding : call.list(path_of_bindings("exchange") + "?explain=true"))
    between.push_back(std::move(binding));
  const Rows matches = selected_bindings(call, between);
  if (matches.empty()) fail_without_binding(call, between);
  if (matches.size() > 1) {
    throw Failure(EX_USAGE,
                  fmt::format("{} bindings match, so none was removed. To choose one, give its "
                              "routing key, its --arguments, or the options below it:{}",
                              matches.size(), binding_lines(matches, /*with_options=*/true)));
  }
  const JsonFields& binding = matches.front();
  call.ask("DELETE", path_of_bindings(binding.text("destination_type")) + "/" +
                         percent_encode(binding.text("properties_key")));
  if (call.is_verbose()) print_out("Removed the binding {}\n", describe_binding(binding));
  warn_if_declared_in_file(binding, "binding");
}

}  // namespace

Command delete_exchange_command() {
  return {.usage = "delete_exchange EXCHANGE",
          .summary = "Delete an exchange and its bindings",
          .description =
              "On a terminal, it asks first if the exchange has bindings, or is a delayed "
              "exchange, whose waiting messages are deleted too.",
          .example = "delete_exchange events --if-unused",
          .options = {{"if-unused", "", "Fail if the exchange is the source of a binding."},
                      kYesOption},
          .announcement = "Deleting exchange '{1}' on vhost '{v}'",
          .run = delete_named_exchange};
}

Command unbind_command() {
  return {.usage = "unbind SOURCE DESTINATION [ROUTING_KEY]",
          .summary = "Remove one binding",
          .description =
              "SOURCE is an exchange, and DESTINATION is a queue or an exchange. Without "
              "ROUTING_KEY, any routing key matches. If several bindings match, the "
              "command removes none, and lists them with the options that select each.",
          .example = "unbind events orders order.created",
          .options = {{"arguments", "JSON",
                       "Match only a binding with exactly these arguments. `{}` means none."},
                      {"destination-type", "queue|exchange",
                       "Match only a binding to a queue, or only one to an exchange."},
                      {"properties-key", "KEY",
                       "Match only the binding with this `properties_key` of the HTTP API."}},
          .announcement = "Unbinding '{2}' from exchange '{1}' in vhost '{v}'",
          .run = remove_one_binding};
}

}  // namespace leveret::ctl
