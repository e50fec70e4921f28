#pragma once

#include "config/settings.h"
#include "protocol/connection_fsm.h"
#include "server/runtime/process/memory_plan.h"

namespace leveret::server {

// What sessions need of the configuration; replaced whole when it is reloaded. Immutable.
struct RuntimeSettings {
  config::Limits limits;
  config::Compatibility compatibility;
  MemoryPlan memory;
  protocol::ServerOffer offer;
};

}  // namespace leveret::server
