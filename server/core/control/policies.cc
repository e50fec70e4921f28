#include "server/core/control/policies.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "exchange/types/delayed.h"
#include "server/core/queues/publish/stored_keys.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

using config::kAlternateKey;

// `limit`: 0 means none.
void use_default_limit(std::uint64_t limit, std::optional<std::int64_t>* setting) {
  if (limit != 0 && !*setting) *setting = static_cast<std::int64_t>(limit);
}

config::PolicySet::Filter is_in(const config::Keyed<config::PolicyDefinition>& policies) {
  return [&policies](const auto& it) { return policies.contains(config::catalog_key(it)); };
}

}  // namespace

Policies::Policies(const config::Configuration& configuration)
    : policies_(configuration.definitions.policies, configuration.definitions.operator_policies),
      compatibility_(configuration.settings.compatibility),
      subscription_limits_(managed_queues->default_limits(configuration.settings)),
      discarded_(configuration.settings.discarded) {}

Policies::Policies(const config::Catalog& catalog, const config::Configuration& configuration,
                   std::int64_t store_time_shift) {
  config::Catalog only_policies;
  only_policies.policies = catalog.policies;
  only_policies.operator_policies = catalog.operator_policies;
  const config::Definitions lists = config::definitions_of(only_policies);
  policies_ = config::PolicySet(lists.policies, lists.operator_policies);
  follow_settings(configuration.settings);
  follow_file(configuration, store_time_shift);
}

void Policies::follow_file(const config::Configuration& configuration,
                           std::int64_t store_time_shift) {
  store_time_shift_ = store_time_shift;
  file_ = {};
  for (const auto& it : configuration.definitions.policies) file_.policies.put(it);
  for (const auto& it : configuration.definitions.operator_policies)
    file_.operator_policies.put(it);
  suspended_.clear();
  holds_.clear();
  for (const auto& hold : configuration.applied.holds) holds_[{hold.vhost, hold.name}] = hold;
  held_alternates_.clear();
  for (const config::AlternateHold& hold : configuration.applied.alternates) {
    held_alternates_[{hold.vhost, hold.exchange}] =
        std::make_shared<const config::PolicyDefinition>(config::PolicyDefinition{
            .vhost = hold.vhost,
            .name = hold.policy,
            .pattern = "",
            .definition =
                protocol::FieldTableBuilder().string(kAlternateKey, hold.alternate).take()});
  }
}

bool Policies::is_of_run_time(const config::EffectiveKey* key) const {
  if (key == nullptr || key->policy == nullptr) return false;
  const bool of_operator = key->source == config::EffectiveKey::Source::kOperatorPolicy;
  return !is_in(of_operator ? file_.operator_policies : file_.policies)(*key->policy);
}

config::HeldKey Policies::copy_for_hold(const Name& queue, config::QueueType type,
                                        std::string_view key, const config::Catalog& stays) const {
  const auto cut = [key](const config::AppliedPolicies& policies) {
    std::vector<config::PolicyDefinition> copies;
    for (const auto& it : policies)
      copies.push_back(config::with_keys(*it, [key](std::string_view one) { return one == key; }));
    return copies;
  };
  const auto& [vhost, name] = queue;
  const auto target = config::target_of(type);
  return {std::string(key), cut(policies_.match(vhost, target, name, is_in(stays.policies))),
          cut(policies_.match_operator(vhost, target, name, is_in(stays.operator_policies)))};
}

config::AppliedPolicies Policies::match_in_file(const Name& object,
                                                config::PolicyTarget target) const {
  return policies_.match(object.first, target, object.second, std::not_fn(is_in(file_.policies)));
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
  if (from_arguments.delays || is_key_queue(name)) return {from_arguments, {}};
  const Name queue{vhost.name, name};
  const auto held = holds_.find(queue);
  const config::QueueHold* hold = held == holds_.end() ? nullptr : &held->second;
  config::EffectiveQueue result = with_policies(queue, from_arguments, hold);
  if (hold != nullptr) {
    hold->complete(&result);
    keep_earlier_ttls(queue, *hold, &result.settings);
  }
  if (suspended_.contains(queue)) {
    for (const config::QueueLimit& it : config::kQueueLimits) (result.settings.*it.setting).reset();
  }
  return result;
}

void Policies::keep_earlier_ttls(const Name& queue, const config::QueueHold& hold,
                                 config::QueueSettings* settings) const {
  if (hold.earlier_ttls.empty() || !settings->message_ttl_ms) return;
  // A run-time policy also applies to waiting messages.
  const auto target = config::target_of(settings->type);
  const auto without_file = [](config::AppliedPolicies policies, const auto& of_file) {
    std::erase_if(policies, [&of_file](const auto& it) { return is_in(of_file)(*it); });
    return policies;
  };
  config::QueueSettings bare;
  bare.type = settings->type;
  const auto& [vhost, name] = queue;
  const std::int64_t cap =
      settings->holds_discards
          ? INT64_MAX
          : config::kMessageTtlLimit.of(
                config::effective_queue(
                    bare, without_file(policies_.match(vhost, target, name), file_.policies),
                    without_file(policies_.match_operator(vhost, target, name),
                                 file_.operator_policies))
                    .settings);
  for (const config::EarlierTtl& it : hold.earlier_ttls) {
    const std::int64_t ttl = std::min(it.ttl_ms, cap);
    if (ttl > *settings->message_ttl_ms)
      settings->earlier_ttls.push_back({it.published_until_ms - store_time_shift_, ttl});
  }
}

config::EffectiveQueue Policies::with_policies(const Name& queue,
                                               const config::QueueSettings& from_arguments,
                                               const config::QueueHold* hold) const {
  if (from_arguments.holds_discards) {
    config::QueueSettings own;
    own.holds_discards = true;
    if (discarded_.max_age_ms > 0) own.message_ttl_ms = discarded_.max_age_ms;
    return {own, {}};
  }
  const auto target = config::target_of(from_arguments.type);
  const auto& [vhost, name] = queue;
  config::AppliedPolicies own = policies_.match(vhost, target, name);
  config::AppliedPolicies of_operator = policies_.match_operator(vhost, target, name);
  if (hold != nullptr && !hold->keys.empty()) {
    own = hold->substitute(own, policies_.match(vhost, target, name, is_in(file_.policies)),
                           /*of_operator=*/false);
    of_operator = hold->substitute(
        of_operator, policies_.match_operator(vhost, target, name, is_in(file_.operator_policies)),
        /*of_operator=*/true);
  }
  config::EffectiveQueue result =
      config::effective_queue(from_arguments, std::move(own), std::move(of_operator));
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
  config::AppliedPolicies matched =
      policies_.match(vhost.name, config::PolicyTarget::kExchange, spec.name);
  if (const auto held = held_alternates_.find({vhost.name, spec.name});
      held != held_alternates_.end()) {
    // It takes the place of the file's value, so a stronger run-time policy still wins.
    const auto is_file_value = [this](const auto& it) {
      return is_in(file_.policies)(*it) && protocol::FieldTable(it->definition).find(kAlternateKey);
    };
    matched.insert(std::ranges::find_if(matched, is_file_value), held->second);
  }
  config::EffectiveExchange now = config::effective_exchange(
      exchange->alternate_argument, std::move(matched),
      is_router || spec.cache ? protocol::FieldTable(spec.arguments) : protocol::FieldTable());
  if (!is_router) now.router = body_reading_of(spec, now);
  const config::DiscardReasons expected = now.policy.expected_discards();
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
