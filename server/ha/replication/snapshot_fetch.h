#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/ha/replication/environment.h"
#include "server/ha/replication/staging.h"

namespace leveret::replication {

// One attempt to fetch a snapshot from one source, a block at a time. The owner checks stage()
// after each receive() and tick(), and may destroy the object at any time.
//
// REQUIRES: the replica is paused from begin() on.
class SnapshotFetch {
 public:
  enum class Stage : std::uint8_t {
    kAsking,
    // checkpoint() is known. The owner calls begin() if the snapshot is acceptable.
    kListed,
    kFetching,
    // The snapshot fits only without the old files. The owner may call discard_old_files().
    kNeedsRoom,
    kComplete,
    // Failed: the snapshot does not fit on the disk.
    kNoRoom,
    // Failed: a file on the source is corrupt.
    kDamaged,
    // Failed: a file on the source fails its checksums, but entries that the source has not applied
    // yet may repair it.
    kTorn,
    // Failed: the source does not answer, or has restarted.
    kLost,
  };

  // When the free disk space is checked. Without a check, a full disk is a failure of the replica.
  enum class SpaceCheck : std::uint8_t {
    kNever,
    kEachBlock,
    // Also compares the sizes of the files first. That is too strict on a compressing file system,
    // so it is meant for a disk that has been full before.
    kInAdvance,
  };

  // `corrupt`: see Staging.
  SnapshotFetch(const Environment& env, std::string source, Tolerance tolerance,
                std::string corrupt = "");

  void begin(SpaceCheck check = SpaceCheck::kNever);
  // Continues after kNeedsRoom. See Staging::discard_old_files().
  void discard_old_files();
  void receive(std::string_view message);
  void tick();

  Stage stage() const { return stage_; }
  const std::string& source() const { return source_; }
  const Listing& listing() const { return listing_; }
  const Checkpoint& checkpoint() const { return listing_.checkpoint; }
  // REQUIRES: stage() is kComplete.
  const Staging& staging() const { return **staging_; }
  MonotonicMs waited_ms() const { return request_.empty() ? 0 : env_.clock.now_ms() - asked_at_; }
  std::uint64_t bytes_fetched() const { return bytes_fetched_; }

 private:
  void ask(std::string request);
  void store_block(bool discards_first);
  // Runs step() on the worker, and enters the stage that it returns. In kFetching, it asks for the
  // next block.
  void advance(const std::function<Stage(std::optional<Staging>&)>& step);

  const Environment& env_;
  const std::string source_;
  const Tolerance tolerance_;
  const std::string corrupt_;
  Stage stage_ = Stage::kAsking;
  Listing listing_;
  SpaceCheck space_check_ = SpaceCheck::kNever;
  std::uint64_t snapshot_bytes_ = 0;    // 0 if the source has sent no manifest
  std::shared_ptr<const Block> block_;  // the last one that has arrived
  const std::shared_ptr<std::optional<Staging>> staging_ =
      std::make_shared<std::optional<Staging>>();
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  std::uint64_t serial_;
  std::string request_;  // the unanswered request, or empty
  MonotonicMs asked_at_ = 0;
  MonotonicMs repeat_at_ = 0;
  std::uint64_t bytes_fetched_ = 0;
};

}  // namespace leveret::replication
