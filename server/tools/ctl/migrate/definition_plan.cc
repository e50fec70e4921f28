#include "server/tools/ctl/migrate/definition_plan.h"

#include <algorithm>
#include <fmt/format.h>
#include <string_view>
#include <utility>

namespace leveret::ctl::migration {
namespace {

bool is_queue_or_exchange(const Definition& object) {
  return object.section == Section::kQueues || object.section == Section::kExchanges;
}

// If Leveret lacks such an object, that does not show that somebody has deleted it.
bool can_end_by_itself(const Definition& object) {
  return is_queue_or_exchange(object) &&
         (!object.row.flag("durable") || object.row.flag("auto_delete") ||
          object.row.object("arguments").has("x-expires"));
}

class DefinitionPlanner {
 public:
  DefinitionPlanner(const DefinitionStates& states, const std::set<DefinitionId>& required)
      : states_(states), required_(required) {}

  DefinitionPlan run() {
    for (const auto& [id, object] : states_.in_old)
      states_.in_new.contains(id) ? plan_for_both(object) : plan_for_old_only(object);
    for (const auto& [id, versions] : states_.baseline.objects) {
      if (states_.in_old.contains(id) || !states_.missing.contains(id)) continue;
      if (states_.in_new.contains(id)) {
        plan_for_new_only(states_.in_new.at(id), versions);
      } else if (states_.is_complete) {
        plan_.released.push_back(id);
      }
    }
    return std::move(plan_);
  }

 private:
  void note(const Definition& object, std::string_view text) {
    plan_.notes.push_back(fmt::format("The {} {}.", object.shown(), text));
  }

  void plan_for_both(const Definition& object) {
    const auto base = states_.baseline.objects.find(object.id);
    const bool is_known = base != states_.baseline.objects.end();
    if (is_known && base->second.in_old == object.version) {
      ++plan_.unchanged;
      return;
    }
    // The first import replaces what Leveret has.
    const bool is_changed_in_new = is_known
                                       ? base->second.in_new != states_.in_new.at(object.id).version
                                       : states_.baseline.knows(object.vhost());
    const bool can_be_replaced =
        !is_queue_or_exchange(object) && object.section != Section::kBindings;
    (is_changed_in_new && can_be_replaced ? plan_.contested : plan_.imports).push_back(&object);
  }

  void plan_for_old_only(const Definition& object) {
    const std::vector<DefinitionId> needs = object.needs();
    const auto needs_one_of = [&needs](const std::set<DefinitionId>& ids) {
      return std::ranges::any_of(needs, [&ids](const auto& id) { return ids.contains(id); });
    };
    if (needs_one_of(left_out_)) return;
    if (!states_.baseline.objects.contains(object.id) || required_.contains(object.id) ||
        can_end_by_itself(object) || needs_one_of(created_)) {
      created_.insert(object.id);
      plan_.imports.push_back(&object);
      return;
    }
    left_out_.insert(object.id);
    note(object, "was removed in Leveret, and is not imported again");
  }

  void plan_for_new_only(const Definition& object, const Baseline::Versions& base) {
    // Otherwise it shares the fate of its vhost, user, queue or exchange.
    const bool is_removed_alone = std::ranges::all_of(
        object.needs(), [this](const auto& id) { return states_.in_old.contains(id); });
    if (!states_.is_complete) {
      if (is_removed_alone)
        note(object, "is missing in RabbitMQ. Leveret keeps it while a part of RabbitMQ is down");
      return;
    }
    if (is_removed_alone) {
      if (object.section == Section::kVhosts) {
        note(object, "is gone from RabbitMQ. Leveret keeps it and everything in it");
      } else if (is_queue_or_exchange(object)) {
        note(object, "is gone from RabbitMQ. Leveret keeps it and its bindings");
      } else if (base.in_new != object.version) {
        note(object, "is gone from RabbitMQ. Leveret keeps it, because it was changed in Leveret");
      } else {
        return plan_.removals.push_back(&object);
      }
    }
    plan_.released.push_back(object.id);
  }

  const DefinitionStates& states_;
  const std::set<DefinitionId>& required_;
  std::set<DefinitionId> created_, left_out_;
  DefinitionPlan plan_;
};

}  // namespace

DefinitionPlan plan_definitions(const DefinitionStates& states,
                                const std::set<DefinitionId>& required) {
  return DefinitionPlanner(states, required).run();
}

}  // namespace leveret::ctl::migration
