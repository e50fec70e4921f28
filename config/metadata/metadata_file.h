#pragma once

#include <map>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include "config/metadata/database_files.h"
#include "config/metadata/metadata_encode.h"
#include "config/metadata/metadata_schema.h"
#include "config/metadata/sqlite.h"

namespace leveret::config {

// The database cannot be opened for a reason other than damage: permissions, another process, a
// later version, a full disk. what() names the file.
class DatabaseError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// One copy of the database, open for writing. Calls from one thread at a time; sqlite::Error from
// any.
//
// Write-ahead log and full synchronisation: a commit is one sync of the log. The file is locked for
// this process.
class MetadataFile {
 public:
  // REQUIRES: the file is sound (inspect_file) or fresh (write_file), and its meta is this.
  // pages_max: the size at which it counts as full; 0: that of the disk.
  MetadataFile(const std::string& path, const Meta& meta, std::uint32_t pages_max,
               const DatabaseFiles& files);

  // All changes in one transaction, durable when it returns. After an error nothing has changed.
  void apply(std::span<const Change> changes, std::int64_t generation);
  // Moves the log into the file if it has grown large.
  void tidy();
  // Empties the log whatever its size. Returns false if the disk is too full for that.
  bool try_checkpoint();

  const Meta& meta() const { return meta_; }
  // Valid as long as this object. It throws DatabaseError.
  RowSource rows();

 private:
  struct Statements {
    sqlite::Statement remove, insert;
  };

  Statements& statements(Kind kind);
  void apply(const Change& change, Meta* meta);

  const std::string path_;
  sqlite::Database database_;
  Meta meta_;
  std::map<Kind, Statements> statements_;
  std::optional<sqlite::Statement> put_meta_, begin_, commit_, rollback_;
};

// What is in a file, after every check.
struct Inspection {
  bool exists = false;
  std::string damage;        // what is wrong; empty: nothing
  Meta meta;                 // version 0: unknown, it is damaged
  std::uint64_t digest = 0;  // of all rows in their order, to compare two copies

  bool sound() const { return exists && damage.empty(); }
};

// Reads the whole file and checks its structure, schema, checksums and sums. A file of a version
// later than `version` is sound as far as its meta goes, and its contents are not read. Throws
// DatabaseError if the file cannot be opened for a reason other than damage.
Inspection inspect_file(const std::string& path, std::int64_t version,
                        const DatabaseFiles& files = DatabaseFiles::direct());

// These three read a file that has passed inspect_file(), and check each row again. They throw
// DatabaseError, and so do the sources.

// `database` is the open file, and must outlive the result.
RowSource rows_in(sqlite::Database& database, const std::string& path);
// The file stays open and locked as long as the result exists.
RowSource rows_in_file(const std::string& path, const DatabaseFiles& files);
// Includes the tables that only earlier versions have.
Contents read_contents(const std::string& path,
                       const DatabaseFiles& files = DatabaseFiles::direct());

// Writes a file anew, at `path` only once it is complete and durable. A write-ahead log that
// belonged to the file before it is removed. Throws sqlite::Error or DatabaseError.
void write_file(const std::string& path, const Meta& meta, const RowSource& rows,
                DatabaseFiles& files);

}  // namespace leveret::config
