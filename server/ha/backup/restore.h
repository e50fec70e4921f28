#pragma once

#include <string>

namespace leveret::backup {

// `leveret --restore`: checks the archive, and fills the directory, which must be empty or missing.
// "-" is standard input. Returns a report for the operator. Throws std::runtime_error, and has
// removed what it wrote then. With `stops_links`, the restored broker runs no shovel or federation
// link.
std::string restore(const std::string& archive, const std::string& directory, bool stops_links);

// Throws std::runtime_error if a restore was killed before it had filled the directory.
void refuse_incomplete_restore(const std::string& directory);

}  // namespace leveret::backup
