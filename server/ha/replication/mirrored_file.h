#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/ha/replication/files.h"

// A small value in two files, NAME.a and NAME.b, which are written one after the other. So neither
// a power cut nor damage to one of them loses it. All of it throws ReplicaError.

namespace leveret::replication {

// Durable when it returns.
void write_mirrored(Disk& disk, const std::string& name, std::string_view value);
// Empty: it was never written whole. Throws if both files are there and neither is sound. Leaves
// both sound and durable.
std::optional<std::string> read_mirrored(Disk& disk, const std::string& name);
// Reads without repairing. Empty: neither copy is valid.
std::optional<std::string> peek_mirrored(Disk& disk, const std::string& name);
bool has_mirrored(Disk& disk, const std::string& name);

// A value behind its size and checksum, and back. Empty: the bytes are not sound.
std::string seal(std::string_view value);
std::optional<std::string> unseal(std::string_view bytes);
// One such file, in place; durable when it returns.
void write_sealed(Disk& disk, const std::string& name, std::string_view value);

}  // namespace leveret::replication
