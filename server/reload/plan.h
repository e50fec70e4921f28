#pragma once

#include "server/management/statistics/broker_context.h"

namespace leveret::server {

// Adds to *report what `fresh` would do to the broker's definitions, clients and messages, and
// fails the report for a definition that cannot be applied. With `is_signal`, such definitions and
// changed arguments are listed as skipped instead. Changes nothing. For a thread that may block.
void plan_definitions(BrokerContext& node, const config::Configuration& fresh, bool is_signal,
                      ReloadReport* report);

}  // namespace leveret::server
