#include "server/ha/replication/applier.h"

#include <algorithm>
#include <cstddef>

namespace leveret::replication {

std::optional<std::vector<Operation>> BatchReader::read(const Entry& entry) {
  // A new leader never completes the batch that its predecessor has begun.
  if (term_of_pieces_ != entry.log_id.term) pieces_ = {};
  term_of_pieces_ = entry.log_id.term;
  if (entry.type == Entry::Type::kPiece) {
    pieces_ += *entry.payload;
    return std::nullopt;
  }
  if (entry.type == Entry::Type::kMembers) return std::vector<Operation>();
  release();
  joined_.swap(pieces_);
  if (!joined_.empty()) joined_ += *entry.payload;
  auto operations = parse_batch(joined_.empty() ? *entry.payload : joined_);
  if (!operations || entry.type != Entry::Type::kBatch)
    throw ReplicaError("entry " + std::to_string(entry.log_id.index) +
                       " was written by a later release of Leveret");
  return operations;
}

// The result is an upper bound, because an overwrite takes space on some file systems.
std::uint64_t Applier::growth_of(const std::vector<Operation>& operations) const {
  std::uint64_t bytes = 0;
  for (const Operation& operation : operations) {
    if (operation.type == Operation::Type::kWrite) bytes += operation.bytes.size();
    if (operation.type != Operation::Type::kAllocate) continue;
    const std::uint64_t size = manifest_ ? manifest_->size_of(operation.name) : 0;
    bytes += operation.number - std::min(operation.number, size);
  }
  return bytes;
}

bool Applier::apply(const Entry& entry, const std::function<bool(std::uint64_t)>& fits) {
  const auto operations = batches_.read(entry);
  if (!operations) return true;
  if (fits && !fits(growth_of(*operations))) {
    batches_.release();
    return false;
  }
  if (entry.type == Entry::Type::kMembers) position_.members = *entry.payload;
  for (const Operation& operation : *operations) {
    carry_out(operation);
    if (manifest_ && !manifest_->record(operation, entry.log_id.index)) manifest_.reset();
  }
  batches_.release();
  position_.log_id = entry.log_id;
  return true;
}

void Applier::adopt_files() {
  // Another program may have replaced a file that is open here.
  open_.clear();
  manifest_ = Manifest::adopt(disk_, position_.log_id.index);
  for (std::string& name : manifest_->names()) unsynced_.insert(std::move(name));
}

File* Applier::file_to_change(const std::string& name) {
  constexpr std::size_t kOpenMax = 8;
  unsynced_.insert(name);
  if (const auto at = open_.find(name); at != open_.end()) return at->second.get();
  if (open_.size() >= kOpenMax) open_.clear();
  auto file = open_if_exists(disk_, name);
  if (!file) {
    missed_file_ = true;
    return nullptr;
  }
  return open_.emplace(name, std::move(file)).first->second.get();
}

void Applier::carry_out(const Operation& operation) {
  const std::string name(operation.name);
  using enum Operation::Type;
  switch (operation.type) {
    case kCreate:
      open_.erase(name);
      unsynced_.insert(name);
      recreate_file(disk_, name);
      return;
    case kWrite:
      if (File* file = file_to_change(name))
        must(write_bytes(*file, operation.number, operation.bytes));
      return;
    case kAllocate:
      if (File* file = file_to_change(name)) must(file->allocate(operation.number));
      return;
    case kTruncate:
      if (File* file = file_to_change(name)) must(file->truncate(operation.number));
      return;
    case kRemove:
      open_.erase(name);
      unsynced_.erase(name);
      return remove_if_exists(disk_, name);
    case kRename:
      // The file is synced first, because a replay of earlier entries cannot find it under its new
      // name.
      if (File* file = file_to_change(name)) {
        must(file->sync());
        must(disk_.rename(name, std::string(operation.bytes)));
        must(disk_.sync_directory());
      }
      return open_.clear();
  }
}

}  // namespace leveret::replication
