#pragma once

#include <optional>

#include "config/metadata/metadata_encode.h"
#include "config/yaml/yaml_loader.h"

// Stores the last applied configuration as one parameter row, which earlier releases ignore. The
// row has the definitions that no other row holds, except for shovels and federation upstreams,
// whose URIs contain passwords. Users have only their password hashes.
//
// In a cluster, the row has all definitions and the access settings, so that a leader with an older
// file can use them. A shovel or an upstream with a password is stored only as a digest.
namespace leveret::config {

Change remembered_row(const Configuration& applied);
bool is_remembered_row(const ParameterDefinition& row, Origin origin);

// Returns nothing if there is no such row. Members that the row lacks have their default values.
std::optional<Configuration> read_remembered_row(const StoredDefinitions& stored);

// The digest is equal on all nodes whose files have the same definitions, passwords and access
// settings.
FileIdentity identity_of(const Configuration& file, std::int64_t read_at_ms);
// Replaces those parts of *file. Its paths, listeners, TLS settings and secrets stay.
void copy_replicated(const Configuration& applied, Configuration* file);

}  // namespace leveret::config
