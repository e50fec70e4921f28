#include <algorithm>

#include "queue/store/disk/format_file.h"
#include "server/ha/replication/mirrored_file.h"
#include "server/ha/replication/replica.h"

// The functions of replica.h for a directory that no process uses.

namespace leveret::replication {

bool is_replica(Disk& disk) {
  const std::vector<std::string> names = must(disk.list());
  return std::any_of(names.begin(), names.end(), [](const std::string& name) {
    return name.starts_with(kCheckpointFile) ||
           (name.starts_with(kOwnPrefix) && name.ends_with(".log"));
  });
}

void begin_replica(Disk& disk, const Checkpoint& checkpoint) {
  const std::vector<std::string> names = list_replicated(disk);
  must(queue::store::write_format_file(disk, queue::store::kReplicaFormat));
  write_checkpoint(disk, {checkpoint}, {names.begin(), names.end()});
}

AppliedLog apply_entire_log(Disk& disk) {
  const StoredCheckpoint stored = open_checkpoint(disk);
  if (stored.position.cluster_id == 0)
    throw ReplicaError("was still fetching its first files, and has none");
  if (stored.difference == kIncompleteFiles) {
    throw ReplicaError(
        "was still catching up, and its files are incomplete: it had deleted old files to make "
        "room. Recover from another node, or restore a backup");
  }
  const RecoveredLog log = open_log(disk, stored.position.log_id);
  std::string difference = stored.difference;
  if (const auto expected = expected_files(disk, stored, log.entries, log.synced);
      expected && difference.empty())
    difference = check_and_set_aside(disk, *expected);
  Applier applier(disk, stored.position, Manifest::parse(stored.manifest));
  for_each_entry(disk, log.entries, stored.position.log_id.index,
                 [&applier](const Entry& entry) { applier.apply(entry); });
  if (applier.position().log_id.index < applier.position().consistent_from)
    throw ReplicaError("was still catching up, and its files are incomplete");
  const bool had_lost_entries = log.synced > log.last();
  const std::optional<Manifest>& manifest = applier.manifest();
  if (manifest && difference.empty() && !had_lost_entries)
    difference = check_and_set_aside(disk, *manifest);
  write_checkpoint(disk, {applier.position(), manifest ? manifest->bytes() : "", difference},
                   applier.take_unsynced());
  return {applier.position(), had_lost_entries, difference};
}

std::vector<Difference> compare_with_log(Disk& disk) {
  const auto stored = decode<StoredCheckpoint>(peek_mirrored(disk, kCheckpointFile).value_or(""));
  if (!stored) {
    if (has_mirrored(disk, kCheckpointFile))
      return {{kCheckpointFile, "is corrupt in both copies"}};
    // The first snapshot is not installed yet.
    if (list_replicated(disk).empty()) return {};
    return {{kCheckpointFile, "is missing"}};
  }
  const RecoveredLog log = read_log(disk, stored->position.log_id);
  const auto expected = expected_files(disk, *stored, log.entries, log.synced);
  std::vector<Difference> differences;
  if (expected) differences = expected->compare(disk, Manifest::Depth::kAll);
  if (differences.empty() && !stored->difference.empty())
    differences.push_back({kCheckpointFile, "records that " + stored->difference});
  return differences;
}

void end_replica(Disk& disk) {
  // The checkpoint marks the directory as a replica, so it is removed last. An interrupted call can
  // then be repeated.
  for (const bool last : {false, true}) {
    for (const std::string& name : must(disk.list())) {
      if (name.starts_with(kOwnPrefix) && name.starts_with(kCheckpointFile) == last)
        must(disk.remove(name));
    }
    must(queue::store::write_format_file(disk, queue::store::kDirectoryFormat));
    must(disk.sync_directory());
  }
}

}  // namespace leveret::replication
