#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>

#include "config/model/catalog.h"
#include "protocol/base/mutex.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server {

// Where a shovel continues in its source, if that is a stream. AMQP does not tell a client the type
// of a queue, so the shovel learns it from deliveries and refusals.
struct StreamPosition {
  // The numbers are stored.
  enum class Kind : std::uint8_t {
    kUnknown = 0,
    kNoStream = 1,
    kSince = 2,   // nothing was delivered yet: continue at `since_s`, but not below `offset`
    kOffset = 3,  // `offset` is the oldest message that the destination has not confirmed
  };

  // Identifies the source. The position is not valid for any other source.
  std::string source;
  Kind kind = Kind::kUnknown;
  std::int64_t offset = 0;
  std::int64_t since_s = 0;  // since 1970
  // The setting src-delete-after, and what was left of it at `offset`.
  std::int64_t delete_after = -1;
  std::int64_t remaining = -1;

  bool operator==(const StreamPosition&) const = default;
};

// By the key of the shovel's parameter.
using ShovelPositions = std::map<config::CatalogKey, StreamPosition>;
ShovelPositions stored_shovel_positions(const config::StoredDefinitions& stored);

// The position of one shovel, as a row in the database of definitions, which a cluster replicates.
// It outlives restarts and changes of the shovel. Any thread; nothing here blocks.
class SavedPosition {
 public:
  SavedPosition(Loop& control, config::CatalogKey shovel, StreamPosition position);

  // One Shovel at a time has the position, so a successor starts where its predecessor has ended.
  bool try_acquire() { return !acquired_.exchange(true); }
  void release() { acquired_ = false; }

  StreamPosition get() const;
  // Stores it soon, if it has changed. A write that is lost causes duplicates, but no gap.
  void save(const StreamPosition& position);
  // Removes the row. Later calls of save() do nothing.
  void discard();

 private:
  // Stores position_, or removes the row if it is empty.
  void write() LV_REQUIRES(mutex_);

  Loop& control_;
  const config::CatalogKey shovel_;
  std::atomic<bool> acquired_{false};
  mutable Mutex mutex_;
  StreamPosition position_ LV_GUARDED_BY(mutex_);
  bool discarded_ LV_GUARDED_BY(mutex_) = false;
};

}  // namespace leveret::server
