#include "config/yaml/topology_warnings.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/effective_policy.h"
#include "config/model/exchange_rules.h"
#include "protocol/base/words.h"

namespace leveret::config {
namespace {

// Marks the policies that exclude each other as merging, so that a PolicySet returns all matches.
std::vector<PolicyDefinition> competing_policies(std::vector<PolicyDefinition> policies) {
  std::erase_if(policies, [](const PolicyDefinition& policy) { return policy.merge; });
  for (PolicyDefinition& policy : policies) policy.merge = true;
  return policies;
}

std::string_view text_in_table(const std::string& table, std::string_view key) {
  return protocol::FieldTable(table).string_or(key);
}

class TopologyWarnings {
 public:
  TopologyWarnings(const DefinitionSources& sources, Configuration* configuration)
      : sources_(sources), all_(configuration->definitions), notices_(configuration->notices) {}

  void check() {
    for (const VhostDefinition& vhost : all_.vhosts) {
      default_types_[vhost.name] = vhost.default_queue_type;
      direct_.emplace(vhost.name, "amq.direct");
      topic_.emplace(vhost.name, "amq.topic");
      direct_keys_[{vhost.name, "amq.direct"}];
    }
    for (std::size_t i = 0; i < all_.exchanges.size(); ++i)
      check_exchange(all_.exchanges[i], sources_.exchanges[i]);
    for (std::size_t i = 0; i < all_.bindings.size(); ++i)
      check_binding(all_.bindings[i], sources_.bindings[i]);
    for (std::size_t i = 0; i < all_.queues.size(); ++i)
      check_queue(all_.queues[i], sources_.queues[i]);
    for (std::size_t i = 0; i < all_.policies.size(); ++i)
      check_policy(all_.policies[i], sources_.policies[i]);
  }

 private:
  using Key = std::pair<std::string_view, std::string_view>;  // vhost and name

  static constexpr const char* kAtLeastOnce =
      "at-least-once dead-lettering is not in force, so dead letters can be lost; it needs the "
      "overflow mode reject-publish and a dead-letter exchange";

  void check_exchange(const ExchangeDefinition& exchange, const YamlValue& item) {
    const Key key{exchange.vhost, exchange.name};
    const std::string_view type =
        routing_type_name(exchange.type, protocol::FieldTable(exchange.arguments));
    if (type == "direct") direct_.insert(key);
    const bool has_alternate =
        !text_in_table(exchange.arguments, "alternate-exchange").empty() ||
        effective_exchange(std::nullopt,
                           policies_.match(key.first, PolicyTarget::kExchange, key.second))
            .alternate_exchange;
    if (type == "topic") topic_.insert(key);
    if (type == "direct" && !has_alternate) direct_keys_[key];
    // These two types are meant to get their bindings later.
    if (!has_alternate && type != "x-router" && type != "x-recent-history") unbound_[key] = &item;

    AppliedPolicies matches = competing_.match(key.first, PolicyTarget::kExchange, key.second);
    if (matches.empty()) return;
    // A policy for queues that lacks apply-to also matches exchanges, and is not missed there.
    const auto is_for_queues = [](const auto& policy) {
      return policy->apply_to == ApplyTo::kAll &&
             text_in_table(policy->definition, "alternate-exchange").empty();
    };
    matches.erase(std::remove_if(matches.begin() + 1, matches.end(), is_for_queues), matches.end());
    check_priorities(matches, item);
  }

  void check_binding(const BindingDefinition& binding, const YamlValue& item) {
    const Key source{binding.vhost, binding.source};
    unbound_.erase(source);
    const std::vector<std::string> words = split_words(binding.routing_key, ".");
    if (const auto keys = direct_keys_.find(source); keys != direct_keys_.end())
      keys->second.insert(binding.routing_key);
    const auto has_false_wildcard = [](const std::string& word) {
      return word == "+" || (word.size() > 1 && word.find_first_of("#*") != std::string::npos) ||
             word.find("/+") != std::string::npos;
    };
    if (std::ranges::any_of(words, has_false_wildcard) && topic_.contains(source)) {
      notices_.push_back(item.located(
          "the routing key is compared literally where it seems to have a wildcard; only * and # "
          "are wildcards, and only as whole words between dots, as in `sensors.#`"));
    }
    if ((has_word(words, "#") || has_word(words, "*")) && direct_.erase(source) != 0) {
      notices_.push_back(
          item.located("the routing key has a wildcard, but the source is a direct exchange, which "
                       "compares keys literally; use an exchange with `type: topic`"));
    }
  }

