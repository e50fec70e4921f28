#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <fmt/format.h>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/model/arguments.h"
#include "config/model/setting_table.h"
#include "server/management/api/definitions/shapes.h"
#include "server/management/api/endpoints.h"
#include "server/management/diagnosis/loss_preview.h"
#include "server/runtime/loop/call.h"

// Previews which objects a policy would change and how many messages it would drop. With {"delete":
// true} it previews the deletion of the policy.

namespace leveret::server {
namespace {

// The values in force, as JSON, by key.
using KeyValues = std::map<std::string_view, std::string>;

KeyValues values_in_force(const config::EffectivePolicy& policy, const std::string& arguments) {
  KeyValues values;
  for (const config::EffectiveKey& key : policy.keys) {
    const protocol::FieldTable table(key.policy ? key.policy->definition : arguments);
    const auto as_argument = table.find(fmt::format("x-{}", key.name));
    values[key.name] = to_json(as_argument ? as_argument : table.find(key.name));
  }
  return values;
}

class PolicyPreview {
 public:
  explicit PolicyPreview(Call& call) : call_(call) {
    const config::Catalog& catalog = *call.catalog;
    const auto& policies = of_operator_ ? catalog.operator_policies : catalog.policies;
    const bool deletes = call.body().flag("delete");
    const config::PolicyDefinition policy =
        deletes ? found(policies.get({vhost_, call["name"]}))
                : read_policy(catalog, vhost_, call["name"], call.body(), of_operator_);
    call_on(call.node.loops.control(),
            [this](Loop& loop) { after_ = loop.part<Control>().policies; });
    after_.replace(policies.get({vhost_, policy.name}), deletes ? nullptr : &policy, of_operator_);
    named_.name = vhost_;
    alone_ = config::PolicySet({policy}, {});
    const std::string warning = deletes ? "" : config::classic_queue_warning(policy);
    for (const QueueRow& queue : QueueRows(call.node, {vhost_})) {
      if (queue.listed.settings.delays || queue.listed.settings.holds_discards) continue;
      add_effect_on(queue);
      // The policy would match this classic queue if it were a quorum queue.
      if (!warning.empty() && queue.listed.settings.type == config::QueueType::kClassic &&
          !alone_.match(vhost_, config::PolicyTarget::kQuorumQueue, queue.name()).empty())
        warning_ = warning;
    }
    for (const ListedExchange& exchange : exchange_rows(call.node, {vhost_})) {
      if (!of_operator_ && !exchange.definition.name.empty()) add_effect_on(exchange);
    }
    std::stable_sort(effects_.begin(), effects_.end(), [](const Effect& a, const Effect& b) {
      return std::pair(a.lost, a.changes) > std::pair(b.lost, b.changes);
    });
  }

  void write(JsonWriter& out) const {
    constexpr std::size_t kShown = 50;
    std::map<std::string, std::uint64_t> sums{
        {"queues", 0}, {"exchanges", 0}, {"changed", 0}, {"lost", 0}, {"expiring", 0}};
    for (const Effect& it : effects_) {
      sums[it.kind + "s"] += it.matches ? 1 : 0;
      sums["changed"] += it.changes ? 1 : 0;
      sums["lost"] += it.lost;
      sums["expiring"] += it.expires ? 1 : 0;
    }
    for (const auto& [name, sum] : sums) out.field(name, sum);
    out.field("lost_is_bound", losses_.is_upper_bound());
    if (!warning_.empty()) out.field("warning", warning_);
    out.objects("objects", std::span(effects_).first(std::min(kShown, effects_.size())),
                [&](const Effect& it) { write_effect(out, it); });
  }

 private:
  struct Effect {
    std::string kind, name;
    KeyValues before, after;
    bool matches = false;
    bool changes = before != after;
    std::shared_ptr<const config::PolicyDefinition> outranked_by = {};
    std::uint64_t lost = 0;  // messages that would leave the queue at once
    bool dead_letters = false;
    // The queue has no consumer, and would expire sooner.
    bool expires = false;
  };

  static void write_effect(JsonWriter& out, const Effect& it) {
    out.field("kind", it.kind)
        .field("name", it.name)
        .field("changes", it.changes)
        .field("lost", it.lost)
        .field("dead_letters", it.dead_letters);
    if (it.outranked_by)
      out.object("outranked_by", [&] {
        out.field("name", it.outranked_by->name).field("priority", it.outranked_by->priority);
      });
    for (const KeyValues* values : {&it.before, &it.after}) {
      out.object(values == &it.before ? "before" : "after", [&] {
        for (const auto& [key, json] : *values) out.field(key, JsonWriter::Raw{json});
      });
    }
  }

  // Records the effect on one object. Returns null if the policy neither matches nor changes it.
  Effect* compare(config::PolicyTarget target, const auto& listed,
                  const config::EffectivePolicy& then) {
    const auto& object = listed.definition;
    Effect effect{target == config::PolicyTarget::kExchange ? "exchange" : "queue", object.name,
                  values_in_force(listed.policy, object.arguments),
                  values_in_force(then, object.arguments),
                  !alone_.match(vhost_, target, object.name).empty()};
    const config::AppliedPolicies& applied = of_operator_ ? then.operator_policies : then.policies;
    const auto is_this = [this](const auto& one) { return one->name == call_["name"]; };
    if (!applied.empty() && std::none_of(applied.begin(), applied.end(), is_this))
      effect.outranked_by = applied.front();
    if (!effect.matches && !effect.changes) return nullptr;
    return &effects_.emplace_back(std::move(effect));
  }

  void add_effect_on(const ListedExchange& exchange) {
    ExchangeRecord then;
    then.spec = exchange.spec;
    then.alternate_argument =
        protocol::FieldTable(exchange.definition.arguments).get(config::kAlternateKey).string();
    after_.apply_to(named_, &then);
    compare(config::PolicyTarget::kExchange, exchange, then.policy);
  }

  void add_effect_on(const QueueRow& queue) {
    const ListedQueue& listed = queue.listed;
    const auto target = config::target_of(listed.settings.type);
    config::QueueSettings declared;
    config::restore_queue_arguments({vhost_, queue.name()},
                                    protocol::FieldTable(listed.definition.arguments), &declared);
    declared.type = listed.settings.type;
    const config::EffectiveQueue then = after_.in_force(named_, queue.name(), declared);
    Effect* effect = compare(target, listed, then.policy);
    if (effect == nullptr || !effect->changes) return;
    effect->lost = losses_.lost_of(queue, then.settings);
    effect->dead_letters = then.settings.dead_letter_exchange.has_value();
    effect->expires = LossPreview::expires_sooner(queue, then.settings);
  }

  Call& call_;
  const std::string vhost_ = call_["vhost"];
  const bool of_operator_ = call_.request.path[1] == "operator-policies";
  Vhost named_;  // It has only the name.
  Policies after_;
  config::PolicySet alone_;
  std::vector<Effect> effects_;
  std::string warning_;
  LossPreview losses_{call_.node};
};

HttpResponse preview_policy(Call& call) {
  return call.object([&](JsonWriter& out) { PolicyPreview(call).write(out); });
}

}  // namespace

Endpoints policy_preview_endpoints() {
  return {read_only({"POST", "policies/:vhost/:name/preview", Role::kPolicymaker, preview_policy}),
          read_only({"POST", "operator-policies/:vhost/:name/preview", Role::kAdministrator,
                     preview_policy})};
}

}  // namespace leveret::server
