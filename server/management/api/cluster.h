#pragma once

#include "server/ha/replication/controls.h"
#include "server/runtime/json/writer.h"

namespace leveret::server {

// The fields of GET /api/cluster, which a process without a broker answers too.
void write_cluster_status(JsonWriter& out, const replication::Status& status);

}  // namespace leveret::server