  void check_queue(const QueueDefinition& queue, const YamlValue& item) {
    const std::string arguments =
        with_default_type(queue.arguments, default_types_[queue.vhost], queue.durable,
                          /*exclusive=*/false, queue.auto_delete);
    QueueSettings declared;
    restore_queue_arguments({queue.vhost, queue.name}, protocol::FieldTable(arguments), &declared);
    const PolicyTarget target = target_of(declared.type);
    check_priorities(competing_.match(queue.vhost, target, queue.name), item);
    check_priorities(competing_.match_operator(queue.vhost, target, queue.name), item);

    const auto [settings, applied] =
        effective_queue(declared, policies_.match(queue.vhost, target, queue.name),
                        policies_.match_operator(queue.vhost, target, queue.name));
    check_dead_letter_exchange({queue.vhost, settings.dead_letter_exchange.value_or("")});
    if (settings.dead_letter_routing_key)
      check_dead_letter_key({queue.vhost, settings.dead_letter_exchange.value_or("")},
                            *settings.dead_letter_routing_key, item);
    if (settings.dead_letter_strategy != DeadLetterStrategy::kAtLeastOnce) return;
    for (const auto& policy : applied.policies) judged_.emplace(policy->vhost, policy->name);
    if (!settings.keeps_dead_letters()) notices_.push_back(item.located(kAtLeastOnce));
  }

  // A policy also applies to the queues that clients declare.
  void check_policy(const PolicyDefinition& policy, const YamlValue& item) {
    check_dead_letter_exchange(
        {policy.vhost, text_in_table(policy.definition, "dead-letter-exchange")});
    if (const auto key = text_in_table(policy.definition, "dead-letter-routing-key"); !key.empty())
      check_dead_letter_key(
          {policy.vhost, text_in_table(policy.definition, "dead-letter-exchange")},
          std::string(key), item);
    if (!policy.merge && !judged_.contains({policy.vhost, policy.name}) &&
        text_in_table(policy.definition, "dead-letter-strategy") == "at-least-once" &&
        text_in_table(policy.definition, "overflow") != "reject-publish") {
      notices_.push_back(item.located(kAtLeastOnce));
    }
  }

  void check_dead_letter_exchange(const Key& exchange) {
    if (const auto found = unbound_.extract(exchange)) {
      notices_.push_back(found.mapped()->located(
          "this dead-letter exchange has no binding, so its messages reach no queue; add one to "
          "`bindings`, unless a client binds a queue"));
    }
  }

  void check_dead_letter_key(const Key& exchange, const std::string& key, const YamlValue& item) {
    const auto keys = direct_keys_.find(exchange);
    if (keys == direct_keys_.end() || keys->second.empty() || !keys->second.insert(key).second)
      return;
    notices_.push_back(item.located(
        "the dead-letter routing key matches no binding of the exchange '" +
        std::string(exchange.second) +
        "', so dead letters reach no queue; correct it, unless a client binds a queue"));
  }

  // `matches` has the strongest policy first.
  void check_priorities(const AppliedPolicies& matches, const YamlValue& item) {
    for (std::size_t i = 1; i < matches.size() && matches[i]->priority == matches[0]->priority;
         ++i) {
      if (!hidden_.insert(matches[i].get()).second) continue;
      notices_.push_back(item.located(
          "policy '" + matches[i]->name + "' is ignored here, because policy '" + matches[0]->name +
          "' also matches and has the same priority; change a priority, or set `merge: true`"));
    }
  }

  const DefinitionSources& sources_;
  const Definitions& all_;
  std::vector<std::string>& notices_;
  const PolicySet policies_{all_.policies, all_.operator_policies};
  const PolicySet competing_{competing_policies(all_.policies),
                             competing_policies(all_.operator_policies)};
  std::map<std::string_view, std::string_view> default_types_;  // by vhost
  std::set<Key> topic_;
  // The keys of each direct exchange that are bound, or were reported.
  std::map<Key, std::set<std::string>> direct_keys_;
  // An exchange leaves these two when it is reported.
  std::set<Key> direct_;
  std::map<Key, const YamlValue*> unbound_;
  std::set<Key> judged_;  // policies whose dead-letter strategy was checked on a declared queue
  std::set<const PolicyDefinition*> hidden_;
};

}  // namespace

void warn_about_topology(const DefinitionSources& sources, Configuration* configuration) {
  TopologyWarnings(sources, configuration).check();
}

}  // namespace leveret::config
