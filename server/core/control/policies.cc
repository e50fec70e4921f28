#include "server/core/control/policies.h"

#include <tuple>
#include <utility>

#include "exchange/types/delayed.h"
#include "server/core/queues/publish/stored_keys.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// `limit`: 0 means none.
void use_default_limit(std::uint64_t limit, std::optional<std::int64_t>* setting) {
  if (limit != 0 && !*setting) *setting = static_cast<std::int64_t>(limit);
}

}  // namespace

Policies::Policies(const config::Configuration& configuration)
    : policies_(configuration.definitions.policies, configuration.definitions.operator_policies),
      compatibility_(configuration.settings.compatibility),
      subscription_limits_(managed_queues->default_limits(configuration.settings)),
      discarded_(configuration.settings.discarded) {}

Policies::Policies(const config::Catalog& catalog, const config::Settings& settings) {
  config::Catalog only_policies;
  only_policies.policies = catalog.policies;
  only_policies.operator_policies = catalog.operator_policies;
  const config::Definitions lists = config::definitions_of(only_policies);
  policies_ = config::PolicySet(lists.policies, lists.operator_policies);
  follow_settings(settings);
}

void Policies::set_holds(const std::vector<config::QueueHold>& holds) {
  holds_.clear();
  for (const config::QueueHold& hold : holds) holds_[{hold.vhost, hold.name}] = hold;
}

void Policies::set_held_alternates(const std::vector<config::AlternateHold>& holds) {
  held_alternates_.clear();
  for (const auto& hold : holds) held_alternates_[{hold.vhost, hold.exchange}] = hold.alternate;
}

bool Policies::follow_settings(const config::Settings& settings) {
  const auto used = [this] {
    return std::tuple(compatibility_.overflow_drops, compatibility_.rabbitmq4_quorum_queues,
                      subscription_limits_, discarded_.max_age_ms);
  };
  const auto before = used();
  compatibility_ = settings.compatibility;
  subscription_limits_ = managed_queues->default_limits(settings);
  discarded_ = settings.discarded;
  return used() != before;
}

config::EffectiveQueue Policies::in_force(const Vhost& vhost, const std::string& name,
                                          const config::QueueSettings& from_arguments) const {
  config::EffectiveQueue result = without_hold(vhost, name, from_arguments);
  if (holds_.empty()) return result;
  if (const auto at = holds_.find({vhost.name, name}); at != holds_.end())
    at->second.apply_to(&result.settings);
  return result;
}

config::EffectiveQueue Policies::without_hold(const Vhost& vhost, const std::string& name,
                                              const config::QueueSettings& from_arguments) const {
  if (from_arguments.delays || is_key_queue(name)) return {from_arguments, {}};
  if (from_arguments.holds_discards) {
    config::QueueSettings own;
    own.holds_discards = true;
    if (discarded_.max_age_ms > 0) own.message_ttl_ms = discarded_.max_age_ms;
    return {own, {}};
  }
  const auto target = config::target_of(from_arguments.type);
  config::EffectiveQueue result =
      config::effective_queue(from_arguments, policies_.match(vhost.name, target, name),
                              policies_.match_operator(vhost.name, target, name));
  result.settings.overflow_drops = compatibility_.overflow_drops;
  if (from_arguments.type != config::QueueType::kStream &&
      managed_queues->traits_of(name).is_subscription) {
    use_default_limit(subscription_limits_.first, &result.settings.max_length);
    use_default_limit(subscription_limits_.second, &result.settings.max_length_bytes);
  }
  if (compatibility_.rabbitmq4_quorum_queues) config::use_rabbitmq4_defaults(&result);
  return result;
}

config::EffectivePolicy Policies::of_default_exchange(const Vhost& vhost) const {
  const config::EffectiveExchange all = config::effective_exchange(
      std::nullopt, policies_.match(vhost.name, config::PolicyTarget::kExchange, "amq.default"));
  config::EffectivePolicy applied;
  if (const auto* key = all.policy.find(config::kExpectedDiscardsKey)) applied.keys.push_back(*key);
  return applied;
}

// For the rules of an exchange that is not a router. Like consumers, it decompresses by default.
static config::RouterSettings body_reading_of(const exchange::ExchangeSpec& spec,
                                              const config::EffectiveExchange& effective) {
  config::RouterSettings settings{.body_bytes_max = effective.router.body_bytes_max,
                                  .decompresses = effective.router.decompresses ||
                                                  effective.policy.find("x-decompress") == nullptr};
  for (const char* key : {"x-decompress", "x-max-examined-body"}) {
    if (const auto value = protocol::FieldTable(spec.arguments).find(key))
      config::set_router_key(key, *value, &settings);
  }
  return settings;
}

bool Policies::apply_to(const Vhost& vhost, ExchangeRecord* exchange) const {
  exchange::ExchangeSpec& spec = exchange->spec;
  const bool is_router = exchange::is_router(spec);
  config::EffectiveExchange now = config::effective_exchange(
      exchange->alternate_argument,
      policies_.match(vhost.name, config::PolicyTarget::kExchange, spec.name),
      is_router || spec.cache ? protocol::FieldTable(spec.arguments) : protocol::FieldTable());
  if (!is_router) now.router = body_reading_of(spec, now);
  const config::DiscardReasons expected = now.policy.expected_discards();
  if (!now.alternate_exchange && held_alternates_.contains({vhost.name, spec.name}))
    now.alternate_exchange = held_alternates_.at({vhost.name, spec.name});
  const bool differs = now.alternate_exchange != spec.alternate_exchange ||
                       now.router != spec.router || expected != spec.expected_discards;
  spec.expected_discards = expected;
  spec.alternate_exchange = std::move(now.alternate_exchange);
  spec.router = std::move(now.router);
  exchange->policy = std::move(now.policy);
  return differs;
}

void log_policy(std::string_view kind, const Vhost& vhost, const std::string& name,
                const config::EffectivePolicy& policy, bool fresh) {
  if (!log_of(LogArea::kDefinitions).should_log(spdlog::level::debug)) return;
  if (fresh && policy.policies.empty() && policy.operator_policies.empty()) return;
  log_of(LogArea::kDefinitions)
      .debug("in force on {} '{}' in vhost '{}': {}", kind, name, vhost.name, policy.to_text());
}

}  // namespace leveret::server
