#pragma once

#include "server/core/control/control.h"

namespace leveret::server {

// At start, before anything else: brings back what the database holds.
void load_definitions(Control& control, const config::StoredDefinitions& stored,
                      config::MetadataDatabase& database);

}  // namespace leveret::server
