#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck/gtest.h>
#include <set>

#include "config/rule/parser.h"
#include "exchange/content/message_fields.h"
#include "exchange/content/subscription.h"
#include "naive_rule.h"
#include "router_rig.h"

namespace leveret::exchange::rule_model_test {
namespace {

using config::Conflict;

struct Bound {
  int queue;
  std::string rule;
  int priority;

  bool operator==(const Bound&) const = default;
};

bool holds_plainly(const std::string& text, const NaiveMessage& message) {
  std::string error;
  const auto rule = config::rule::parse(text, &error);
  RC_ASSERT(error == "");
  const RouteRequest request{.headers = protocol::FieldTable(message.headers),
                             .body = message.body};
  static MessageFields fields;
  fields.forget();
  fields.show(request, UINT64_MAX);
  return holds(*rule, fields);
}

// `all`: oldest first.
std::string recipients(std::vector<Bound> all, Conflict conflict, const NaiveMessage& message) {
  std::erase_if(all, [&](const Bound& one) { return !holds_plainly(one.rule, message); });
  if (all.empty()) return "";
  if (conflict == Conflict::kLast) return std::to_string(all.back().queue);
  if (conflict == Conflict::kFirst) {
    return std::to_string(std::ranges::max_element(all, {}, &Bound::priority)->queue);
  }
  std::set<char> names;
  for (const Bound& one : all) names.insert(static_cast<char>('0' + one.queue));
  return {names.begin(), names.end()};
}

std::mt19937 seeded() {
  return std::mt19937(
      *rc::gen::noShrink(rc::gen::resize(100, rc::gen::arbitrary<std::uint32_t>())));
}

RC_GTEST_PROP(RuleModel, ARuleMeansWhatTheNaiveEvaluatorSays, ()) {
  std::mt19937 random = seeded();
  for (int i = 0; i < 30; ++i) {
    const NaiveRule rule = draw_rule(random, 2);
    for (int j = 0; j < 10; ++j) {
      const NaiveMessage message = draw_message(random);
      if (holds_plainly(rule.text, message) != rule.holds(message)) {
        RC_FAIL(rule.text + " for " + message.body);
      }
    }
  }
}

RC_GTEST_PROP(RuleModel, IndexAndConflictsGiveWhatPlainEvaluationDoesInEverySnapshot, ()) {
  std::mt19937 random = seeded();
  const auto conflict = static_cast<Conflict>(random() % 3);
  RouterRig rig(conflict);
  std::vector<Bound> bound;
  std::vector<std::pair<RouteSnapshotRef, std::vector<Bound>>> moments;
  for (int step = 0; step < 40 || !bound.empty(); ++step) {
    if (step >= 40 || (!bound.empty() && random() % 4 == 0)) {
      const Bound one = bound[random() % bound.size()];
      RC_ASSERT(rig.routes.unbind(RouterRig::binding(one.queue, one.rule, one.priority)));
      std::erase(bound, one);
    } else {
      const Bound one{step % 10, draw_rule(random, 2).text, static_cast<int>(random() % 3) - 1};
      if (rig.routes.bind(RouterRig::binding(one.queue, one.rule, one.priority))) {
        bound.push_back(one);
      }
    }
    if (random() % 2 == 0) moments.emplace_back(rig.routes.snapshot(), bound);
  }
  for (const auto& [snapshot, then] : moments) {
    const NaiveMessage message = draw_message(random);
    RC_ASSERT(rig.route(message.headers, message.body, snapshot) ==
              recipients(then, conflict, message));
  }
}

void follow_naively(const ControlMessage& message, Conflict conflict, std::vector<Bound>* all) {
  const Bound wanted{std::stoi(message.queue), message.rules.empty() ? "" : message.rules[0],
                     message.priority};
  const auto same = [&](const Bound& one) {
    return one.queue == wanted.queue && (one.rule == wanted.rule || wanted.rule.empty());
  };
  if (message.op == ControlMessage::Op::kUnsubscribe) {
    std::erase_if(*all, same);
    return;
  }
  if (const auto known = std::ranges::find_if(*all, same); known != all->end()) {
    *known = wanted;
  } else {
    if (conflict == Conflict::kReject && std::ranges::count(*all, wanted.rule, &Bound::rule) > 0) {
      return;
    }
    all->push_back(wanted);
  }
  if (message.op != ControlMessage::Op::kReplace) return;
  std::erase_if(*all, [&](const Bound& one) { return one.queue == wanted.queue && !same(one); });
}

void follow(const std::vector<ControlMessage>& step, RouterRig* rig) {
  for (const ControlMessage& message : step) {
    const SubscriptionChange change = plan_subscription(rig->routes, rig->spec, message, 0);
    for (const Binding& binding : change.unbind) RC_ASSERT(rig->routes.unbind(binding));
    for (const Binding& binding : change.bind) RC_ASSERT(rig->routes.bind(binding));
  }
}

// One message, or a run of subscribes.
std::vector<ControlMessage> draw_step(std::mt19937& random) {
  constexpr std::array kRules{"a > 0", "b > 0", "c IS NOT NULL", "TRUE"};
  const auto op = static_cast<ControlMessage::Op>(random() % 3);
  std::vector<ControlMessage> step(op == ControlMessage::Op::kSubscribe ? 1 + random() % 5 : 1);
  for (ControlMessage& message : step) {
    message = {
        op, std::to_string(random() % 4), {kRules[random() % 4]}, static_cast<int>(random() % 2)};
    if (op == ControlMessage::Op::kUnsubscribe && random() % 3 == 0) message.rules.clear();
  }
  return step;
}

RC_GTEST_PROP(RuleModel, ControlMessagesLeadToTheSameRulesWithRestartsAndCrashes, ()) {
  std::mt19937 random = seeded();
  const auto conflict = static_cast<Conflict>(random() % 4);
  auto rig = std::make_unique<RouterRig>(conflict);
  std::vector<Bound> model;
  for (int i = 0; i < 30; ++i) {
    const std::vector<ControlMessage> step = draw_step(random);
    for (const ControlMessage& message : step) follow_naively(message, conflict, &model);
    follow(step, rig.get());
    if (random() % 3 == 0) {
      std::vector<Binding> stored = rig->routes.bindings_from("r");
      std::shuffle(stored.begin(), stored.end(), random);
      rig = std::make_unique<RouterRig>(conflict);
      for (const Binding& binding : stored) rig->routes.bind(binding);
      // After a crash the step's acknowledgements may be lost.
      if (random() % 2 == 0) follow(step, rig.get());
    }
    RC_ASSERT(rig->routes.binding_count() == model.size());
    const NaiveMessage message = draw_message(random);
    RC_ASSERT(rig->route(message.headers, "") == recipients(model, conflict, message));
  }
}

}  // namespace

}  // namespace leveret::exchange::rule_model_test
