#pragma once

#include "server/ha/replication/controls.h"
#include "server/runtime/json/writer.h"

namespace leveret::server {

// Writes the fields of GET /api/cluster. Followers and warm standbys answer that request too.
void write_cluster_status(JsonWriter& out, const replication::Status& status);

}  // namespace leveret::server
