#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "protocol/base/mutex.h"
#include "queue/store/worker.h"
#include "queue/stream/survey.h"

namespace leveret::queue::stream {

// What all streams of a broker share: the disk, two workers, and what the start has found. Any
// thread.
class StreamStore {
 public:
  struct Options {
    std::uint64_t segment_bytes_max = UINT64_MAX;
    std::function<std::uint64_t()> random;
    std::function<void(const Damage&)> on_damage;
    std::function<void(const std::string&)> on_disk_trouble;  // it is tried again
    std::function<void(const std::string&)> on_failed;  // nothing can be made durable any more
  };

  // Readers have a worker of their own, so that they never wait for a sync. Throws
  // std::runtime_error.
  StreamStore(Disk& files, store::Worker& writes, store::Worker& reads, Options given);

  // Once for each; empty if nothing is known.
  StoredStream take(std::uint64_t id);
  // Removes the streams that nobody has taken, and returns how many messages they had.
  std::uint64_t drop_unclaimed();
  // Removes all files of a stream that has no other segments than these, behind the jobs that the
  // writer has.
  void remove_stream(std::uint64_t id, std::vector<Segment> segments);
  // The same for streams whose files are not known. Lists the whole data directory.
  void find_and_remove(std::set<std::uint64_t> ids);
  // Removes some segments. Those that cannot be removed now go before the next ones.
  void remove(const std::vector<Segment>& segments);
  // The greatest that the start has seen.
  std::uint64_t last_id() const { return last_id_; }
  // Of a write: a full disk may pass, all else ends the broker.
  void report(const DiskFailure& error) const;

  Disk& disk;
  store::Worker& writer;
  store::Worker& reader;
  const Options options;

 private:
  Mutex mutex_;
  std::map<std::uint64_t, StoredStream> unclaimed_ LV_GUARDED_BY(mutex_);
  std::uint64_t last_id_ = 0;
  std::vector<Segment> to_remove_;  // of the writer
};

}  // namespace leveret::queue::stream
