#pragma once

#include <optional>

#include "config/metadata/metadata_encode.h"
#include "config/yaml/yaml_loader.h"

// Stores the last applied configuration as one parameter row, which earlier releases ignore. The
// row has the definitions that no other row holds, except for shovels and federation upstreams,
// whose URIs contain passwords. Users have only their password hashes.
namespace leveret::config {

Change remembered_row(const Configuration& applied);

// Returns nothing if there is no such row. Members that the row lacks have their default values.
std::optional<Configuration> read_remembered_row(const StoredDefinitions& stored);

}  // namespace leveret::config
