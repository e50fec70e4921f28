#include <gtest/gtest.h>
#include <random>
#include <rapidcheck/gtest.h>
#include <set>

#include "naive_rule.h"
#include "router_rig.h"

namespace leveret::exchange::binding_rules_test {

namespace {

// The model asks an exchange that has only this binding, without its rule.
bool matches_without_rule(ExchangeType type, Binding binding, const RouteRequest& request) {
  RouteBuilder routes;
  routes.put_exchange({.name = "e", .type = type});
  routes.put_queue(binding.destination, {});
  binding.ignores_rule = true;
  routes.bind(binding);
  static Router router(1);
  std::vector<QueueId> queues;
  router.route(*routes.snapshot(), request, &queues);
  return !queues.empty();
}

RC_GTEST_PROP(BindingRules, TheBindingMustMatchAndTheRuleToo, (std::uint32_t seed)) {
  using enum ExchangeType;
  constexpr std::array kKeys{"a", "a.b", "a.*", "#"};
  std::mt19937 random(seed);
  const ExchangeType type = std::array{kDirect, kFanout, kTopic, kHeaders}[random() % 4];
  RouterRig rig;
  rig.routes.put_exchange({.name = "e", .type = type});
  std::vector<std::pair<Binding, NaiveRule>> bound;
  for (int step = 0; step < 20; ++step) {
    const NaiveRule rule = draw_rule(random, 1);
    protocol::FieldTableBuilder arguments;
    arguments.value(random() % 2 == 0 ? "a" : "b", {}).string("x-rule", rule.text);
    Binding binding{"e", std::to_string(random() % 10), false, kKeys[random() % 4],
                    arguments.take()};
    binding.ignores_rule = random() % 8 == 0;
    if (rig.routes.bind(binding)) bound.emplace_back(binding, rule);

    const NaiveMessage message = draw_message(random);
    const RouteRequest request{"e", kKeys[random() % 2], {}, protocol::FieldTable(message.headers),
                               {},  message.body};
    std::set<std::string> expected;
    bool meets_rule = false;
    for (const auto& [one, its_rule] : bound) {
      if (!matches_without_rule(type, one, request)) continue;
      meets_rule |= !one.ignores_rule;
      if (one.ignores_rule || its_rule.holds(message)) expected.insert(one.destination);
    }
    // A later change must not reach the snapshot.
    const RouteSnapshotRef snapshot = rig.routes.snapshot();
    if (random() % 3 == 0) {
      RC_ASSERT(rig.routes.unbind(bound.front().first));
      bound.erase(bound.begin());
    }
    std::vector<QueueId> queues;
    RC_ASSERT(rig.router.route(*snapshot, request, &queues).cacheable ==
              (!meets_rule && type != kHeaders));
    std::set<std::string> found;
    for (const QueueId& id : queues) found.insert(std::to_string(id.index));
    RC_ASSERT(found == expected);
  }
}

}  // namespace

}  // namespace leveret::exchange::binding_rules_test
