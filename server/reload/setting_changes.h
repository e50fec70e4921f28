#pragma once

#include "config/yaml/yaml_loader.h"
#include "server/management/statistics/reloads.h"

namespace leveret::server {

// Adds a line for each changed setting except the listeners, and a warning for a new limit that
// would block publishers. With `lists_sections`, changed definitions get a line for each section.
void report_setting_changes(const config::Settings& started_with,
                            const config::Configuration& running,
                            const config::Configuration& fresh, bool lists_sections,
                            ReloadReport* report);

}  // namespace leveret::server
