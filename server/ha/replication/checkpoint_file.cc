#include "server/ha/replication/checkpoint_file.h"

#include <algorithm>
#include <utility>

#include "queue/store/disk/format_file.h"
#include "server/ha/replication/applier.h"
#include "server/ha/replication/mirrored_file.h"
#include "server/ha/replication/staging.h"

namespace leveret::replication {
namespace {

void finish_install(Disk& disk, StoredCheckpoint* stored) {
  swap_in(disk, std::exchange(stored->position.snapshot_files, {}));
  stored->position.is_installing = false;
  write_checkpoint(disk, *stored, {});
}

}  // namespace

void write_checkpoint(Disk& disk, const StoredCheckpoint& stored,
                      const std::set<std::string>& unsynced) {
  for (const std::string& name : unsynced) sync_if_exists(disk, name);
  must(disk.sync_directory());
  write_mirrored(disk, kCheckpointFile, encode(stored));
}

void install_snapshot(Disk& disk, StoredCheckpoint stored, std::vector<std::string> names) {
  stored.position.is_installing = true;
  stored.position.snapshot_files = std::move(names);
  must(queue::store::write_format_file(disk, queue::store::kReplicaFormat));
  write_checkpoint(disk, stored, {});
  finish_install(disk, &stored);
}

StoredCheckpoint open_checkpoint(Disk& disk) {
  const auto bytes = read_mirrored(disk, kCheckpointFile);
  auto stored = bytes ? decode<StoredCheckpoint>(*bytes) : StoredCheckpoint();
  if (!stored) throw ReplicaError(std::string(kCheckpointFile) + " is malformed");
  if (stored->position.is_installing) finish_install(disk, &*stored);
  remove_staged(disk);
  return std::move(*stored);
}

std::optional<Manifest> expected_files(Disk& disk, const StoredCheckpoint& stored,
                                       const std::deque<LoggedEntry>& log, const LogId& synced) {
  const Checkpoint& position = stored.position;
  const LogId last = log.empty() ? position.log_id : log.back().entry.log_id;
  // If the log has lost entries, the files may contain parts of them. A log that ends at the
  // checkpoint does not count as such: a standby leaves one when it is stopped during a snapshot
  // fetch.
  const bool has_lost_entries = synced > last && last != position.log_id;
  if (position.is_installing || last.index < position.consistent_from || has_lost_entries)
    return std::nullopt;
  std::optional<Manifest> manifest = Manifest::parse(stored.manifest);
  if (!manifest) return std::nullopt;
  BatchReader batches;
  for_each_entry(disk, log, position.log_id.index, [&](const Entry& entry) {
    for (const Operation& operation : batches.read(entry).value_or(std::vector<Operation>()))
      manifest->allow(operation);
  });
  return manifest;
}

}  // namespace leveret::replication
