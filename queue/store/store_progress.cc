#include "queue/store/store_progress.h"

#include <algorithm>
#include <utility>

namespace leveret::queue::store {
namespace {

constexpr MonotonicMs kProgressInterval = 1000;

std::string size_text(std::uint64_t bytes) {
  constexpr std::uint64_t kKib = 1024;
  if (bytes < kKib * kKib) return std::to_string(bytes / kKib) + " KiB";
  return std::to_string(bytes / kKib / kKib) + " MiB";
}

}  // namespace

StoreProgress::StoreProgress(std::string what, const Clock& clock,
                             std::function<void(const std::string&)> say)
    : what_(std::move(what)), clock_(&clock), say_(std::move(say)), said_at_(clock.now_ms()) {}

void StoreProgress::operator()(std::uint64_t done, std::uint64_t total) {
  const MonotonicMs now = clock_->now_ms();
  if (now - said_at_ < kProgressInterval) return;
  said_at_ = now;
  const auto whole = static_cast<double>(std::max<std::uint64_t>(total, 1));
  const auto percent = static_cast<unsigned>(100.0 * static_cast<double>(done) / whole);
  say_(what_ + ": " + std::to_string(std::min(percent, 100u)) + " % of " + size_text(total));
}

}  // namespace leveret::queue::store
