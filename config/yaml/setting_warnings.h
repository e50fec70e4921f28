#pragma once

#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_reader.h"

namespace leveret::config {

// Adds notices for secrets and limits that are valid but probably not what was meant, and for
// sections that have no effect.
void warn_about_settings(const YamlFields& top, Configuration* configuration);

}  // namespace leveret::config
