#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "queue/store/disk/reserve.h"
#include "server/ha/replication/files.h"

namespace leveret::replication {

// The local disk of a cluster node, which borrows from a Reserve when another program has filled
// it. A node cannot refuse an entry, and even a purge consists of entries. So every write may
// borrow, and the leader's ClusterDisk decides what is written. Any thread.
class ReservedDisk final : public Disk {
 public:
  ReservedDisk(Disk& local, std::uint64_t reserve_bytes)
      : local_(local), reserve_(local, reserve_bytes) {}

  queue::store::Reserve& reserve() { return reserve_; }

  DiskResult<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  DiskFailure rename(const std::string& from, const std::string& to) override;
  DiskFailure remove(const std::string& name) override;
  DiskFailure sync_directory() override { return local_.sync_directory(); }
  DiskResult<std::vector<std::string>> list() override { return local_.list(); }
  DiskResult<Space> space() override;
  bool copies_on_write() override { return local_.copies_on_write(); }
  void reclaim_space() override { local_.reclaim_space(); }

 private:
  class BorrowingFile;

  // Calls change(), and repeats it with borrowed space if the disk is full.
  template <typename Change>
  DiskFailure with_loan(const Change& change);

  Disk& local_;
  queue::store::Reserve reserve_;
};

}  // namespace leveret::replication
