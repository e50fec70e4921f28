#pragma once

#include "config/metadata/metadata_encode.h"
#include "config/yaml/yaml_loader.h"

// Completes a configuration from the last applied one, so that a missing file or variable does not
// remove users and policies, and guest does not return. What is kept is added to the
// configuration's findings. REQUIRES: the options and the environment have been applied to *fresh.
namespace leveret::config {

// Throws ConfigError if the file is missing, and the data has only the names of its definitions,
// or if a `definitions` directory has become empty.
// Returns the last applied configuration. What an earlier release has not stored is as in *fresh.
Configuration carry_over_at_start(const StoredDefinitions& stored, Configuration* fresh);

// For a new leader or a promoted standby whose file is not the applied one, and may be older.
void keep_applied_configuration(const Configuration& applied, Configuration* file);

// Throws ConfigError if the file or a `definitions` directory has become empty.
void carry_over_at_reload(const Configuration& current, Configuration* fresh);

}  // namespace leveret::config
