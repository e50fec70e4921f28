#pragma once

#include <span>
#include <string>
#include <vector>

#include "config/metadata/metadata_file.h"
#include "config/metadata/metadata_schema.h"

namespace leveret::config {

// Names of the copies in the data directory.
inline constexpr const char* kPrimaryFile = "definitions.db";
inline constexpr const char* kMirrorFile = "definitions.mirror.db";
// Between salvage and the writing of both copies: what was salvaged.
inline constexpr const char* kSalvagedFile = "definitions.salvaged.db";

struct Recovered {
  Meta meta;
  // What was wrong and what was done about it, for the log.
  std::vector<std::string> notices;
};

// Reads both copies and leaves two that are sound and equal: from the newer sound one, else from
// every good row of both, brought to the newest version. Damaged files are set aside as
// NAME.damaged-N, files of an earlier version as NAME.version-V-N. An interruption at any point
// loses nothing. Throws DatabaseError if a copy is of a later version, or cannot be used for a
// reason other than damage. Only a repair salvages files that have read errors.
Recovered recover_copies(const std::string& directory, std::span<const Migration> migrations,
                         DatabaseFiles& files = DatabaseFiles::direct(), bool is_repair = false);

struct CopiesCheck {
  struct Problem {
    std::string name;
    std::string what;
  };
  std::vector<Problem> problems;
  // As a start would have them.
  StoredDefinitions definitions;
};

// What recover_copies() would find, without writing anything of its own. SQLite may still tidy up
// files that it opens: meant for a directory with copies of them. Throws likewise.
CopiesCheck check_copies(const std::string& directory, std::span<const Migration> migrations);

}  // namespace leveret::config
