#pragma once

#include "server/json/writer.h"
#include "server/replication/controls.h"

namespace leveret::server {

// The fields of GET /api/cluster, which a process without a broker answers too.
void write_cluster_status(JsonWriter& out, const replication::Status& status);

}  // namespace leveret::server
