#pragma once

#include <string>

#include "server/tools/ctl/migrate/findings.h"
#include "server/tools/ctl/migrate/new_broker.h"

namespace leveret::ctl::migration {

// Examines the queues, clients and plug-ins of the old broker, and changes nothing on either
// broker. Returns a summary of what there is to move. Throws Failure if the migration cannot work
// at all, or Outage.
std::string check_brokers(const Settings& settings, OldBroker& from, const NewBroker& to,
                          Findings* findings);

}  // namespace leveret::ctl::migration
