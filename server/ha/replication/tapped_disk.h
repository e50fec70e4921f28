#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/ha/replication/backlog.h"

namespace leveret::replication {

// The Disk of a single broker that warm standbys may follow. It makes each change locally, and then
// records it in the backlog. A change that depends on another one begins after that call has
// returned, so the backlog has them in the right order.
class TappedDisk final : public Disk {
 public:
  // `is_alone` says that no standby is known or expected. Any thread calls it.
  TappedDisk(Disk& local, Backlog& backlog, std::function<bool()> is_alone = nullptr)
      : local_(local), backlog_(backlog), is_alone_(std::move(is_alone)) {}

  DiskResult<std::unique_ptr<File>> open(const std::string& name, OpenMode mode) override;
  DiskFailure rename(const std::string& from, const std::string& to) override;
  DiskFailure remove(const std::string& name) override;
  DiskFailure sync_directory() override { return local_.sync_directory(); }
  DiskResult<std::vector<std::string>> list() override { return local_.list(); }
  DiskResult<Space> space() override { return local_.space(); }
  bool copies_on_write() override { return local_.copies_on_write(); }
  void reclaim_space() override { local_.reclaim_space(); }
  std::uint32_t format_limit() override { return format_limit_; }
  void note_format(std::uint32_t format) override { needed_format_ = format; }
  std::uint32_t needed_format() const { return needed_format_; }
  std::uint32_t urgent_format_limit() override {
    return is_alone_ && is_alone_() ? UINT32_MAX : format_limit();
  }
  void set_format_limit(std::uint32_t format) { format_limit_ = format; }

 private:
  Disk& local_;
  Backlog& backlog_;
  const std::function<bool()> is_alone_;
  std::atomic<std::uint32_t> format_limit_{1};
  std::atomic<std::uint32_t> needed_format_{1};
};

}  // namespace leveret::replication
