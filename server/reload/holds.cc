#include "server/reload/holds.h"

#include <algorithm>
#include <map>
#include <utility>

#include "exchange/extra_keys.h"

namespace leveret::server {
namespace {

class HoldMaker {
 public:
  HoldMaker(const Control& control, FilePlan& plan) : control_(control), plan_(plan) {
    for (const config::QueueHold& it : plan.configuration.applied.holds)
      holds_[{it.vhost, it.name}] = it;
  }

  void hold_key(const PlanName& queue, const config::EffectiveQueue& before, std::string_view key) {
    config::QueueHold& hold = holds_[queue];
    if (hold.holds(key)) return;
    const Policies& policies = plan_.policies_before;
    if (const auto earlier = policies.holds().find(queue);
        earlier != policies.holds().end() && earlier->second.holds(key)) {
      return hold.add(*std::ranges::find(earlier->second.keys, key, &config::HeldKey::key),
                      earlier->second.values());
    }
    hold.add(policies.copy_for_hold(queue, before.settings.type, key, plan_.made),
             policies.is_of_run_time(before.policy.find(key)) ? config::QueueSettings()
                                                              : before.settings);
  }

  void hold_exchange(const PlanName& exchange) {
    Vhost* vhost = control_.vhosts.find(exchange.first);
    const ExchangeRecord* record =
        vhost == nullptr ? nullptr : vhost->find_exchange(exchange.second);
    if (record == nullptr) return;
    for (config::ExchangeDefinition& it : plan_.objects.exchanges) {
      if (it.vhost == exchange.first && it.name == exchange.second &&
          has_new_arguments(control_, it))
        it.arguments = record->spec.arguments;
    }
    ExchangeRecord before = *record;
    plan_.policies_before.apply_to(*vhost, &before);
    const config::EffectiveKey* key = before.policy.find(config::kAlternateKey);
    if (key != nullptr && key->policy != nullptr && before.spec.alternate_exchange)
      plan_.configuration.applied.alternates.push_back(
          {exchange.first, exchange.second, *before.spec.alternate_exchange, key->policy->name});
  }

  void keep_deadlines(const PlanName& name, const QueueForecast& queue, const Backlog& backlog) {
    constexpr std::size_t kEarlierTtlsMax = 16;
    const MonotonicMs now = control_.loop.clock().now_ms();
    const config::QueueSettings& old = queue.before.settings;
    std::vector<config::EarlierTtl> ttls = old.earlier_ttls;
    // The age of unacked messages is not known.
    std::erase_if(ttls, [&](const config::EarlierTtl& it) {
      const std::int64_t age_ms = now - it.published_until_ms;
      return age_ms > it.ttl_ms ||
             (backlog.ready == backlog.all.messages && queue.age_ms + kPlanningMsMax < age_ms);
    });
    const bool is_held = holds_.contains(name) && holds_[name].holds(config::kMessageTtlLimit.key);
    if (!is_held) ttls.push_back({now, config::kMessageTtlLimit.of(old)});
    std::erase_if(ttls, [&queue](const config::EarlierTtl& it) {
      return it.ttl_ms <= config::kMessageTtlLimit.of(queue.after.settings);
    });
    if (ttls.empty()) return;
    if (ttls.size() > kEarlierTtlsMax) {
      ttls[0].published_until_ms = ttls[1].published_until_ms;
      ttls.erase(ttls.begin() + 1);
    }
    for (config::EarlierTtl& it : ttls) it.published_until_ms += control_.store_time_shift;
    config::QueueHold& hold = holds_[name];
    if (!is_held) hold.message_ttl_ms = ttls.front().ttl_ms;
    hold.earlier_ttls = std::move(ttls);
  }

  void finish() {
    for (config::QueueDefinition& it : plan_.objects.queues) {
      const auto hold = holds_.find({it.vhost, it.name});
      if (hold != holds_.end() && has_new_arguments(control_, it))
        keep_arguments(hold->second, &it);
    }
    std::vector<config::QueueHold>& all = plan_.configuration.applied.holds;
    all.clear();
    for (auto& [queue, hold] : holds_) {
      std::tie(hold.vhost, hold.name) = queue;
      all.push_back(std::move(hold));
    }
    plan_.policies.follow_file(plan_.configuration, control_.store_time_shift);
  }

 private:
  // The age of a backlog was measured at most so long ago.
  static constexpr std::int64_t kPlanningMsMax = 600'000;

  void keep_arguments(const config::QueueHold& hold, config::QueueDefinition* queue) const {
    const auto is_held = [&hold](std::string_view name) {
      return name.starts_with("x-") && hold.holds(name.substr(2));
    };
    const std::string& old = control_.vhosts.find(queue->vhost)->queues.at(queue->name).arguments;
    protocol::FieldTableBuilder mixed;
    for (const auto& [name, value] : protocol::FieldTable(queue->arguments)) {
      if (!is_held(name)) mixed.value(name, value);
    }
    for (const auto& [name, value] : protocol::FieldTable(old)) {
      if (is_held(name)) mixed.value(name, value);
    }
    queue->arguments = mixed.take();
  }

