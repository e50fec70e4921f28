#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/ha/replication/entry.h"

// What a replica asks of the broker or the node that it copies, and the answers. `serial` pairs the
// two.

namespace leveret::replication {

struct ListRequest {
  static constexpr Kind kKind = Kind::kListRequest;
  static void fields(auto& self, auto& visit) {
    visit(self.serial);
    visit.added(self.names_only);
  }

  std::uint64_t serial = 0;
  bool names_only = false;  // the asker compares files, and fetches no image
};

// An image: these files, each as it is at any later time, and all entries behind the checkpoint.
struct Listing {
  static constexpr Kind kKind = Kind::kListing;
  static void fields(auto& self, auto& visit) {
    visit(self.serial, self.incarnation, self.checkpoint, self.names);
    visit.added(self.manifest);
  }

  std::uint64_t serial = 0;
  std::uint64_t incarnation = 0;  // changes whenever the source's files may have gone back in time
  Checkpoint checkpoint;
  std::vector<std::string> names;
  std::string manifest = {};  // Manifest::bytes() at the checkpoint; empty: none
};

// Which files that fail their checksums the asker takes all the same.
enum class Tolerance : std::uint8_t {
  kNone,
  kTorn,     // those of a source that has entries still to apply, which may mend them
  kDamaged,  // all, since nobody seems to have them whole
};

struct BlockRequest {
  static constexpr Kind kKind = Kind::kBlockRequest;
  static void fields(auto& self, auto& visit) {
    visit(self.serial, self.incarnation, self.name, self.offset, self.size, self.digest,
          self.tolerance);
  }

  std::uint64_t serial = 0;
  std::uint64_t incarnation = 0;
  std::string name;
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  std::string digest;  // of the bytes that the asker has there; empty: none
  Tolerance tolerance = Tolerance::kNone;
};

struct Block {
  enum class Status : std::uint8_t { kBytes, kSame, kGone, kDamaged, kTorn, kRestarted };

  static constexpr Kind kKind = Kind::kBlock;
  static void fields(auto& self, auto& visit) {
    visit(self.serial, self.status, self.size, self.bytes, self.consistent_from);
  }

  std::uint64_t serial = 0;
  Status status = Status::kBytes;
  std::uint64_t size = 0;  // less than was asked for: the file ends there
  std::string bytes;       // without the zeros at their end
  std::uint64_t consistent_from = 0;
};

// A warm copy asks for entries.
struct Pull {
  static constexpr Kind kKind = Kind::kPull;
  static void fields(auto& self, auto& visit) {
    visit(self.name, self.cluster_id, self.after, self.fetches_files);
  }

  std::string name;  // for people
  std::uint64_t cluster_id = 0;
  LogId after;
  bool fetches_files = false;
};

struct Pulled {
  static constexpr Kind kKind = Kind::kPulled;
  static void fields(auto& self, auto& visit) {
    visit(self.after, self.needs_snapshot, self.entries, self.bytes_left);
  }

  LogId after;
  bool needs_snapshot = false;  // the source does not have that entry, or not any more
  std::vector<Entry> entries;
  std::uint64_t bytes_left = 0;
};

}  // namespace leveret::replication
