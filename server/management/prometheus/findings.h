#pragma once

#include "server/management/api/call.h"
#include "server/management/prometheus/exposition.h"

namespace leveret::server {

// Counts the findings of `leveretctl attention`. For a thread that may block.
void write_finding_metrics(Exposition& out, const Management& management);

}  // namespace leveret::server
