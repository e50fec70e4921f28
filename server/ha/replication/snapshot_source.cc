#include "server/ha/replication/snapshot_source.h"

#include <cerrno>

#include "protocol/base/crypto.h"
#include "protocol/base/zeros.h"
#include "queue/store/records/record_reader.h"
#include "queue/stream/segment.h"

namespace leveret::replication {

std::optional<bool> passes_checksums(const std::string& name, File& file) {
  auto salt = queue::store::FileName::parse(name);
  if (const auto segment = queue::stream::Segment::named(name);
      segment && !name.ends_with(".index"))
    salt = segment->record_salt();
  const auto size = file.size();
  if (!salt || !size) return std::nullopt;
  bool is_valid = true;
  queue::store::RecordReader records(file, *salt, 0, *size,
                                     [&is_valid](const auto&) { is_valid = false; });
  while (records.next()) {
  }
  return is_valid && records.tail_bytes() == 0;
}

bool SnapshotSource::is_request(std::string_view message) {
  return message.starts_with(static_cast<char>(ListRequest::kKind)) ||
         message.starts_with(static_cast<char>(BlockRequest::kKind));
}

std::optional<std::string> SnapshotSource::answer(std::string_view request) {
  constexpr std::uint64_t kBlockMax = 4U << 20;
  if (const auto wanted = decode<ListRequest>(request)) return encode(list(*wanted));
  const auto wanted = decode<BlockRequest>(request);
  if (!wanted || !is_replicated(wanted->name) || wanted->size > kBlockMax) return std::nullopt;
  Block block = read(*wanted);
  block.serial = wanted->serial;
  block.consistent_from = callbacks_.position().consistent_from;
  return encode(block);
}

Listing SnapshotSource::list(const ListRequest& request) {
  const Checkpoint position = callbacks_.position();
  // The directory is listed twice, because one listing may miss a file that is being renamed.
  std::set<std::string> names;
  for (int i = 0; i < 2; ++i) {
    for (std::string& name : list_replicated(disk_)) names.insert(std::move(name));
  }
  Listing listing{request.serial, incarnation_, position, {names.begin(), names.end()}};
  checked_.clear();
  if (callbacks_.manifest && !request.names_only) listing.manifest = callbacks_.manifest();
  return listing;
}

Block SnapshotSource::read(const BlockRequest& request) {
  using enum Block::Status;
  const auto only = [](Block::Status status) { return Block{0, status, 0, "", 0}; };
  if (request.incarnation != incarnation_) return only(kRestarted);
  const auto file = disk_.open(request.name, Disk::OpenMode::kRead);
  if (!file) return only(file.error().code == ENOENT ? kGone : kDamaged);
  auto bytes = read_bytes(**file, request.offset, request.size);
  if (!bytes) return only(kDamaged);
  const std::uint64_t size = bytes->size();
  if (!request.digest.empty() && request.digest == sha256(*bytes)) return {0, kSame, size, "", 0};
  const Checkpoint now = callbacks_.position();
  const bool is_consistent = now.log_id.index >= now.consistent_from;
  if (request.tolerance < (is_consistent ? Tolerance::kDamaged : Tolerance::kTorn) &&
      !is_valid(request.name, **file)) {
    if (is_consistent) callbacks_.on_damage(request.name);
    return only(is_consistent ? kDamaged : kTorn);
  }
  bytes->resize(without_trailing_zeros(*bytes).size());
  return {0, kBytes, size, std::move(*bytes), 0};
}

// A file without checksums counts as valid. Such files have a second copy, or can be rebuilt.
bool SnapshotSource::is_valid(const std::string& name, File& file) {
  if (!callbacks_.on_damage || checked_.contains(name)) return true;
  if (!passes_checksums(name, file).value_or(true)) return false;
  checked_.insert(name);
  return true;
}

}  // namespace leveret::replication
