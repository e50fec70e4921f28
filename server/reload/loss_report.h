#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/management/diagnosis/loss_preview.h"
#include "server/reload/loss_predictor.h"

namespace leveret::server {

class Shovels;

// Counts the messages that a plan drops at once in a running broker, for its report. For a thread
// that may block. The arguments must outlive it.
class LossReport {
 public:
  LossReport(BrokerContext& node, Shovels& shovels, const FilePlan& plan, const QueueRows& queues,
             const Forecast& forecast);

  // Whether one of the dangers, or a change of a shovel, would drop messages within seconds.
  bool drops_at_once(const std::vector<Danger>& dangers);
  // On the control loop, once the plan has its holds.
  void note_planned_settings(const Control& control);
  // `accepted` are the dangers that are not held back. Only in `retimed` queues, or if the plan
  // allows losses, does a TTL apply to waiting messages. `held_before` has HeldChange::identity().
  void add_to(const std::vector<Danger>& accepted, const std::set<PlanName>& retimed,
              const std::set<std::string>& held_before, ReloadReport* report) const;

 private:
  void add_queue(const QueueRow& queue, const config::QueueSettings& then, LossPreview& preview,
                 ReloadReport* report) const;
  void add_shovels(bool allows_loss, ReloadReport* report) const;

  BrokerContext& node_;
  Shovels& shovels_;
  const FilePlan& plan_;
  const Forecast& forecast_;
  std::map<PlanName, const QueueRow*> rows_;
  std::map<PlanName, config::QueueSettings> planned_;
};

}  // namespace leveret::server
