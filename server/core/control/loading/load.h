#pragma once

#include "config/metadata/non_durable_rows.h"
#include "server/core/control/control.h"

namespace leveret::server {

// At start, before anything else: brings back what the database holds. `non_durable` comes from
// adopt_non_durable().
void load_definitions(Control& control, const config::StoredDefinitions& stored,
                      const config::NonDurableRows& non_durable,
                      config::MetadataDatabase& database);

}  // namespace leveret::server
