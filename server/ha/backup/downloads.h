#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "protocol/base/mutex.h"
#include "server/ha/backup/snapshot.h"

namespace leveret::backup {

// The backups that clients are downloading. Each turns its snapshot into an archive one part at a
// time, so memory use does not depend on the size of the data. Any thread that may block.
class Downloads {
 public:
  static constexpr std::size_t kConcurrentMax = 4;

  // Returns the id, or nothing if kConcurrentMax are running. The download ends by itself when
  // nobody has asked for a part for `idle_timeout`. `now_ms`: milliseconds since 1970.
  std::optional<std::string> begin(std::shared_ptr<Snapshot> snapshot, std::int64_t now_ms,
                                   std::chrono::seconds idle_timeout);
  // Returns a part of a few MiB. Parts are numbered from 0, and the latest one may be requested
  // again. Returns an empty string after the last part, and nothing if the download has ended.
  // Throws std::invalid_argument for any other number. Throws BackupError, which ends the download.
  std::optional<std::string> part(const std::string& id, std::uint64_t number);
  // Returns false if there is no such download.
  bool end(const std::string& id);

 private:
  class Download;

  Mutex mutex_;
  std::map<std::string, std::shared_ptr<Download>> downloads_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::backup
