#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "protocol/base/mutex.h"
#include "queue/store/disk/disk_budget.h"
#include "queue/store/disk/reserve.h"
#include "queue/store/disk/worker.h"
#include "queue/stream/survey.h"

namespace leveret::queue::stream {

// The state that all streams of a broker share: the disk, two worker threads, and the streams that
// were found at startup. Any thread may use it.
class StreamStore {
 public:
  struct Options {
    std::uint64_t segment_bytes_max = UINT64_MAX;
    std::function<std::uint64_t()> random;
    std::function<void(const Damage&)> on_damage;
    std::function<void(const std::string&)> on_disk_trouble;  // The operation will be retried.
    std::function<void(const std::string&)> on_failed;  // Nothing can be made durable any more.
    // Both or neither. They must outlive the store.
    const store::DiskBudget* budget = nullptr;
    store::Reserve* reserve = nullptr;
    // Hears of the file for which the constructor throws; see RecoveryOptions::on_flaw.
    std::function<void(const Damage&)> on_flaw = nullptr;
  };

  // Reads have their own worker, so that they never wait for a sync. Throws std::runtime_error if
  // the streams in the data directory cannot be opened.
  StreamStore(Disk& files, store::Worker& writes, store::Worker& reads, Options given);

  // Hands out what was found of a stream at startup. The result is empty for an unknown stream and
  // for a second call.
  StoredStream take(std::uint64_t id);
  // The streams that nobody has taken yet.
  std::set<std::uint64_t> unclaimed();
  // The messages and bytes in the files of such a stream.
  std::pair<std::uint64_t, std::uint64_t> size_of_unclaimed(std::uint64_t id);
  // Removes the streams that nobody has taken, and returns how many messages they had.
  std::uint64_t drop_unclaimed();
  // Removes all files of a stream, after the writer's earlier jobs. `segments` must list all its
  // segments.
  void remove_stream(std::uint64_t id, std::vector<Segment> segments);
  // As remove_stream(), for streams whose files are not known. It lists the whole data directory.
  void find_and_remove(std::set<std::uint64_t> ids);
  // Removes segments. Those that cannot be removed now are retried first by the next call.
  void remove(const std::vector<Segment>& segments);
  // The greatest stream id that was found at startup.
  std::uint64_t last_id() const { return last_id_; }
  // Reports a failed write. A full disk is treated as temporary, and any other error stops the
  // broker.
  void report(const DiskFailure& error) const;

  // Whether a write fits on the disk, besides those that still wait for the writer. If so, it
  // counts until release_room().
  bool claim_room(std::uint64_t bytes);
  void release_room(std::uint64_t bytes) { claimed_bytes_ -= bytes; }
  // Returns the DiskResult of write(), which may run more than once. On a full disk, it borrows
  // from the reserve. Blocks.
  template <typename Write>
  auto write_to_free_space(const Write& write) const {
    auto result = write();
    const auto had_space = [&result] { return result || !result.error().disk_full(); };
    if (had_space() || options.reserve == nullptr) return result;
    options.reserve->lend(store::Reserve::For::kDefinitions, 0, [&] {
      result = write();
      return had_space();
    });
    return result;
  }
  // Publishers are blocked for lack of disk space.
  bool is_disk_low() const {
    return options.budget != nullptr &&
           (options.budget->headroom() < 0 || options.budget->is_full());
  }

  Disk& disk;
  store::Worker& writer;
  store::Worker& reader;
  const Options options;

 private:
  Mutex mutex_;
  std::map<std::uint64_t, StoredStream> unclaimed_ LV_GUARDED_BY(mutex_);
  std::uint64_t last_id_ = 0;
  std::atomic<std::uint64_t> claimed_bytes_{0};
  std::vector<Segment> to_remove_;  // Only the writer thread uses this.
};

}  // namespace leveret::queue::stream