  const Control& control_;
  FilePlan& plan_;
  std::map<PlanName, config::QueueHold> holds_;
};

void hold_for_upgrade(std::string_view kind, const std::string& in_force, auto* wanted,
                      FilePlan* plan) {
  plan->held.push_back({kind, wanted->vhost, wanted->name,
                        describe_definition(kind, wanted->vhost, wanted->name),
                        describe_table_change(in_force, wanted->arguments) +
                            " was not in effect before the upgrade, and only a reload applies it"});
  wanted->arguments = in_force;
}

void hold_exchanges_for_upgrade(const Control& control, const config::AppliedState& last,
                                FilePlan* plan) {
  for (config::ExchangeDefinition& it : plan->objects.exchanges) {
    const auto is_same = [&it](const auto& other) {
      return other.vhost == it.vhost && other.name == it.name;
    };
    if ((last.waiting_exchanges && std::ranges::none_of(*last.waiting_exchanges, is_same)) ||
        !has_new_arguments(control, it))
      continue;
    const std::string& old = control.vhosts.find(it.vhost)->exchanges.at(it.name).spec.arguments;
    // A first alternate exchange only saves messages.
    const std::string rest =
        exchange::without(protocol::FieldTable(it.arguments), config::kAlternateKey);
    if (describe_table_change(old, rest).empty()) continue;
    hold_for_upgrade("exchange", old, &it, plan);
    plan->configuration.applied.waiting_exchanges->push_back(it);
  }
}

}  // namespace

void hold_back(const Control& control, const config::Configuration& last, const Backlogs& backlogs,
               const Forecast& forecast, const std::vector<Danger>& dangers,
               const std::set<PlanName>& retimed, FilePlan* plan) {
  HoldMaker maker(control, *plan);
  std::set<std::string> known;
  for (const Danger& danger : dangers) {
    const HeldChange& change = danger.change;
    const PlanName name{change.vhost, change.name};
    for (const std::string_view key : danger.keys)
      maker.hold_key(name, forecast.queues.at(name).before, key);
    if (!known.insert(change.identity()).second) continue;
    plan->held.push_back(change);
    if (danger.binding) {
      keep_binding(change.vhost, *danger.binding, plan);
    } else if (change.kind == "exchange") {
      maker.hold_exchange(name);
    } else if (change.kind == "node") {
      plan->configuration.applied.held_discard_bytes =
          last.applied.held_discard_bytes.value_or(last.settings.discarded.max_bytes);
    }
  }
  for (const auto& [name, queue] : forecast.queues) {
    const auto backlog = backlogs.find(name);
    if (backlog != backlogs.end() && backlog->second.all.messages > 0 && !retimed.contains(name))
      maker.keep_deadlines(name, queue, backlog->second);
  }
  maker.finish();
}

void hold_arguments_from_before_upgrade(const Control& control, const config::Configuration& last,
                                        FilePlan* plan) {
  hold_exchanges_for_upgrade(control, last.applied, plan);
  const PlannedQueues queues(control, *plan);
  const auto& earlier = plan->policies_before.holds();
  for (config::QueueDefinition& it : plan->objects.queues) {
    const PlanName name{it.vhost, it.name};
    const bool waits =
        earlier.contains(name) ? earlier.at(name).waits_for_reload : last.applied.version == 0;
    if (!waits || !has_new_arguments(control, it)) continue;
    const QueueRecord& record = *queues.record(name);
    const config::EffectiveQueue unchanged =
        plan->policies.in_force(*control.vhosts.find(it.vhost), it.name, *record.from_arguments);
    if (!config::is_tighter(unchanged.settings, queues.after(name)->settings)) continue;
    hold_for_upgrade("queue", record.arguments, &it, plan);
    config::QueueHold& hold = plan->configuration.applied.holds.emplace_back();
    std::tie(hold.vhost, hold.name) = name;
    hold.waits_for_reload = true;
  }
}

void suspend_stored_limits(Control& control, const config::StoredDefinitions& stored,
                           const config::Configuration& last, const config::Configuration& fresh) {
  std::set<PlanName> suspended;
  for (const config::QueueHold& it : last.applied.holds) suspended.insert({it.vhost, it.name});
  std::map<PlanName, std::string_view> arguments;
  for (const auto& it : fresh.definitions.queues) arguments[{it.vhost, it.name}] = it.arguments;
  for (const config::StoredQueue& queue : stored.queues) {
    const auto at = arguments.find({queue.definition.vhost, queue.definition.name});
    if (at != arguments.end() && at->second != queue.definition.arguments)
      suspended.insert(at->first);
  }
  control.policies.suspend_limits(std::move(suspended));
}

}  // namespace leveret::server
