#include "server/reload/planner.h"

#include <optional>
#include <set>

#include "config/metadata/remembered_row.h"
#include "protocol/base/words.h"
#include "server/reload/holds.h"
#include "server/reload/loss_report.h"
#include "server/reload/plan_report.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

// The stored configuration has only digests of the links with passwords.
void restore_absent_parameters(const config::Configuration& fresh, config::Configuration* last,
                               ReloadReport* report) {
  const auto own = config::catalog_of(fresh.definitions).parameters;
  for (const config::ParameterDefinition& absent : last->applied.absent_parameters) {
    const config::ParameterDefinition* now = own.get(config::catalog_key(absent));
    if (now != nullptr) last->definitions.parameters.push_back(*now);
    if (fresh.is_outdated || (now != nullptr && config::digest_of_parameter(*now) == absent.value))
      continue;
    report->add(now == nullptr ? "remove" : "change",
                describe_definition(absent.component + " parameter", absent.vhost, absent.name));
  }
}

std::set<std::string> identities_of(const std::vector<HeldChange>& changes) {
  std::set<std::string> all;
  for (const HeldChange& it : changes) all.insert(it.identity());
  return all;
}

}  // namespace

FilePlan plan_start(const Control& control, config::Configuration last, const config::Catalog& made,
                    const config::Configuration& fresh, const Backlogs& backlogs,
                    ReloadReport* report) {
  restore_absent_parameters(fresh, &last, report);
  FilePlan plan = plan_file(control, last, made, fresh);
  plan.allows_loss = fresh.allows_loss;
  if (!plan.allows_loss) hold_arguments_from_before_upgrade(control, last, &plan);
  const Forecast forecast = LossPredictor(control, last, plan, backlogs).predict();
  if (!plan.allows_loss) hold_back(control, last, backlogs, forecast, forecast.dangers, {}, &plan);
  report_changes(control, last, plan, /*left_before=*/{}, report);
  if (!plan.allows_loss) return plan;
  for (const Danger& it : forecast.dangers) report->add("drop", it.change.text());
  return plan;
}

FilePlan plan_reload(BrokerContext& node, const History& history, Shovels& shovels,
                     const config::Configuration& last, const config::Configuration& fresh,
                     const PlanTerms& terms, ReloadReport* report) {
  const auto on_control = [&node](const auto& task) {
    call_on(node.loops.control(), [&task](Loop& loop) { task(loop.part<Control>()); });
  };
  const QueueRows queues(node, Selection());
  const Backlogs backlogs = backlogs_of(queues, history);
  const auto made = node.registry.made();
  FilePlan plan;
  std::optional<LossPredictor> predictor;
  on_control([&](const Control& control) {
    plan = plan_file(control, last, *made, fresh);
    if (!terms.allows_loss && !terms.is_command)
      hold_arguments_from_before_upgrade(control, last, &plan);
    predictor.emplace(control, last, plan, backlogs);
  });
  const Forecast forecast = predictor->predict();
  predictor.reset();

  const auto held_before = node.held_changes.get();
  const std::set<std::string> known = identities_of(*held_before);
  std::vector<Danger> fresh_dangers;
  for (const Danger& it : forecast.dangers) {
    if (!known.contains(it.change.identity())) fresh_dangers.push_back(it);
  }
  LossReport losses(node, shovels, plan, queues, forecast);
  // A refused plan is never applied. It shows what --allow-loss would do.
  plan.allows_loss = terms.allows_loss || (terms.is_command && losses.drops_at_once(fresh_dangers));

  std::set<std::string_view> held_objects;
  for (const HeldChange& it : *held_before) held_objects.insert(it.object);
  std::vector<Danger> held, accepted;
  std::set<PlanName> retimed;
  for (const Danger& it : forecast.dangers) {
    const bool has_consent = plan.allows_loss || (terms.applies_policies && it.is_of_policy &&
                                                  !held_objects.contains(it.change.object));
    (has_consent ? accepted : held).push_back(it);
    if (has_consent && has_word(it.keys, config::kMessageTtlLimit.key))
      retimed.insert({it.change.vhost, it.change.name});
  }
  if (report != nullptr) collect_exchange_counts(node);
  on_control([&](const Control& control) {
    if (!plan.allows_loss) hold_back(control, last, backlogs, forecast, held, retimed, &plan);
    if (report == nullptr) return;
    plan.before = *node.registry.in_force();
    report_changes(control, last, plan, *node.left_objects.get(), report);
    losses.note_planned_settings(control);
  });
  if (report == nullptr) return plan;
  report->endangers_messages = !fresh_dangers.empty() || !accepted.empty();
  report_clients(node, plan, queues, report);
  losses.add_to(accepted, retimed, known, report);
  // Consumers may have taken the messages since the first count. The plan must still be refused.
  if (plan.allows_loss && !terms.allows_loss && report->lost == 0) report->lost = 1;
  return plan;
}

}  // namespace leveret::server
