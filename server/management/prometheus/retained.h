#pragma once

#include "server/management/prometheus/exposition.h"

namespace leveret::server {

class Loops;

// The metrics of MQTT's retained messages.
void write_retained_metrics(Exposition& out, const Loops& loops);

}  // namespace leveret::server
