#include "server/ha/backup/downloads.h"

#include <atomic>
#include <condition_variable>
#include <fmt/format.h>
#include <stdexcept>
#include <thread>
#include <utility>

#include "queue/store/disk/file_name.h"
#include "server/ha/backup/archive.h"
#include "server/runtime/process/log_area.h"

namespace leveret::backup {

class Downloads::Download {
 public:
  Download(std::shared_ptr<Snapshot> snapshot, std::int64_t now_ms,
           std::chrono::seconds idle_timeout)
      : idle_timeout_(idle_timeout),
        snapshot_(std::move(snapshot)),
        writer_(now_ms),
        expires_at_(std::chrono::steady_clock::now() + idle_timeout),
        watchdog_([this] { await_expiry(); }) {}

  ~Download() {
    {
      const Lock lock(mutex_);
      release();
    }
    ended_.notify_all();
    watchdog_.join();
  }

  bool has_ended() const { return has_ended_; }

  std::optional<std::string> part(std::uint64_t number) {
    const Lock lock(mutex_);
    if (has_ended_) return std::nullopt;
    if (number == parts_) {
      try {
        latest_ = next_part();
      } catch (const BackupError&) {
        release();
        throw;
      }
      ++parts_;
    } else if (parts_ == 0 || number != parts_ - 1) {
      throw std::invalid_argument(fmt::format("the next part of this backup is {}", parts_));
    }
    expires_at_ = std::chrono::steady_clock::now() + idle_timeout_;
    return latest_;
  }

 private:
  std::string next_part() LV_REQUIRES(mutex_) {
    // A part ends at this size, or after this many steps if the files are small or full of zeros.
    constexpr std::uint64_t kPartBytes = 3U << 20;
    constexpr int kStepsMax = 1024;
    for (int step = 0; snapshot_ && writer_.pending() < kPartBytes; ++step) {
      if (step >= kStepsMax && writer_.pending() > 0) break;
      if (unread_ > 0) {
        const std::string bytes = snapshot_->read(kArchiveDataMax / Snapshot::kBlockBytes);
        unread_ -= bytes.size();
        writer_.add_data(bytes);
      } else if (const auto file = snapshot_->next_file()) {
        unread_ = file->size;
        writer_.begin_file(file->name, file->size);
      } else {
        writer_.finish();
        snapshot_.reset();
      }
    }
    return writer_.take();
  }

  void await_expiry() {
    Lock lock(mutex_);
    while (!has_ended_ && std::chrono::steady_clock::now() < expires_at_) {
      const auto until = expires_at_;
      ended_.wait_until(lock.native(), until);
    }
    const bool was_abandoned = snapshot_ != nullptr;
    release();
    if (!was_abandoned) return;
    server::log_of(config::LogArea::kStore)
        .warn("a backup was cancelled, because its client has requested nothing for {} seconds",
              idle_timeout_.count());
  }

  void release() LV_REQUIRES(mutex_) {
    has_ended_ = true;
    snapshot_.reset();
    std::string().swap(latest_);
    writer_.take();
  }

  const std::chrono::seconds idle_timeout_;
  std::atomic<bool> has_ended_{false};
  Mutex mutex_;
  std::condition_variable ended_;
  std::shared_ptr<Snapshot> snapshot_ LV_GUARDED_BY(mutex_);  // null: no longer needed
  ArchiveWriter writer_ LV_GUARDED_BY(mutex_);
  std::uint64_t unread_ LV_GUARDED_BY(mutex_) = 0;  // bytes of the current file
  std::uint64_t parts_ LV_GUARDED_BY(mutex_) = 0;
  std::string latest_ LV_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point expires_at_ LV_GUARDED_BY(mutex_);
  std::thread watchdog_;
};

std::optional<std::string> Downloads::begin(std::shared_ptr<Snapshot> snapshot, std::int64_t now_ms,
                                            std::chrono::seconds idle_timeout) {
  const Lock lock(mutex_);
  std::erase_if(downloads_, [](const auto& it) { return it.second->has_ended(); });
  if (downloads_.size() >= kConcurrentMax) return std::nullopt;
  // It is random, so that a client cannot continue with another backup after a change of leader.
  std::string id = fmt::format("{:016x}", queue::store::draw_random());
  downloads_[id] = std::make_shared<Download>(std::move(snapshot), now_ms, idle_timeout);
  return id;
}

std::optional<std::string> Downloads::part(const std::string& id, std::uint64_t number) {
  Lock lock(mutex_);
  const auto found = downloads_.find(id);
  if (found == downloads_.end()) return std::nullopt;
  const std::shared_ptr<Download> download = found->second;
  lock.unlock();
  return download->part(number);
}

bool Downloads::end(const std::string& id) {
  Lock lock(mutex_);
  const auto removed = downloads_.extract(id);
  lock.unlock();
  return !removed.empty();
}

}  // namespace leveret::backup
