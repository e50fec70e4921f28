#include "server/management/diagnosis/routing_findings.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "server/core/control/routes/routing_problems.h"
#include "server/management/ui/texts.h"

namespace leveret::server {
namespace {

Finding of_rule_misses(std::string_view kind, const ObjectName& object, std::string_view key,
                       const RuleMisses::Summary& misses, MonotonicMs now) {
  const auto text = [=] {
    return format_text(key,
                       {{"names", misses.names},
                        {"reason", describe_read_problem(misses.problem)},
                        {"time", duration_text(std::max<MonotonicMs>(now - misses.last_at, 0))}});
  };
  return {Severity::kWarning,
          "rule_cannot_read",
          kind,
          object.vhost,
          object.name,
          text,
          static_cast<std::int64_t>(misses.count)};
}

// Returns false if the exchange has no finding about unroutable messages.
bool explain_unroutable(std::vector<Finding>& all, const ListedExchange& row,
                        const std::string& cause) {
  bool has_any = false;
  for (auto at = all.rbegin(); at != all.rend() && at->name == row.definition.name; ++at) {
    if (at->exchange != &row || at->lost == 0) continue;
    at->text = [loss = at->text, cause] { return loss().append(" ").append(cause); };
    has_any = true;
  }
  return has_any;
}

}  // namespace

void add_routing_findings(std::vector<Finding>& all, const ListedExchange& row, MonotonicMs now) {
  const RoutingProblems& problems = *row.problems;
  const ObjectName object{row.definition.vhost, row.definition.name};
  const auto warn = [&](std::string_view trouble, const std::string& text) {
    all.push_back({Severity::kWarning, trouble, "exchange", object.vhost, object.name,
                   [text] { return text; }});
  };
  if (!problems.missing_alternate.empty()) {
    const std::string text =
        format_text("attention.no_alternate", {{"name", problems.missing_alternate}});
    // A broad policy gives the same name to many exchanges that never need it.
    if (!explain_unroutable(all, row, text) && row.flow &&
        row.flow->counts[FlowCount::kUnmatched] > 0)
      warn("no_alternate", text);
  }
  if (problems.ignores_alternate)
    warn("alternate_ignored", format_text("attention.alternate_ignored"));
  if (const auto& binding = problems.bypassed_rule) {
    warn("rule_bypassed", format_text("attention.rule_bypassed", {{"name", binding->destination},
                                                                  {"key", binding->routing_key}}));
  }
  if (const auto& slow = problems.slow_rules) {
    warn("slow_rules",
         format_text(
             "attention.slow_rules",
             {{"n", slow->messages},
              {"time", duration_text(static_cast<std::int64_t>(slow->last_work / 1'000'000))}}));
  }
  RuleMisses recent = problems.rule_misses;
  recent.expire(now);
  for (const RuleMisses::Summary& it : recent.summaries()) {
    const char* text = it.names.empty() ? "attention.unread_unnamed" : "attention.unread_binding";
    all.push_back(of_rule_misses("exchange", object, text, it, now));
    if (it.names.empty()) all.back().severity = Severity::kNotice;
  }
}

void add_consumer_rule_findings(std::vector<Finding>& all, const QueueRow& row, MonotonicMs now) {
  for (const RuleMisses::Summary& it : row.state.rule_misses.summaries()) {
    const char* text = it.names.empty() ? "attention.unread_selector" : "attention.unread_filter";
    all.push_back(of_rule_misses("queue", {row.vhost(), row.name()}, text, it, now));
  }
}

}  // namespace leveret::server
