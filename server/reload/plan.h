#pragma once

#include <map>
#include <optional>
#include <vector>

#include "server/core/control/loading/left_objects.h"
#include "server/reload/backlogs.h"

namespace leveret::server {

// How the broker gets from its last configuration to a new one. Every way in makes this plan, and
// Broker::follow() applies it; see planner.h.
struct FilePlan {
  config::Configuration configuration;  // with its version and its holds
  config::Definitions objects;          // its definitions, without the changes that are held back
  config::Catalog made;                 // what stays of the definitions made at run time
  config::Catalog in_force;
  Policies policies;
  config::Catalog before;  // what is in force until then
  Policies policies_before;
  std::vector<HeldChange> held;
  std::vector<LeftObject> left;
  bool allows_loss = false;
};

// Plans the whole file, apart from what cannot be applied. Changes nothing. The functions of this
// header are for the control loop, which need not be running.
FilePlan plan_file(const Control& control, const config::Configuration& last,
                   const config::Catalog& made, config::Configuration fresh);

// The bindings that have left the file, and that would be removed, by their sources.
using RemovedBindings = std::map<PlanName, std::vector<exchange::Binding>>;
RemovedBindings removed_bindings(const Control& control, const FilePlan& plan);
// Keeps one of those.
void keep_binding(const std::string& vhost, const exchange::Binding& binding, FilePlan* plan);

// The settings of queues before and after a plan. The arguments must outlive it.
class PlannedQueues {
 public:
  PlannedQueues(const Control& control, const FilePlan& plan);

  // Null: the broker, or the file, does not have that queue.
  const QueueRecord* record(const PlanName& queue) const;
  const config::QueueDefinition* declared(const PlanName& queue) const;
  // Empty: the queue does not exist, or would not.
  std::optional<config::EffectiveQueue> before(const PlanName& queue) const;
  std::optional<config::EffectiveQueue> after(const PlanName& queue) const;
  // What QueueRecord::from_arguments would be. REQUIRES: the queue would exist.
  config::QueueSettings arguments_after(const PlanName& queue) const;

 private:
  const Control& control_;
  const FilePlan& plan_;
  std::map<PlanName, const config::QueueDefinition*> declared_;
};

}  // namespace leveret::server
