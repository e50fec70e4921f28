#include "server/ha/replication/snapshot_fetch.h"

#include <algorithm>
#include <utility>

#include "server/ha/replication/manifest.h"

namespace leveret::replication {

SnapshotFetch::SnapshotFetch(const Environment& env, std::string source, Tolerance tolerance,
                             std::string corrupt)
    : env_(env),
      source_(std::move(source)),
      tolerance_(tolerance),
      corrupt_(std::move(corrupt)),
      serial_(env.random()) {
  ask(encode(ListRequest{serial_}));
}

void SnapshotFetch::ask(std::string request) {
  constexpr MonotonicMs kFirstRepeatMs = 250;
  request_ = std::move(request);
  asked_at_ = env_.clock.now_ms();
  repeat_at_ = asked_at_ + kFirstRepeatMs;
  env_.send(source_, request_);
}

void SnapshotFetch::tick() {
  // The source may have to check a large file first.
  constexpr MonotonicMs kTimeoutMs = 30'000;
  const MonotonicMs now = env_.clock.now_ms();
  if (request_.empty() || now < repeat_at_) return;
  if (now - asked_at_ > kTimeoutMs) {
    request_.clear();
    stage_ = Stage::kLost;
    return;
  }
  repeat_at_ = now + std::min<MonotonicMs>(now - asked_at_, 2000);
  env_.send(source_, request_);
}

void SnapshotFetch::receive(std::string_view message) {
  if (request_.empty()) return;
  if (auto listing = decode<Listing>(message); listing && listing->serial == serial_) {
    request_.clear();
    listing_ = std::move(*listing);
    stage_ = Stage::kListed;
  }
  auto block = decode<Block>(message);
  if (!block || block->serial != serial_ || stage_ != Stage::kFetching) return;
  request_.clear();
  if (block->status > Block::Status::kGone || block->size > env_.sizes.block) {
    stage_ = Stage::kLost;
    if (block->status == Block::Status::kDamaged) stage_ = Stage::kDamaged;
    if (block->status == Block::Status::kTorn) stage_ = Stage::kTorn;
    return;
  }
  listing_.checkpoint.consistent_from =
      std::max(listing_.checkpoint.consistent_from, block->consistent_from);
  bytes_fetched_ += block->bytes.size();
  block_ = std::make_shared<const Block>(std::move(*block));
  store_block(/*discards_first=*/false);
}

void SnapshotFetch::begin(SpaceCheck check) {
  stage_ = Stage::kFetching;
  space_check_ = check;
  if (const auto manifest = Manifest::parse(listing_.manifest))
    snapshot_bytes_ = manifest->total_size();
  advance([&env = env_, names = listing_.names, corrupt = corrupt_, check,
           bytes = snapshot_bytes_](auto& staging) {
    staging.emplace(env.disk, env.sizes.block, names, corrupt);
    const bool fits =
        check != SpaceCheck::kInAdvance || staging->fits(bytes, env.sizes.fetch_reserve());
    return fits ? Stage::kFetching : Stage::kNoRoom;
  });
}

void SnapshotFetch::discard_old_files() {
  stage_ = Stage::kFetching;
  store_block(/*discards_first=*/true);
}

void SnapshotFetch::store_block(bool discards_first) {
  advance([&env = env_, block = block_, check = space_check_, bytes = snapshot_bytes_,
           discards_first](auto& staging) {
    const std::uint64_t reserve = env.sizes.fetch_reserve();
    if (discards_first) staging->discard_old_files();
    if (check == SpaceCheck::kNever || staging->make_room(*block, reserve)) {
      staging->take(*block);
      return Stage::kFetching;
    }
    // The old files are worth something after a disaster, so they go only if that helps.
    if (!staging->discards_old_files() && !list_replicated(env.disk).empty() &&
        staging->fits(bytes, reserve))
      return Stage::kNeedsRoom;
    staging->cancel();
    return Stage::kNoRoom;
  });
}

void SnapshotFetch::advance(const std::function<Stage(std::optional<Staging>&)>& step) {
  const auto reached = std::make_shared<Stage>();
  const auto next = std::make_shared<std::optional<BlockRequest>>();
  env_.run(
      env_.apply_worker,
      [step, reached, next, staging = staging_] {
        *reached = step(*staging);
        if (*reached == Stage::kFetching) *next = (*staging)->next();
      },
      [this, reached, next, alive = std::weak_ptr(alive_)] {
        if (alive.expired()) return;
        stage_ = *reached;
        if (stage_ != Stage::kFetching) return;
        if (!*next) {
          stage_ = Stage::kComplete;
          return;
        }
        (*next)->serial = ++serial_;
        (*next)->incarnation = listing_.incarnation;
        (*next)->tolerance = tolerance_;
        ask(encode(**next));
      });
}

}  // namespace leveret::replication
