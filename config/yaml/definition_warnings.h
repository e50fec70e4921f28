#pragma once

#include "config/yaml/yaml_definitions.h"
#include "config/yaml/yaml_loader.h"
#include "config/yaml/yaml_reader.h"

namespace leveret::config {

// Appends a notice for each valid definition that probably does not do what its author meant: users
// who cannot log in or connect, unknown tags, alternate and dead-letter exchanges that are not
// declared, and binding arguments without effect. A mistake that is repeated gets one notice.
//
// These are not errors, because clients and operators can add users, permissions and exchanges at
// run time, and because RabbitMQ accepts any tag and any argument.
//
// REQUIRES: read_definitions() has made `sources` and configuration->definitions from `top`.
void warn_about_definitions(const YamlFields& top, const DefinitionSources& sources,
                            Configuration* configuration);

}  // namespace leveret::config
