#include "server/core/control/routes/routing_problems.h"

#include <utility>

#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// LavinMQ accepts this spelling, but RabbitMQ ignores it.
bool has_ignored_alternate(const exchange::ExchangeSpec& spec) {
  return !spec.alternate_exchange &&
         protocol::FieldTable(spec.arguments).find("x-alternate-exchange");
}

std::string find_missing_alternate(const Vhost& vhost, const exchange::ExchangeSpec* spec) {
  constexpr int kChainMax = 8;  // A chain may be a cycle.
  for (int i = 0; i < kChainMax && spec->alternate_exchange; ++i) {
    const auto next = vhost.exchanges.find(*spec->alternate_exchange);
    if (next == vhost.exchanges.end()) return *spec->alternate_exchange;
    spec = &next->second.spec;
  }
  return "";
}

}  // namespace

std::shared_ptr<const RoutingProblems> routing_problems(const Vhost& vhost,
                                                        const ExchangeRecord& record) {
  const exchange::ExchangeSpec& spec = record.spec;
  const exchange::RouterCounters* counters =
      spec.counters ? spec.counters.get() : vhost.routes.extra_rule_counters(spec.name);
  RoutingProblems found{record.rule_misses,
                        counters != nullptr ? counters->costly_rule.last() : std::nullopt,
                        counters != nullptr ? counters->slow_rules.recent() : std::nullopt,
                        vhost.routes.bypassed_rule(spec.name),
                        find_missing_alternate(vhost, &spec),
                        has_ignored_alternate(spec)};
  if (found.rule_misses.empty() && !found.costly_rule && !found.slow_rules &&
      !found.bypassed_rule && found.missing_alternate.empty() && !found.ignores_alternate)
    return nullptr;
  return std::make_shared<const RoutingProblems>(std::move(found));
}

void record_rule_misses(Vhost& vhost, std::string_view exchange, const RuleMisses& added,
                        MonotonicMs now) {
  if (added.empty()) return;
  ExchangeRecord* record = vhost.find_exchange(exchange);
  RuleMisses of_deleted;
  RuleMisses& misses = record == nullptr ? of_deleted : record->rule_misses;
  misses.expire(now);
  misses += added;
  for (const RuleMisses::Summary& it : misses.take_news()) {
    if (it.names.empty()) continue;
    log_of(LogArea::kQueue)
        .warn(
            "exchange '{}' in vhost '{}' did not route to {}, because {}; see `leveretctl "
            "attention`",
            exchange, vhost.name, it.names, describe_read_problem(it.problem));
  }
}

void log_ignored_alternate(const Vhost& vhost, const ExchangeRecord& record) {
  // The configuration's own warning names the line of the file.
  if (record.origin == config::Origin::kConfiguration || !has_ignored_alternate(record.spec))
    return;
  log_of(LogArea::kDefinitions)
      .warn(
          "the argument x-alternate-exchange of exchange '{}' in vhost '{}' has no effect; name it "
          "alternate-exchange, or set that key in a policy",
          record.spec.name, vhost.name);
}

}  // namespace leveret::server
