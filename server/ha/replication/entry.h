#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "server/ha/replication/wire.h"

namespace leveret::replication {

// Names an entry. A single broker draws a term whenever it begins to keep entries.
struct LogId {
  static void fields(auto& self, auto& visit) { visit(self.term, self.index); }
  // As Raft compares logs.
  auto operator<=>(const LogId&) const = default;

  std::uint64_t term = 0;
  std::uint64_t index = 0;
};

struct Entry {
  enum class Type : std::uint8_t {
    kBatch,    // of operations, or its last piece; that of a new leader is empty
    kPiece,    // of a batch that goes on in the next entry, unless that is of another term
    kMembers,  // who is in the cluster from here on
  };

  static void fields(auto& self, auto& visit) { visit(self.log_id, self.type, self.payload); }

  LogId log_id;
  Type type = Type::kBatch;
  Payload payload;
};

// They have no places yet.
inline std::vector<Entry> cut_into_entries(std::string batch, std::uint64_t bytes_max) {
  if (batch.size() <= bytes_max) return {{{}, Entry::Type::kBatch, make_payload(std::move(batch))}};
  std::vector<Entry> entries;
  for (std::uint64_t at = 0; at < batch.size(); at += bytes_max)
    entries.push_back({{}, Entry::Type::kPiece, make_payload(batch.substr(at, bytes_max))});
  entries.back().type = Entry::Type::kBatch;
  return entries;
}

// How far the files of a data directory have come.
struct Checkpoint {
  static constexpr Kind kKind = Kind::kCheckpoint;
  static void fields(auto& self, auto& visit) {
    visit(self.cluster_id, self.log_id, self.consistent_from, self.members, self.is_installing,
          self.snapshot_files);
  }

  std::uint64_t cluster_id =
      0;         // drawn once for a broker or a cluster, so that none is taken for another
  LogId log_id;  // they have all up to this entry
  // They may have parts of later entries, up to this index; a broker can use them only from there
  // on.
  std::uint64_t consistent_from = 0;
  std::string members = {};    // the payload of the last kMembers
  bool is_installing = false;  // these files are taking the place of the old ones
  std::vector<std::string> snapshot_files = {};
};

}  // namespace leveret::replication
