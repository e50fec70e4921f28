#include "server/ha/replication/checkpoint_file.h"

#include <algorithm>
#include <utility>

#include "queue/store/format_file.h"
#include "server/ha/replication/applier.h"
#include "server/ha/replication/staging.h"
#include "server/ha/replication/twin_file.h"

namespace leveret::replication {
namespace {

void finish_install(Disk& disk, StoredCheckpoint* stored) {
  swap_in(disk, std::exchange(stored->position.image, {}));
  stored->position.installs = false;
  write_checkpoint(disk, *stored, {});
}

}  // namespace

void write_checkpoint(Disk& disk, const StoredCheckpoint& stored,
                      const std::set<std::string>& unsynced) {
  for (const std::string& name : unsynced) sync_if_there(disk, name);
  must(disk.sync_directory());
  write_twin(disk, kCheckpointTwin, encode(stored));
}

void install_image(Disk& disk, StoredCheckpoint stored, std::vector<std::string> names) {
  stored.position.installs = true;
  stored.position.image = std::move(names);
  must(queue::store::write_format_file(disk, queue::store::kReplicaFormat));
  write_checkpoint(disk, stored, {});
  finish_install(disk, &stored);
}

StoredCheckpoint open_checkpoint(Disk& disk) {
  const auto bytes = read_twin(disk, kCheckpointTwin);
  auto stored = bytes ? decode<StoredCheckpoint>(*bytes) : StoredCheckpoint();
  if (!stored) throw ReplicaError(std::string(kCheckpointTwin) + " cannot be understood");
  if (stored->position.installs) finish_install(disk, &*stored);
  remove_staged(disk);
  return std::move(*stored);
}

std::optional<Manifest> expected_files(Disk& disk, const StoredCheckpoint& stored,
                                       const std::deque<LoggedEntry>& log, const Place& synced) {
  const Checkpoint& position = stored.position;
  const Place last = log.empty() ? position.place : log.back().entry.place;
  // The files may have parts of entries that the log lacks. A log that ends at the checkpoint is
  // different: a standby leaves one behind when it is stopped while it fetches an image.
  const bool has_lost_entries = synced > last && last != position.place;
  if (position.installs || last.index < position.whole_from || has_lost_entries)
    return std::nullopt;
  std::optional<Manifest> manifest = Manifest::parse(stored.manifest);
  if (!manifest) return std::nullopt;
  BatchReader batches;
  for_each_entry(disk, log, position.place.index, [&](const Entry& entry) {
    for (const Operation& operation : batches.read(entry).value_or(std::vector<Operation>()))
      manifest->allow(operation);
  });
  return manifest;
}

}  // namespace leveret::replication
