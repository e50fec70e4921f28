#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/ha/replication/backlog.h"

namespace leveret::replication {

// The disk of a single broker that warm copies may follow: it does what it is asked, and then tells
// the backlog. What depends on a change comes after the call that made it, and so behind it there.
class TappedDisk final : public Disk {
 public:
  TappedDisk(Disk& local, Backlog& backlog) : local_(local), backlog_(backlog) {}

  DiskResult<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  DiskFailure rename(const std::string& from, const std::string& to) override;
  DiskFailure remove(const std::string& name) override;
  DiskFailure sync_directory() override { return local_.sync_directory(); }
  DiskResult<std::vector<std::string>> list() override { return local_.list(); }
  DiskResult<Space> space() override { return local_.space(); }
  bool copies_on_write() override { return local_.copies_on_write(); }
  void reclaim_space() override { local_.reclaim_space(); }

 private:
  Disk& local_;
  Backlog& backlog_;
};

}  // namespace leveret::replication
