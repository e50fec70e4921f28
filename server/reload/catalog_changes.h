#pragma once

#include "config/model/catalog.h"
#include "server/management/statistics/reloads.h"

namespace leveret::server {

// Adds a line for each vhost, user, permission, policy and parameter that differs. The lines have
// the old and new values, except for passwords and URIs.
void report_catalog_changes(const config::Catalog& before, const config::Catalog& after,
                            ReloadReport* report);

}  // namespace leveret::server
