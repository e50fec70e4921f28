#pragma once

#include "config/yaml/yaml_definitions.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::config {

// Appends a notice for definitions that are valid, but together would lose messages: a wildcard on
// a direct exchange, a dead-letter exchange without bindings, at-least-once dead-lettering that is
// not in force, and a policy that another one of equal priority hides.
//
// REQUIRES: read_definitions() has made `sources` and configuration->definitions.
void warn_about_topology(const DefinitionSources& sources, Configuration* configuration);

}  // namespace leveret::config
