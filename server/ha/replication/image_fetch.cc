#include "server/ha/replication/image_fetch.h"

#include <algorithm>
#include <utility>

namespace leveret::replication {

ImageFetch::ImageFetch(const Surroundings& around, std::string source, Tolerance tolerance,
                       std::string corrupt)
    : around_(around),
      source_(std::move(source)),
      tolerance_(tolerance),
      corrupt_(std::move(corrupt)),
      serial_(around.random()) {
  ask(encode(ListRequest{serial_}));
}

void ImageFetch::ask(std::string request) {
  constexpr MonotonicMs kFirstRepeatMs = 250;
  request_ = std::move(request);
  asked_at_ = around_.clock.now_ms();
  repeat_at_ = asked_at_ + kFirstRepeatMs;
  around_.send(source_, request_);
}

void ImageFetch::tick() {
  // The source may have to check a large file first.
  constexpr MonotonicMs kPatienceMs = 30'000;
  const MonotonicMs now = around_.clock.now_ms();
  if (request_.empty() || now < repeat_at_) return;
  if (now - asked_at_ > kPatienceMs) {
    request_.clear();
    stage_ = Stage::kLost;
    return;
  }
  repeat_at_ = now + std::min<MonotonicMs>(now - asked_at_, 2000);
  around_.send(source_, request_);
}

void ImageFetch::receive(std::string_view message) {
  if (request_.empty()) return;
  if (auto listing = decode<Listing>(message); listing && listing->serial == serial_) {
    request_.clear();
    listing_ = std::move(*listing);
    stage_ = Stage::kListed;
  }
  auto block = decode<Block>(message);
  if (!block || block->serial != serial_ || stage_ != Stage::kFetching) return;
  request_.clear();
  if (block->status > Block::Status::kGone || block->size > around_.sizes.block) {
    stage_ = block->status == Block::Status::kDamaged ? Stage::kDamaged
             : block->status == Block::Status::kTorn  ? Stage::kTorn
                                                      : Stage::kLost;
    return;
  }
  listing_.checkpoint.whole_from = std::max(listing_.checkpoint.whole_from, block->whole_from);
  bytes_fetched_ += block->bytes.size();
  advance(
      [got = std::make_shared<Block>(std::move(*block))](auto& staging) { staging->take(*got); });
}

void ImageFetch::begin() {
  stage_ = Stage::kFetching;
  advance([&around = around_, names = listing_.names, corrupt = corrupt_](auto& staging) {
    staging.emplace(around.disk, around.sizes.block, names, corrupt);
  });
}

void ImageFetch::advance(const std::function<void(std::optional<Staging>&)>& step) {
  const auto next = std::make_shared<std::optional<BlockRequest>>();
  around_.run(
      around_.apply_worker,
      [step, next, staging = staging_] {
        step(*staging);
        *next = (*staging)->next();
      },
      [this, next, alive = std::weak_ptr(alive_)] {
        if (alive.expired()) return;
        if (!*next) {
          stage_ = Stage::kComplete;
          return;
        }
        (*next)->serial = ++serial_;
        (*next)->life = listing_.life;
        (*next)->tolerance = tolerance_;
        ask(encode(**next));
      });
}

}  // namespace leveret::replication
