#include "config/model/queue_hold.h"

#include <algorithm>

namespace leveret::config {

namespace {

void copy_dead_letter_settings(const auto& from, auto* to) {
  to->dead_letter_exchange = from.dead_letter_exchange;
  to->dead_letter_routing_key = from.dead_letter_routing_key;
  to->dead_letter_strategy = from.dead_letter_strategy;
}

}  // namespace

QueueHold QueueHold::between(const QueueSettings& computed, const QueueSettings& wanted) {
  QueueHold hold;
  for (const QueueLimit& limit : kQueueLimits) {
    if (limit.of(wanted) > limit.of(computed)) hold.*limit.held = limit.of(wanted);
  }
  if (wanted.overflow != computed.overflow) hold.overflow = wanted.overflow;
  if (!have_same_dead_letter_route(computed, wanted) ||
      computed.dead_letter_strategy != wanted.dead_letter_strategy)
    copy_dead_letter_settings(wanted, &hold);
  return hold;
}

QueueHold QueueHold::without_limits() {
  QueueHold hold;
  for (const QueueLimit& limit : kQueueLimits) hold.*limit.held = kUnlimited;
  return hold;
}

void QueueHold::apply_to(QueueSettings* settings) const {
  for (const QueueLimit& limit : kQueueLimits) {
    const std::int64_t least = this->*limit.held;
    if (least > limit.of(*settings))
      settings->*limit.setting = least == kUnlimited ? std::nullopt : std::optional(least);
  }
  if (overflow != Overflow::kDropHead) settings->overflow = overflow;
  if (dead_letter_exchange) copy_dead_letter_settings(*this, settings);
}

std::string QueueLimit::describe_change(const QueueSettings& before,
                                        const QueueSettings& after) const {
  const auto text = [this](const QueueSettings& it) {
    return it.*setting ? std::to_string(of(it)) : "none";
  };
  return std::string(key) + " " + text(before) + " -> " + text(after);
}

QueueSettings loosened(QueueSettings before, const QueueSettings& after) {
  for (const QueueLimit& limit : kQueueLimits) {
    if (limit.of(after) > limit.of(before)) before.*limit.setting = after.*limit.setting;
  }
  if (before.overflow == Overflow::kDropHead) before.overflow = after.overflow;
  if (!before.dead_letter_exchange) copy_dead_letter_settings(after, &before);
  return before;
}

bool is_tighter(const QueueSettings& before, const QueueSettings& after) {
  return std::ranges::any_of(kQueueLimits,
                             [&](const QueueLimit& it) { return it.of(after) < it.of(before); }) ||
         after.delivery_limit.value_or(INT64_MAX) < before.delivery_limit.value_or(INT64_MAX) ||
         (after.overflow == Overflow::kDropHead && before.overflow != after.overflow) ||
         (before.dead_letter_exchange && !have_same_dead_letter_route(before, after)) ||
         (before.keeps_dead_letters() && !after.keeps_dead_letters()) ||
         (after.deduplicates && !before.deduplicates) || (after.paused && !before.paused);
}

bool have_same_dead_letter_route(const QueueSettings& a, const QueueSettings& b) {
  return a.dead_letter_exchange == b.dead_letter_exchange &&
         a.dead_letter_routing_key == b.dead_letter_routing_key;
}

}  // namespace leveret::config
