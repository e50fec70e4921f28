#include "server/tools/ctl/interaction.h"
#include "server/tools/ctl/table.h"
#include "server/tools/ctl/views/views.h"

namespace leveret::ctl {
namespace {

std::string binding_line(std::string_view label, const JsonFields& binding) {
  std::string line = fmt::format("  {:<10} key '{}'", label, cell_text(binding, "routing_key"));
  if (!binding.table("arguments").empty()) line += " " + cell_text(binding, "arguments");
  return line + fmt::format(" -> {} '{}'{}\n", cell_text(binding, "destination_type"),
                            cell_text(binding, "destination"),
                            binding.flag("outranked") ? " (another binding takes precedence)" : "");
}

std::string slip_line(const JsonFields& slip) {
  if (slip.has("error")) return fmt::format("  {}\n", cell_text(slip, "error"));
  return fmt::format("  {} '{}'.\n",
                     slip.flag("is_empty") ? "The routing slip is empty, so the key is"
                                           : "The next step of the routing slip is",
                     cell_text(slip, "key"));
}

std::string warning_lines(const JsonFields& step) {
  std::string text;
  for (const JsonFields& one : step.objects("warnings")) {
    text += fmt::format("Warning about the rule that binds {} '{}' to '{}': {}\n",
                        cell_text(one, "destination_type"), cell_text(one, "destination"),
                        cell_text(one, "source"), cell_text(one, "warning"));
  }
  return text;
}

std::string rule_cost_lines(const JsonFields& step) {
  if (!step.has("cost")) return {};
  const JsonFields cost = step.object("cost");
  std::string text = fmt::format("Evaluations in router '{}': {}\n", cell_text(step, "exchange"),
                                 cell_text(cost, "evaluations"));
  const Rows rules = cost.objects("unindexed");
  for (const JsonFields& rule : rules) {
    text += fmt::format("  not indexed: {} -> {} '{}'\n", cell_text(rule, "rule"),
                        cell_text(rule, "destination_type"), cell_text(rule, "destination"));
  }
  const auto more = cost.integer("unindexed_count") - std::ssize(rules);
  return more > 0 ? text + fmt::format("  and {} more\n", more) : text;
}

std::string exchange_lines(const JsonFields& step) {
  const std::string name = cell_text(step, "exchange");
  std::string text = fmt::format("Exchange '{}' ({}, {})\n", name, cell_text(step, "type"),
                                 count_of(step.integer("binding_count"), "binding"));
  if (step.has("delay_ms"))
    text += fmt::format("  The message is delayed by {} ms.\n", cell_text(step, "delay_ms"));
  if (step.has("slip")) text += slip_line(step.object("slip"));
  const Rows matches = step.objects("taken");
  for (const JsonFields& binding : matches) text += binding_line("match:", binding);
  if (matches.empty()) text += "  No binding matches.\n";
  for (const JsonFields& binding : step.objects("near_misses"))
    text += binding_line("near miss:", binding);
  if (!step.has("alternate")) return text;
  const JsonFields alternate = step.object("alternate");
  const std::string origin =
      alternate.has("policy") ? " from policy '" + cell_text(alternate, "policy") + "'" : "";
  return text + fmt::format("  The alternate exchange '{}'{} {}.\n",
                            cell_text(alternate, "exchange"), origin,
                            alternate.flag("exists") ? "is used" : "does not exist");
}

std::string destination_line(const JsonFields& queue) {
  std::string line = fmt::format("  {} ({}{})", cell_text(queue, "name"),
                                 count_of(queue.integer("consumers"), "consumer"),
                                 queue.flag("full") ? ", full" : "");
  if (queue.has("dead_letters")) {
    line += fmt::format(", dead letters go through exchange '{}' to the queues {}",
                        cell_text(queue, "dead_letters.exchange"),
                        cell_text(queue, "dead_letters.queues"));
  }
  return line + "\n";
}

}  // namespace

std::string describe_route_warnings(const JsonFields& route) {
  std::string text;
  for (const JsonFields& step : route.objects("steps")) text += warning_lines(step);
  return text;
}

std::string describe_route_steps(const JsonFields& route) {
  std::string text;
  for (const JsonFields& step : route.objects("steps")) text += exchange_lines(step) + "\n";
  return text;
}

std::string describe_route(const JsonFields& route) {
  std::string text = describe_route_steps(route);
  const Rows queues = route.objects("queues");
  text += queues.empty()
              ? "No queue would get the message.\n"
              : fmt::format("The message would reach {}:\n", count_of(std::ssize(queues), "queue"));
  for (const JsonFields& queue : queues) text += destination_line(queue);
  if (route.has("may_publish") && !route.flag("may_publish"))
    text += "Your user has no permission to publish to this exchange.\n";
  for (const JsonFields& step : route.objects("steps")) text += rule_cost_lines(step);
  return text;
}

}  // namespace leveret::ctl
