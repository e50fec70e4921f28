#pragma once

#include <optional>

#include "config/metadata/metadata_encode.h"
#include "config/yaml/yaml_loader.h"

// Stores the last applied configuration as one parameter row, which earlier releases ignore. The
// row has the definitions that no other row holds. Users have only their password hashes. A shovel
// or an upstream with a password is stored only as a digest, unless it is among
// Definitions::exported_parameters.
//
// If other machines have the data, the row has all definitions and the access settings, so that a
// new leader or a promoted standby with an older file can use them.
namespace leveret::config {

// Whether the row is of that complete kind.
bool is_replicated(const Configuration& configuration);
// See AppliedState::absent_parameters.
std::string digest_of_parameter(const ParameterDefinition& parameter);

Change remembered_row(const Configuration& applied);
bool is_remembered_row(const ParameterDefinition& row, Origin origin);

// Returns nothing if there is no such row. Members that the row lacks have their default values.
std::optional<Configuration> read_remembered_row(const StoredDefinitions& stored);

// The digest is equal on all machines whose files have the same definitions, passwords and access
// settings. It leaves out clear passwords if the file has no secret for replication.
FileIdentity identity_of(const Configuration& file, std::int64_t read_at_ms);
// Replaces those parts of *file. Its paths, listeners, TLS settings and secrets stay.
void copy_replicated(const Configuration& applied, Configuration* file);

}  // namespace leveret::config
