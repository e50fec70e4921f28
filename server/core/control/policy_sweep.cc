#include "server/core/control/policy_sweep.h"

#include <algorithm>
#include <utility>

#include "server/core/control/control.h"
#include "server/core/control/queues/key_queues.h"
#include "server/core/control/routes/exchanges.h"

namespace leveret::server {

void apply_policies_to(Control& control, Vhost& vhost, const std::string& name,
                       ExchangeRecord& record) {
  const config::EffectivePolicy before = record.policy;
  const bool differs = bring_into_force(control, vhost, &record);
  if (before != record.policy) log_policy("exchange", vhost, name, record.policy, /*fresh=*/false);
  review_key_queue(control, vhost, record);
  if (!differs) return;
  vhost.routes.put_exchange(record.spec);
  control.turn.changed(vhost);
}

void apply_policies_to(Control& control, Vhost& vhost, const std::string& name,
                       QueueRecord& record) {
  auto [settings, policy] = control.policies.in_force(vhost, name, *record.from_arguments);
  if (policy != record.policy) log_policy("queue", vhost, name, policy, /*fresh=*/false);
  record.policy = std::move(policy);
  if (settings == *record.in_force) return;
  record.in_force = settings;
  control.turn.change_settings(record.id, std::move(settings));
}

bool PolicySweep::Range::includes(const std::string& name) const {
  return includes_all ||
         std::ranges::any_of(patterns, [&name](const auto& it) { return it.matches(name); });
}

PolicySweep::Range& PolicySweep::restart(ObjectKind kind, const std::string& vhost,
                                         const std::string& prefix) {
  Range& range = ranges_[{kind, vhost, prefix}];
  range.next = prefix;
  return range;
}

void PolicySweep::add(const config::PolicyScope& scope) {
  const auto add_kind = [&](ObjectKind kind) {
    restart(kind, scope.policy->vhost, scope.prefix).patterns.push_back(scope.pattern);
  };
  const config::ApplyTo to = scope.policy->apply_to;
  if (to == config::ApplyTo::kAll || to == config::ApplyTo::kExchanges)
    add_kind(ObjectKind::kExchange);
  if (to != config::ApplyTo::kExchanges) add_kind(ObjectKind::kQueue);
}

void PolicySweep::add_queue(const std::string& vhost, const std::string& name) {
  restart(ObjectKind::kQueue, vhost, name).includes_all = true;
}

void PolicySweep::add_all(ObjectKind kind) {
  for (const auto& [name, vhost] : control_.vhosts.all())
    restart(kind, name, "").includes_all = true;
}

void PolicySweep::step() {
  // The time limit is for costly patterns. The count also bounds the work of the queues' loops.
  constexpr MonotonicMs kStepMs = 5;
  int updates_left = 1024;
  const Clock& clock = control_.loop.clock();
  const MonotonicMs until = clock.now_ms() + kStepMs;
  // Returns false if the step ends within the range.
  const auto sweep = [&](Vhost& vhost, auto& records, const std::string& prefix, Range& range) {
    for (auto at = records.lower_bound(range.next);
         at != records.end() && at->first.starts_with(prefix); ++at) {
      if (range.includes(at->first)) {
        apply_policies_to(control_, vhost, at->first, at->second);
        --updates_left;
      }
      if (updates_left > 0 && clock.now_ms() < until) continue;
      range.next = at->first + '\0';
      return false;
    }
    return true;
  };
  for (auto at = ranges_.begin(); at != ranges_.end(); at = ranges_.erase(at)) {
    const auto& [kind, vhost_name, prefix] = at->first;
    Vhost* vhost = control_.vhosts.find(vhost_name);
    if (vhost == nullptr) continue;
    if (kind == ObjectKind::kExchange &&
        vhost->routes.set_expected_at_default_exchange(
            control_.policies.of_default_exchange(*vhost).expected_discards()))
      control_.turn.changed(*vhost);
    const bool is_complete = kind == ObjectKind::kQueue
                                 ? sweep(*vhost, vhost->queues, prefix, at->second)
                                 : sweep(*vhost, vhost->exchanges, prefix, at->second);
    if (!is_complete) return;
  }
}

void PolicySweep::finish() {
  while (!is_done()) step();
}

}  // namespace leveret::server
