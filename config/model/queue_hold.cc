#include "config/model/queue_hold.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "config/model/setting_table.h"

namespace leveret::config {

namespace {

bool sets_key(const PolicyDefinition& policy, std::string_view key) {
  return protocol::FieldTable(policy.definition).find(key).has_value();
}

void copy_dead_letter_setting(std::string_view key, const auto& from, auto* to) {
  if (key == kDeadLetterKeys[0]) to->dead_letter_exchange = from.dead_letter_exchange;
  if (key == kDeadLetterKeys[1]) to->dead_letter_routing_key = from.dead_letter_routing_key;
  if (key == kDeadLetterKeys[2]) to->dead_letter_strategy = from.dead_letter_strategy;
}

}  // namespace

bool QueueHold::holds(std::string_view key) const {
  return std::ranges::find(keys, key, &HeldKey::key) != keys.end();
}

void QueueHold::add(HeldKey key, const QueueSettings& in_force) {
  for (const QueueLimit& limit : kQueueLimits) {
    if (limit.key == key.key) this->*limit.held = limit.of(in_force);
  }
  if (key.key == kOverflowKey) overflow = in_force.overflow;
  copy_dead_letter_setting(key.key, in_force, this);
  keys.push_back(std::move(key));
}

QueueSettings QueueHold::values() const {
  QueueSettings settings;
  for (const QueueLimit& limit : kQueueLimits) {
    if (this->*limit.held != kUnlimited) settings.*limit.setting = this->*limit.held;
  }
  settings.overflow = overflow;
  for (const std::string_view key : kDeadLetterKeys)
    copy_dead_letter_setting(key, *this, &settings);
  return settings;
}

AppliedPolicies QueueHold::substitute(const AppliedPolicies& matched,
                                      const AppliedPolicies& of_run_time, bool of_operator) const {
  AppliedPolicies result;
  for (const auto& policy : matched) {
    result.push_back(std::make_shared<const PolicyDefinition>(
        with_keys(*policy, [this](std::string_view key) { return !holds(key); })));
  }
  for (const HeldKey& held : keys) {
    AppliedPolicies earlier = of_run_time;
    for (const PolicyDefinition& it : of_operator ? held.operator_policies : held.policies)
      earlier.push_back(std::make_shared<const PolicyDefinition>(it));
    for (const auto& policy : strongest_of(std::move(earlier))) {
      if (!sets_key(*policy, held.key)) continue;
      result.push_back(std::make_shared<const PolicyDefinition>(
          with_keys(*policy, [&held](std::string_view key) { return key == held.key; })));
    }
  }
  return result;
}

void QueueHold::complete(EffectiveQueue* queue) const {
  for (const HeldKey& held : keys) {
    // If such a policy does not apply, a run-time policy outranks it.
    const auto sets_it = [&held](const PolicyDefinition& it) { return sets_key(it, held.key); };
    if (queue->policy.find(held.key) != nullptr || std::ranges::any_of(held.policies, sets_it) ||
        std::ranges::any_of(held.operator_policies, sets_it))
      continue;
    for (const QueueLimit& limit : kQueueLimits) {
      if (limit.key == held.key) queue->settings.*limit.setting = values().*limit.setting;
    }
    if (held.key == kOverflowKey) queue->settings.overflow = overflow;
    copy_dead_letter_setting(held.key, *this, &queue->settings);
  }
}

void QueueHold::derive_keys() {
  if (!keys.empty() || !earlier_ttls.empty()) return;
  for (const QueueLimit& limit : kQueueLimits) {
    if (this->*limit.held != kNotHeld) keys.push_back({std::string(limit.key)});
  }
  if (overflow != Overflow::kDropHead) keys.push_back({std::string(kOverflowKey)});
  if (!dead_letter_exchange) return;
  for (const std::string_view key : kDeadLetterKeys) keys.push_back({std::string(key)});
}

std::string QueueLimit::describe(const QueueSettings& settings) const {
  if (!(settings.*setting)) return "none";
  return is_duration ? duration_with_unit(of(settings)) : std::to_string(of(settings));
}

bool is_tighter(const QueueSettings& before, const QueueSettings& after) {
  return std::ranges::any_of(kQueueLimits,
                             [&](const QueueLimit& it) { return it.is_lowered(before, after); }) ||
         after.delivery_limit.value_or(INT64_MAX) < before.delivery_limit.value_or(INT64_MAX) ||
         (after.overflow == Overflow::kDropHead && before.overflow != after.overflow) ||
         (before.dead_letter_exchange && !have_same_dead_letter_route(before, after)) ||
         (before.keeps_dead_letters() && !after.keeps_dead_letters()) ||
         (after.deduplicates && !before.deduplicates) || (after.paused && !before.paused);
}

bool shortens_ttl(const QueueSettings& before, const QueueSettings& after) {
  const auto is_shorter_at = [&](std::int64_t published_ms) {
    return after.message_ttl_at(published_ms) < before.message_ttl_at(published_ms);
  };
  return is_shorter_at(INT64_MAX) ||
         std::ranges::any_of(before.earlier_ttls, is_shorter_at, &EarlierTtl::published_until_ms);
}

bool have_same_dead_letter_route(const QueueSettings& a, const QueueSettings& b) {
  return a.dead_letter_exchange == b.dead_letter_exchange &&
         a.dead_letter_routing_key == b.dead_letter_routing_key;
}

}  // namespace leveret::config
