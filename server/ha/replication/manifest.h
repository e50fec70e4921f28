#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/ha/replication/operation.h"

namespace leveret::replication {

// One way in which a data directory differs from what the log has written.
struct Difference {
  std::string text() const { return file + " " + what; }

  std::string file;
  std::string what;  // for example "is missing"
  bool is_extra = false;
};

// What the log says about the files of a data directory: their names, their sizes, and checksums of
// the last bytes written to each. The manifest follows the operations and not the disk, so it shows
// what other programs have done to the files.
//
// Used by one thread at a time. The functions with a Disk block, and throw ReplicaError.
class Manifest {
 public:
  enum class Depth : std::uint8_t {
    kRecent,  // all names and sizes, and the checksums of the files that were changed last
    kAll,
  };

  // Builds a manifest from the current files, which are assumed to be correct as of entry `index`.
  static Manifest adopt(Disk& disk, std::uint64_t index);
  // Returns nothing if the bytes are empty or malformed.
  static std::optional<Manifest> parse(std::string_view bytes);
  std::string bytes() const;

  // Records that an operation of entry `index` has been applied. Returns false if the manifest
  // cannot describe the result.
  bool record(const Operation& operation, std::uint64_t index);
  // Records that the operation may have been applied, completely or in part. After that the
  // manifest can only be used for compare().
  void allow(const Operation& operation);
  std::vector<Difference> compare(Disk& disk, Depth depth) const;

  // The last entry that may have changed, created or removed the file.
  std::uint64_t changed_at(std::string_view name) const;
  std::vector<std::string> names() const;
  // Returns 0 for an unknown file.
  std::uint64_t size_of(std::string_view name) const;
  std::uint64_t total_size() const;

 private:
  struct Sample {
    static void fields(auto& self, auto& visit) { visit(self.offset, self.size, self.crc); }

    std::uint64_t offset = 0;
    std::uint16_t size = 0;
    std::uint32_t crc = 0;
  };
  struct Record {
    static void fields(auto& self, auto& visit) { visit(self.size, self.changed_at, self.samples); }
    void forget_samples(std::uint64_t from, std::uint64_t to);
    void add_sample(std::string_view name, std::uint64_t offset, std::string_view bytes);
    // Describes how the file differs, or returns an empty string if it matches.
    std::string mismatch(Disk& disk, const std::string& name, bool reads_samples) const;

    std::uint64_t size = 0;
    std::uint64_t changed_at = 0;
    std::vector<Sample> samples = {};  // oldest first
    bool may_be_longer = false;        // set by allow()
  };

  std::uint64_t recent_from() const;

  std::map<std::string, Record, std::less<>> files_;
  std::uint64_t names_changed_at_ = 0;
  std::set<std::string, std::less<>> unknown_;  // set by allow(): files that may or may not exist
};

// Returns a sentence that says what is wrong with the files, or an empty string. If extra files are
// the only difference, it renames them so that no broker sees them, and logs that.
std::string check_and_set_aside(Disk& disk, const Manifest& manifest);

}  // namespace leveret::replication
