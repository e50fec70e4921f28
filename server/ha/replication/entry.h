#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "server/ha/replication/wire.h"

namespace leveret::replication {

// The term and the index of a log entry. A single broker has no elections, so it picks a random
// term whenever it begins to record entries.
struct LogId {
  static void fields(auto& self, auto& visit) { visit(self.term, self.index); }
  // Compares the term first, as Raft does to find the more up-to-date log.
  auto operator<=>(const LogId&) const = default;

  std::uint64_t term = 0;
  std::uint64_t index = 0;
};

struct Entry {
  enum class Type : std::uint8_t {
    // A batch of operations, or its last piece. A new leader's first entry is an empty batch.
    kBatch,
    // A piece of a batch that continues in the next entry. It is discarded if that entry has
    // another term.
    kPiece,
    // The members of the cluster from this entry on.
    kMembers,
  };

  static void fields(auto& self, auto& visit) { visit(self.log_id, self.type, self.payload); }

  LogId log_id;
  Type type = Type::kBatch;
  Payload payload;
};

// Splits a batch into entries of at most `bytes_max`. The caller assigns their log ids.
inline std::vector<Entry> cut_into_entries(std::string batch, std::uint64_t bytes_max) {
  if (batch.size() <= bytes_max) return {{{}, Entry::Type::kBatch, make_payload(std::move(batch))}};
  std::vector<Entry> entries;
  for (std::uint64_t at = 0; at < batch.size(); at += bytes_max)
    entries.push_back({{}, Entry::Type::kPiece, make_payload(batch.substr(at, bytes_max))});
  entries.back().type = Entry::Type::kBatch;
  return entries;
}

// The position in the log that the files of a data directory have reached.
struct Checkpoint {
  static constexpr Kind kKind = Kind::kCheckpoint;
  static void fields(auto& self, auto& visit) {
    visit(self.cluster_id, self.log_id, self.consistent_from, self.members, self.is_installing,
          self.snapshot_files);
  }

  // A random id of the cluster or single broker, so that unrelated data is never mixed.
  std::uint64_t cluster_id = 0;
  // The files contain every entry up to this one.
  LogId log_id;
  // The files may contain parts of later entries, up to this index. A broker can use them only when
  // that index has been applied.
  std::uint64_t consistent_from = 0;
  std::string members = {};  // the payload of the last kMembers entry
  // True while the files in `snapshot_files` are replacing the old ones.
  bool is_installing = false;
  std::vector<std::string> snapshot_files = {};
};

}  // namespace leveret::replication
