#pragma once

#include <cstdint>
#include <vector>

#include "server/core/control/loading/file_drift.h"
#include "server/reload/backlogs.h"

namespace leveret::server {

// Which changes may drop messages. The others are held back if they would.
enum class Consent : std::uint8_t {
  kNone,      // a start, a new leader, and the watch
  kPolicies,  // SIGHUP: policies and bindings, unless they are held back already
  kAll,       // --allow-loss, and the reload command, which refuses losses as a whole
};

// How the broker gets from its last configuration to a new one. Every way in makes this plan, and
// Broker::follow() applies it.
struct FilePlan {
  config::Configuration configuration;  // with its version and the holds of queues
  config::Definitions objects;          // its definitions, without the changes that are held back
  config::Catalog made;                 // what stays of the definitions made at run time
  config::Catalog in_force;
  Policies policies;
  std::vector<HeldChange> held;
  Consent consent = Consent::kNone;
};

// Changes nothing. For the control loop, which need not be running.
FilePlan plan_file(const Control& control, const config::Configuration& last,
                   const config::Catalog& made, config::Configuration fresh,
                   const Backlogs& backlogs, Consent consent);

// At a start, before the stored queues are loaded: takes the limits from those whose stored
// arguments may not be in effect, until the plan is applied.
void suspend_stored_limits(Control& control, const config::StoredDefinitions& stored,
                           const config::Configuration& last, const config::Configuration& fresh);

}  // namespace leveret::server
