#include "server/core/queues/memory/memory_meter.h"

#include <algorithm>
#include <array>

#include "queue/memory/memory_count.h"
#include "server/core/counters/client_memory.h"

namespace leveret::server {
namespace {

// The ceiling of each MemoryUse after kReadAhead, in half steps above the plan's delivery budget.
// With the usual plan, those are 10, 10, 11 and 12 sixteenths of the watermark.
constexpr std::array<std::uint64_t, 5> kCeilingHalfSteps{0, 2, 2, 3, 4};

// A holder may have so many times the memory that is still free. So the largest holders are the
// first to wait, and they always leave some for smaller ones.
constexpr std::uint64_t kHoldingFactor = 8;
// A client that holds less never waits. That is more than a thousand unacked messages.
constexpr std::uint64_t kHoldingAlways = std::uint64_t{64} * 1024;

std::uint64_t claimed_in(queue::MemoryPool pool) {
  return queue::MemoryClaim::used(pool).load(std::memory_order_relaxed);
}

}  // namespace

MemoryMeter::Reading MemoryMeter::read_process() {
  const auto bytes = [](std::int64_t count) {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(count, 0));
  };
  return {bytes(queue::MemoryCount::total()), bytes(queue::EntryCount::total()),
          OutputCopyShare::total()};
}

void MemoryMeter::set_plan(const MemoryPlan& plan) {
  paging_budget_ = plan.paging_budget;
  base_ = plan.delivery_budget;
  step_ = plan.step;
  entries_max_ = plan.entries;
  measure();
}

void MemoryMeter::measure() {
  const Reading reading = read_();
  messages_ = reading.messages;
  entries_ = reading.entries;
  // The buffers shrink by themselves when they take more.
  output_ = std::min(reading.output, 2 * step_);
  // A large read may fill the memory before the next reading, so this leaves a step to spare.
  const bool is_tight =
      used() + step_ > ceiling(MemoryUse::kHolding) / 4 * 3 || entries_ > entries_max_ / 2;
  if (is_tight != this->is_tight()) is_tight_ = is_tight;
  if (has_waiters()) wake_waiters();
}

std::uint64_t MemoryMeter::message_bytes() const {
  return messages_ + claimed_in(queue::MemoryPool::kBudget);
}

std::uint64_t MemoryMeter::paging_budget() const {
  const std::uint64_t usual = paging_budget_ / (memory_low_ ? 2 : 1);
  // Entries take the room of messages, but queues keep enough to work at full speed.
  const std::uint64_t left = base_ - std::min<std::uint64_t>(base_, entries_);
  return std::clamp(left, usual / 4, usual);
}

std::uint64_t MemoryMeter::used() const {
  const std::uint64_t all = message_bytes() + entries_ + output_;
  return all - std::min(all, claimed_in(queue::MemoryPool::kOverdraft));
}

std::uint64_t MemoryMeter::ceiling(MemoryUse use) const {
  return base_ + step_ / 2 * kCeilingHalfSteps[static_cast<std::size_t>(use)];
}

MemoryMeter::Grant MemoryMeter::grant(MemoryUse use, std::uint64_t bytes) const {
  using enum MemoryUse;
  const auto shared_if = [](bool fits) { return fits ? Grant::kShared : Grant::kNo; };
  if (use == kReadAhead) return shared_if(message_bytes() + bytes <= paging_budget() / 8 * 9);
  const std::uint64_t in_use = used();
  if (use == kHolding) {
    const std::uint64_t margin = bytes / kHoldingFactor;
    return shared_if(bytes <= kHoldingAlways ||
                     (in_use + margin <= ceiling(use) && entries_ + margin <= entries_max_));
  }
  // Each of a client's many consumers could otherwise add a page to its output.
  if (use == kCongestedRead && output_ >= 2 * step_) return Grant::kNo;
  if (in_use + bytes <= ceiling(kCongestedRead)) return Grant::kShared;
  // Above that, pages are read one at a time, because each may show that its client does not read.
  if (use == kCongestedRead || is_reading_alone_) return Grant::kNo;
  // Large pages leave that room to the small ones.
  if (bytes <= step_ / 4 && in_use + bytes <= ceiling(use)) return Grant::kAlone;
  if (use == kBackgroundRead) return in_use < ceiling(use) ? Grant::kAlone : Grant::kNo;
  return claimed_in(queue::MemoryPool::kOverdraft) == 0 ? Grant::kOverdraft : Grant::kNo;
}

MemoryMeter::Claim MemoryMeter::claim(MemoryUse use, std::uint64_t bytes) {
  using enum queue::MemoryPool;
  const Lock lock(mutex_);
  const Grant granted = grant(use, bytes);
  if (granted == Grant::kNo) return nullptr;
  const bool is_alone = granted != Grant::kShared;
  if (is_alone) is_reading_alone_ = true;
  const auto release = [meter = shared_from_this(), is_alone](const queue::MemoryClaim* claim) {
    std::default_delete<const queue::MemoryClaim>()(claim);
    if (is_alone) meter->is_reading_alone_ = false;
    // The messages have taken the place of the claim.
    meter->measure();
  };
  // The overdraft counts the messages themselves.
  auto claim = granted == Grant::kOverdraft ? std::make_unique<queue::MemoryClaim>(kOverdraft, 0)
                                            : std::make_unique<queue::MemoryClaim>(kBudget, bytes);
  return {claim.release(), release};
}

void MemoryMeter::when_room(const void* owner, MemoryUse use, std::uint64_t bytes,
                            std::function<void()> wake) {
  {
    const Lock lock(mutex_);
    Waiter& waiter =
        waiters_.try_emplace({owner, use}, Waiter{bytes, std::move(wake)}).first->second;
    waiter.bytes = std::min(waiter.bytes, bytes);
    has_waiters_ = true;
  }
  // Another thread may just have freed the memory.
  wake_waiters();
}

void MemoryMeter::cancel_waits(const void* owner) {
  const Lock lock(mutex_);
  std::erase_if(waiters_, [owner](const auto& it) { return it.first.first == owner; });
  has_waiters_ = !waiters_.empty();
}

void MemoryMeter::wake_waiters() {
  const Lock lock(mutex_);
  for (auto at = waiters_.begin(); at != waiters_.end();) {
    const bool has_ended = has_room(at->first.second, at->second.bytes);
    if (has_ended) at->second.wake();
    at = has_ended ? waiters_.erase(at) : std::next(at);
  }
  has_waiters_ = !waiters_.empty();
}

}  // namespace leveret::server
