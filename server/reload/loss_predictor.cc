#include "server/reload/loss_predictor.h"

#include <algorithm>
#include <fmt/format.h>
#include <set>
#include <utility>

#include "server/reload/dead_letter_trial.h"

namespace leveret::server {
namespace {

constexpr const char* kWithArriving = ", counting those that wait for a TTL or a delay";

// Whether consumers take each message long before this TTL ends.
bool is_consumed_in_time(const Backlog& backlog, std::int64_t age_ms, std::int64_t ttl_ms) {
  constexpr std::int64_t kTtlMargin = 10;
  return backlog.is_flowing && age_ms < ttl_ms / kTtlMargin;
}

// Such a step of the TTL is usually a mistake, as with 10s for 10h.
bool is_wrong_unit(const QueueForecast& queue) {
  constexpr std::int64_t kShortTtlMs = 600'000;
  constexpr std::int64_t kWrongUnitFactor = 50;
  const std::int64_t ttl_ms = config::kMessageTtlLimit.of(queue.after.settings);
  return ttl_ms < kShortTtlMs &&
         ttl_ms * kWrongUnitFactor <= config::kMessageTtlLimit.of(queue.before.settings);
}

// Whether a new message would expire before the present backlog has gone.
bool expires_behind(const Backlog& backlog, const QueueForecast& queue) {
  const std::int64_t ttl_ms = config::kMessageTtlLimit.of(queue.after.settings);
  if (backlog.ready == 0 || is_consumed_in_time(backlog, queue.age_ms, ttl_ms)) return false;
  constexpr std::int64_t kSoonMs = 5000;
  // A young backlog does not show how long it will stay, so the size of the step counts too.
  return std::max(queue.age_ms, backlog.drain_ms) + kSoonMs >= ttl_ms || is_wrong_unit(queue);
}

// Whether messages may leave the queue as dead letters without a consumer's doing.
bool may_expire(const Backlog& backlog, const config::QueueSettings& settings) {
  // Without a consumer, they may be waiting for their own expiration.
  if (!settings.message_ttl_ms) return backlog.consumers == 0;
  return !backlog.is_flowing ||
         !is_consumed_in_time(backlog, backlog.age_ms(), *settings.message_ttl_ms);
}

bool lowers_length(const QueueForecast& queue) {
  const config::QueueSettings& old = queue.before.settings;
  const config::QueueSettings& fresh = queue.after.settings;
  return fresh.overflow == config::Overflow::kDropHead &&
         (old.overflow != fresh.overflow || config::kLengthLimit.is_lowered(old, fresh) ||
          config::kBytesLimit.is_lowered(old, fresh));
}

std::string describe_dead_letter_route(const config::QueueSettings& it) {
  if (!it.dead_letter_exchange) return "none";
  const auto& key = it.dead_letter_routing_key;
  return "'" + *it.dead_letter_exchange + "'" + (key ? " with key '" + *key + "'" : "");
}

}  // namespace

LossPredictor::LossPredictor(const Control& control, const config::Configuration& last,
                             const FilePlan& plan, const Backlogs& backlogs)
    : plan_(plan),
      backlogs_(backlogs),
      discard_bytes_before_(
          last.applied.held_discard_bytes.value_or(last.settings.discarded.max_bytes)),
      changes_(control, plan) {
  const PlannedQueues planned(control, plan);
  const auto only_file = [&control](const config::Configuration& file) {
    config::Catalog policies;
    for (const auto& it : file.definitions.policies) policies.policies.put(it);
    for (const auto& it : file.definitions.operator_policies) policies.operator_policies.put(it);
    return Policies(policies, file, control.store_time_shift);
  };
  const Policies file_before = only_file(last), file_after = only_file(plan.configuration);
  const auto add_queue = [&](const PlanName& name) -> Queue* {
    if (const auto known = queues_.find(name); known != queues_.end()) return &known->second;
    const auto after = planned.after(name);
    if (!after) return nullptr;
    const QueueRecord* record = planned.record(name);
    Queue& queue = queues_[name];
    queue.after = *after;
    queue.before = planned.before(name).value_or(*after);
    // A run-time policy may hide a hold for a while. The hold must be there when that policy goes.
    if (record != nullptr && file_before.holds().contains(name) &&
        queue.before.settings == queue.after.settings) {
      const Vhost& vhost = *control.vhosts.find(name.first);
      queue.before = file_before.in_force(vhost, name.second, *record->from_arguments);
      queue.after = file_after.in_force(vhost, name.second, planned.arguments_after(name));
    }
    queue.is_durable =
        record != nullptr ? record->durable && !record->exclusive : planned.declared(name)->durable;
    queue.has_tighter_arguments =
        record != nullptr &&
        config::is_tighter(*record->from_arguments, planned.arguments_after(name));
    return &queue;
  };
  // Copying routes takes time, and most plans change none.
  const bool may_change_ways =
      !changes_.removed.empty() || !changes_.exchanges.empty() || !last.applied.holds.empty() ||
      !last.applied.alternates.empty() || plan.before.policies != plan.in_force.policies ||
      plan.before.operator_policies != plan.in_force.operator_policies ||
      std::ranges::any_of(plan.objects.queues,
                          [&control](const auto& it) { return has_new_arguments(control, it); });
  std::set<const RoutePath*> known_paths;
  for (const auto& [name, backlog] : backlogs) {
    Queue* queue = backlog.all.messages == 0 ? nullptr : add_queue(name);
    if (queue == nullptr) continue;
    const config::QueueSettings& old = queue->before.settings;
    const config::QueueSettings& fresh = queue->after.settings;
    if ((!old.dead_letter_exchange && !fresh.dead_letter_exchange) ||
        (!may_change_ways && old == fresh))
      continue;
    const Vhost& vhost = *control.vhosts.find(name.first);
    Routes& routes = routes_.try_emplace(name.first, plan, changes_).first->second;
    queue->reachable_before = &routes.before.load(vhost, old);
    queue->reachable_after = &routes.after.load(vhost, fresh);
    queue->reachable_with_old_settings = &routes.after.load(vhost, old);
    for (const RoutePath* path :
         {queue->reachable_before, queue->reachable_after, queue->reachable_with_old_settings}) {
      if (!known_paths.insert(path).second) continue;
      for (const std::string& target : path->queues) add_queue({name.first, target});
    }
  }
}

Forecast LossPredictor::predict() {
  for (auto& [name, queue] : queues_) {
    if (config::shortens_ttl(queue.before.settings, queue.after.settings))
      queue.age_ms = backlog_of(name).age_ms();
    if (queue.reachable_before != nullptr) review_dead_letters(name, queue);
  }
  for (const auto& [name, queue] : queues_) {
    if (queue.before.settings == queue.after.settings) continue;
    review_limits(name, queue);
    review_length(name, queue);
    forecast_.queues.emplace(name, queue);
  }
  review_discards();
  return std::move(forecast_);
}

const Backlog& LossPredictor::backlog_of(const PlanName& queue) const {
  static const Backlog kEmpty;
  const auto at = backlogs_.find(queue);
  return at == backlogs_.end() ? kEmpty : at->second;
}

bool LossPredictor::can_keep(const PlanName& target, const MessageAmount& more) const {
  const Queue& queue = queues_.at(target);
  const config::QueueSettings& it = queue.after.settings;
  MessageAmount all = backlog_of(target).all;
  all += queue.moving;
  all += more;
  return queue.is_durable && !it.deduplicates &&
         std::cmp_less_equal(all.messages, config::kLengthLimit.of(it)) &&
         std::cmp_less_equal(all.bytes, config::kBytesLimit.of(it)) &&
         ((!it.message_ttl_ms && !it.expires_ms) || backlog_of(target).is_flowing);
}

// A queue with consumers, or with a dead-letter route of its own, passes the messages on.
bool LossPredictor::has_room(const PlanName& target, const config::QueueSettings& settings,
                             const MessageAmount& more) const {
  MessageAmount all = backlog_of(target).all;
  all += more;
  return backlog_of(target).is_flowing ||
         (settings.dead_letter_exchange && settings.overflow != config::Overflow::kRejectPublish) ||
         (std::cmp_less_equal(all.messages, config::kLengthLimit.of(settings)) &&
          std::cmp_less_equal(all.bytes, config::kBytesLimit.of(settings)));
}

bool LossPredictor::changes_exchange(const PlanName& exchange) const {
  const Routes& routes = routes_.at(exchange.first);
  const ExchangeRecord* before = routes.before.exchange(exchange.second);
  const ExchangeRecord* after = routes.after.exchange(exchange.second);
  // An exchange that the new routes no longer reach is not in their copy.
  if (after == nullptr) return changes_.exchanges.contains(exchange);
  return (before->spec.alternate_exchange &&
          before->spec.alternate_exchange != after->spec.alternate_exchange) ||
         (changes_.exchanges.contains(exchange) && before->spec.router != after->spec.router);
}

bool LossPredictor::changes_path(const std::string& vhost, const RoutePath& path) {
  const auto [at, is_new] = changed_paths_.try_emplace(&path);
  if (!is_new) return at->second;
  return at->second = std::ranges::any_of(path.exchanges, [&](const std::string& name) {
           return changes_.removed.contains({vhost, name}) || changes_exchange({vhost, name});
         });
}

bool LossPredictor::lowers_limit_on(const std::string& vhost, const RoutePath& path) {
  const auto [at, is_new] = narrowed_paths_.try_emplace(&path);
  if (!is_new) return at->second;
  return at->second = std::ranges::any_of(path.queues, [&](const std::string& name) {
           const Queue& it = queues_.at({vhost, name});
           return config::is_tighter(it.before.settings, it.after.settings);
         });
}

void LossPredictor::review_dead_letters(const PlanName& name, Queue& queue) {
  const std::string& vhost = name.first;
  const Backlog& backlog = backlog_of(name);
  const config::QueueSettings& old = queue.before.settings;
  const config::QueueSettings& fresh = queue.after.settings;
  const bool has_new_route = old.dead_letter_exchange && !have_same_dead_letter_route(old, fresh);
  const bool may_lose_route =
      (has_new_route || changes_path(vhost, *queue.reachable_before)) && may_expire(backlog, fresh);
  const bool may_overflow_others =
      (fresh.delays || (fresh.message_ttl_ms && backlog.consumers == 0)) &&
      (lowers_limit_on(vhost, *queue.reachable_before) ||
       lowers_limit_on(vhost, *queue.reachable_after));
  const bool has_lower_limit = lowers_length(queue) || config::shortens_ttl(old, fresh);
  if (!may_lose_route && !may_overflow_others && !has_lower_limit) return;
  Routes& routes = routes_.at(vhost);
  const auto room_with = [&](config::EffectiveQueue QueueForecast::*side) {
    return [&, side](const std::string& target) {
      return has_room({vhost, target}, (queues_.at({vhost, target}).*side).settings, backlog.all);
    };
  };
  const DeadLetterFate fate = try_dead_letters(
      name.second, backlog,
      {routes.before, old, *queue.reachable_before, room_with(&Queue::before)},
      {routes.after, fresh, *queue.reachable_after, room_with(&Queue::after)},
      {routes.after, old, *queue.reachable_with_old_settings, room_with(&Queue::after)},
      [&](const std::string& target) {
        return can_keep({vhost, target}, backlog.all);
      });
  queue.keeps_dead_letters = has_lower_limit && fate.is_kept;
  if (queue.keeps_dead_letters) {
    for (const auto& [target, amount] : fate.moves) queues_.at({vhost, target}).moving += amount;
  }
  if (may_overflow_others) {
    for (const auto& [target, amount] : fate.arrivals)
      queues_.at({vhost, target}).arriving += amount;
  }
  if (!may_lose_route || fate.lost == 0) return;
  if (has_new_route)
    add_danger(name, queue, {config::kDeadLetterKeys.begin(), config::kDeadLetterKeys.end()},
               describe_dead_letter_route(old), describe_dead_letter_route(fresh),
               "would leave " + count_of_messages(fate.lost) +
                   " without a dead-letter queue that has room");
  add_lost_routes(name, fate.lost_with_old_settings, fate.needed);
}

void LossPredictor::add_lost_routes(const PlanName& queue, std::uint64_t count,
                                    const RoutePath& needed) {
  const std::string& vhost = queue.first;
  const auto reason = [&](const char* what) {
    return fmt::format("{} of queue '{}' may be dropped without the {}", count_of_messages(count),
                       queue.second, what);
  };
  for (const std::string& source : needed.exchanges) {
    if (changes_exchange({vhost, source})) {
      forecast_.dangers.push_back(
          {.change = {"exchange", vhost, source, describe_definition("exchange", vhost, source),
                      reason("present alternate exchange and settings")},
           .is_of_policy = !changes_.exchanges.contains({vhost, source})});
    }
    const auto removed = changes_.removed.find({vhost, source});
    if (removed == changes_.removed.end()) continue;
    for (const exchange::Binding& it : removed->second) {
      if (!(it.to_exchange ? needed.exchanges : needed.queues).contains(it.destination)) continue;
      forecast_.dangers.push_back(
          {.change = {"exchange", vhost, source, "removal of the " + describe_definition(vhost, it),
                      reason("binding")},
           .binding = it});
    }
  }
}

void LossPredictor::review_limits(const PlanName& name, const Queue& queue) {
  const Backlog& backlog = backlog_of(name);
  const config::QueueSettings& old = queue.before.settings;
  const config::QueueSettings& fresh = queue.after.settings;
  // Nothing will take the messages that are on their way here.
  const std::uint64_t arriving = backlog.consumers == 0 ? queue.arriving.messages : 0;
  if (backlog.all.messages + arriving == 0) return;
  const std::string messages =
      count_of_messages(backlog.all.messages + arriving) + (arriving > 0 ? kWithArriving : "");
  const auto add = [&](const config::QueueLimit& limit, const std::string& effect) {
    if (limit.is_lowered(old, fresh))
      add_danger(name, queue, {limit.key}, limit.describe(old), limit.describe(fresh), effect);
  };
  if (old.keeps_dead_letters() && !fresh.keeps_dead_letters() &&
      (backlog.kept_dead_letters > 0 || may_expire(backlog, fresh))) {
    const auto& [exchange, key, strategy] = config::kDeadLetterKeys;
    add_danger(name, queue, {strategy, exchange, key, config::kOverflowKey}, "at-least-once",
               "at-most-once", "could drop the dead letters of " + messages);
  }
  if (!backlog.is_flowing) add(config::kExpiresLimit, "would shorten the life of " + messages);
  add(config::kAgeLimit, "would shorten the life of " + messages);
  if (queue.keeps_dead_letters || !config::kMessageTtlLimit.is_lowered(old, fresh)) return;
  // The file may uncover a run-time policy, under which no message keeps its deadline.
  if (plan_.policies.is_of_run_time(queue.after.policy.find(config::kMessageTtlLimit.key)) ||
      (arriving > 0 && !fresh.dead_letter_exchange && is_wrong_unit(queue))) {
    add(config::kMessageTtlLimit, "would shorten the life of " + messages);
  } else if (expires_behind(backlog, queue)) {
    add(config::kMessageTtlLimit, "would let new messages expire behind " + messages);
  }
}

void LossPredictor::review_length(const PlanName& name, const Queue& queue) {
  if (queue.keeps_dead_letters || !lowers_length(queue)) return;
  const config::QueueSettings& old = queue.before.settings;
  const config::QueueSettings& fresh = queue.after.settings;
  MessageAmount all = backlog_of(name).all;
  all += queue.arriving;
  const bool stops_refusing = old.overflow != fresh.overflow;
  // A queue that refuses messages is often exactly full. The next one would push a waiting one out.
  const bool counts_next = stops_refusing && all.messages > 0 &&
                           !config::kLengthLimit.is_lowered(old, fresh) &&
                           !config::kBytesLimit.is_lowered(old, fresh);
  if (counts_next) all += {1, all.bytes / all.messages};
  for (const auto& [limit, amount] :
       {std::pair(config::kLengthLimit, all.messages), std::pair(config::kBytesLimit, all.bytes)}) {
    if (std::cmp_less_equal(amount, limit.of(fresh))) continue;
    const std::uint64_t excess = amount - static_cast<std::uint64_t>(limit.of(fresh));
    std::string effect =
        "would drop " + (limit.key == config::kLengthLimit.key ? count_of_messages(excess)
                                                               : fmt::format("{} bytes", excess));
    if (counts_next) effect += " at the next publish";
    if (queue.arriving.messages > 0) effect += kWithArriving;
    if (backlog_of(name).ready < backlog_of(name).all.messages &&
        fresh.type != config::QueueType::kStream)
      effect += ", counting the unacked ones as if requeued";
    if (limit.is_lowered(old, fresh)) {
      std::vector keys{limit.key};
      if (stops_refusing) keys.push_back(config::kOverflowKey);
      add_danger(name, queue, keys, limit.describe(old), limit.describe(fresh), effect);
    } else if (stops_refusing) {
      add_danger(name, queue, {config::kOverflowKey}, "reject-publish", "drop-head", effect);
    }
  }
}

void LossPredictor::review_discards() {
  // With 0, nothing is kept and nothing is evicted.
  const std::uint64_t bound = plan_.configuration.settings.discarded.max_bytes;
  if (bound == 0 || (discard_bytes_before_ != 0 && bound >= discard_bytes_before_)) return;
  MessageAmount kept;
  for (const auto& [name, queue] : queues_) {
    if (queue.before.settings.holds_discards)
      kept += {backlog_of(name).all.messages, backlog_of(name).stored_bytes};
  }
  if (kept.bytes <= bound) return;
  forecast_.evicted_discards = kept.messages - bound / (kept.bytes / kept.messages + 1);
  forecast_.dangers.push_back(
      {{.kind = "node",
        .vhost = "",
        .name = "",
        .object = "setting 'discarded'",
        .reason = fmt::format("max_bytes {} -> {} would drop about {}", discard_bytes_before_,
                              bound, count_of_messages(forecast_.evicted_discards)),
        .wanted = std::to_string(bound)}});
}

void LossPredictor::add_danger(const PlanName& name, const Queue& queue,
                               std::vector<std::string_view> keys, const std::string& from,
                               const std::string& to, const std::string& effect) {
  const std::string_view key = keys.front();
  const auto has_policy = [key](const config::EffectiveQueue& it) {
    return it.policy.find(key) != nullptr && it.policy.find(key)->policy != nullptr;
  };
  forecast_.dangers.push_back(
      {.change = {.kind = "queue",
                  .vhost = name.first,
                  .name = name.second,
                  .object = describe_definition("queue", name.first, name.second),
                  .reason = fmt::format("{} {} -> {} {}", key, from, to, effect),
                  .wanted = fmt::format("{} {}", key, to)},
       .keys = std::move(keys),
       .is_of_policy =
           !queue.has_tighter_arguments && (has_policy(queue.before) || has_policy(queue.after))});
}

}  // namespace leveret::server
