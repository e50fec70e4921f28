#include "server/ha/replication/backlog.h"

#include <algorithm>
#include <utility>

#include "server/ha/replication/mirrored_file.h"

namespace leveret::replication {
namespace {

constexpr const char* kClusterIdFile = "replica.origin";

struct StoredClusterId {
  static constexpr Kind kKind = Kind::kClusterId;
  static void fields(auto& self, auto& visit) { visit(self.number); }

  std::uint64_t number = 0;
};

}  // namespace

void Backlog::record(const std::function<void(std::string* batch)>& add) {
  const Lock lock(mutex_);
  if (base_.term == 0) return;
  add(&batch_);
  if (batch_.size() >= sizes_.entry / 2) close_batch();
}

void Backlog::close_batch() {
  if (batch_.empty()) return;
  const std::uint64_t end = bytes_ + batch_.size();
  batch_.shrink_to_fit();
  for (Entry& entry : cut_into_entries(std::exchange(batch_, {}), sizes_.entry)) {
    entry.log_id = {base_.term, last() + 1};
    bytes_ += entry.payload->size();
    entries_.push_back({std::move(entry), bytes_, end});
  }
  // A batch is dropped only when a full window has followed it, so even a larger batch can be
  // pulled.
  constexpr std::size_t kEntriesMax = 16384;
  while (bytes_ - entries_.front().batch_ends_at > sizes_.window || entries_.size() > kEntriesMax) {
    entries_.pop_front();
    ++base_.index;
  }
  if (furthest_ >= base_.index) return;
  // No standby can continue from the remaining entries, so recording stops. One index is skipped,
  // so that a snapshot in progress cannot appear consistent without the changes that go unrecorded.
  base_ = {0, last() + 1};
  entries_.clear();
}

Checkpoint Backlog::position() {
  const Lock lock(mutex_);
  close_batch();
  if (base_.term == 0) base_.term = random_() | 1;
  furthest_ = last();
  return {cluster_id_, {base_.term, last()}, last()};
}

Pulled Backlog::answer(const Pull& pull) {
  const Lock lock(mutex_);
  close_batch();
  const std::uint64_t has = pull.after.index;
  Pulled answer;
  answer.after = pull.after;
  answer.needs_snapshot =
      base_.term == 0 || pull.after.term != base_.term || has < base_.index || has > last();
  if (answer.needs_snapshot) return answer;
  furthest_ = std::max(furthest_, has);
  for (std::uint64_t i = has - base_.index, bytes = 0;
       i < entries_.size() && bytes < 4 * sizes_.entry; ++i) {
    answer.entries.push_back(entries_[i].entry);
    bytes += entries_[i].entry.payload->size();
    answer.bytes_left = bytes_ - entries_[i].bytes_up_to;
  }
  return answer;
}

std::uint64_t cluster_id_of(Disk& disk, const std::function<std::uint64_t()>& random) {
  const auto stored = decode<StoredClusterId>(read_mirrored(disk, kClusterIdFile).value_or(""));
  return stored ? stored->number : renew_cluster_id(disk, random);
}

std::uint64_t renew_cluster_id(Disk& disk, const std::function<std::uint64_t()>& random) {
  const StoredClusterId drawn{random() | 1};
  write_mirrored(disk, kClusterIdFile, encode(drawn));
  return drawn.number;
}

}  // namespace leveret::replication
