#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/ha/replication/files.h"

// Stores a small value in two files, NAME.a and NAME.b, which are written one after the other. So
// the value survives a power cut, and damage to one of the files. All functions that take a Disk
// block, and throw ReplicaError.

namespace leveret::replication {

// The value is durable when the function returns.
void write_mirrored(Disk& disk, const std::string& name, std::string_view value);
// Returns nothing if the first write was never completed. Throws if both copies are damaged.
// Otherwise it repairs the copies, so that both are valid and durable.
std::optional<std::string> read_mirrored(Disk& disk, const std::string& name);
// Reads without repairing. Returns nothing if neither copy is valid.
std::optional<std::string> peek_mirrored(Disk& disk, const std::string& name);
bool has_mirrored(Disk& disk, const std::string& name);

// seal() puts a checksum and the size before the value. unseal() returns nothing if they do not
// match.
std::string seal(std::string_view value);
std::optional<std::string> unseal(std::string_view bytes);
// Overwrites a single file with a sealed value, which is durable when the function returns.
void write_sealed(Disk& disk, const std::string& name, std::string_view value);

}  // namespace leveret::replication
