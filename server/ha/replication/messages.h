#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/ha/replication/entry.h"

// The requests that a replica sends to its source, and the answers. An answer repeats the `serial`
// of its request.

namespace leveret::replication {

struct ListRequest {
  static constexpr Kind kKind = Kind::kListRequest;
  static void fields(auto& self, auto& visit) {
    visit(self.serial);
    visit.added(self.names_only);
  }

  std::uint64_t serial = 0;
  bool names_only = false;  // true for an audit, which fetches no snapshot
};

// Describes a snapshot. It consists of these files, each read at any later time, and of the entries
// after the checkpoint.
struct Listing {
  static constexpr Kind kKind = Kind::kListing;
  static void fields(auto& self, auto& visit) {
    visit(self.serial, self.incarnation, self.checkpoint, self.names);
    visit.added(self.manifest);
  }

  std::uint64_t serial = 0;
  // Changes whenever the source's files may have gone back to an earlier state.
  std::uint64_t incarnation = 0;
  Checkpoint checkpoint;
  std::vector<std::string> names;
  // Manifest::bytes() at the checkpoint; may be empty.
  std::string manifest = {};
};

// Which files the requester accepts although they fail their checksums.
enum class Tolerance : std::uint8_t {
  kNone,
  kTorn,     // those of a source that is not consistent yet, because later entries may repair them
  kDamaged,  // all of them, because no node seems to have a valid copy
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
  std::string digest;  // of the requester's own bytes in that range; empty if it has none
  Tolerance tolerance = Tolerance::kNone;
};

struct Block {
  enum class Status : std::uint8_t {
    kBytes,      // `bytes` holds the block
    kSame,       // the block matches the request's digest
    kGone,       // the file does not exist
    kDamaged,    // the file is corrupt or unreadable
    kTorn,       // see Tolerance::kTorn
    kRestarted,  // the source has another incarnation than the request names
  };

  static constexpr Kind kKind = Kind::kBlock;
  static void fields(auto& self, auto& visit) {
    visit(self.serial, self.status, self.size, self.bytes, self.consistent_from);
  }

  std::uint64_t serial = 0;
  Status status = Status::kBytes;
  std::uint64_t size = 0;             // less than the requested size at the end of the file
  std::string bytes;                  // trailing zeros are left out
  std::uint64_t consistent_from = 0;  // the block may contain changes up to this index
};

// A warm standby's request for the entries that follow `after`.
struct Pull {
  static constexpr Kind kKind = Kind::kPull;
  static void fields(auto& self, auto& visit) {
    visit(self.name, self.cluster_id, self.after, self.fetches_files);
    visit.added(self.store_format);
    visit.added(self.wall_ms, self.consistent_from);
  }

  std::string name;  // the standby's name in logs and in the status
  std::uint64_t cluster_id = 0;
  LogId after;
  bool fetches_files = false;
  std::uint32_t store_format = 1;     // the newest format of the store that the standby reads
  std::uint64_t wall_ms = 0;          // of the standby's machine; 0 before release 0.5.0
  std::uint64_t consistent_from = 0;  // its snapshot needs the entries up to this index
};

struct Pulled {
  static constexpr Kind kKind = Kind::kPulled;
  static void fields(auto& self, auto& visit) {
    visit(self.after, self.needs_snapshot, self.entries, self.bytes_left);
    visit.added(self.wall_ms);
  }

  LogId after;
  bool needs_snapshot = false;  // the source cannot continue from that entry
  std::vector<Entry> entries;
  std::uint64_t bytes_left = 0;
  std::uint64_t wall_ms = 0;  // of the broker that writes the files; 0: it is not known
};

}  // namespace leveret::replication
