#pragma once

#include "config/settings.h"
#include "server/core/alarms/progress_watch.h"
#include "server/core/durability/running_store.h"

namespace leveret::server {

// Has `watch` look after the broker's event loops and its store. It must be stopped before those.
void watch_broker(ProgressWatch& watch, Loops& loops, RunningStore& store,
                  const config::Durability& durability);

}  // namespace leveret::server
