#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "protocol/base/mutex.h"

namespace leveret::server {

struct GatherLimits {
  std::uint64_t gathers = 0;       // open on all event loops together
  std::uint64_t bytes = 0;         // that those gathers hold
  std::uint64_t answer_bytes = 0;  // in the body of one answer that is an array
  std::uint64_t vhosts = 1;        // that share the limits; at least 1

  // Whether a vhost may hold `own` of a limit while all vhosts hold `total`. A quarter of the limit
  // is divided into equal shares, and no vhost can use the share of another.
  bool allows(std::uint64_t limit, std::uint64_t total, std::uint64_t own) const {
    const std::uint64_t share = limit / 4 / vhosts;
    return total <= (own <= share ? limit : limit - share * (vhosts - 1));
  }
};

// What the gathers of one vhost, or of all, use on all event loops together. Any thread.
struct GatherAmount {
  std::atomic<std::uint64_t> gathers{0};
  std::atomic<std::uint64_t> bytes{0};
};

// The amount of the broker. Any thread.
class GatherUsage : public GatherAmount {
 public:
  // Takes a lock, so each loop keeps the result.
  std::shared_ptr<GatherAmount> of_vhost(const std::string& name) {
    const Lock lock(mutex_);
    std::erase_if(vhosts_, [](const auto& it) { return it.second.expired(); });
    std::shared_ptr<GatherAmount> amount = vhosts_[name].lock();
    if (!amount) vhosts_[name] = amount = std::make_shared<GatherAmount>();
    return amount;
  }

 private:
  Mutex mutex_;
  std::map<std::string, std::weak_ptr<GatherAmount>> vhosts_ LV_GUARDED_BY(mutex_);
};

// What one gather adds to a counter of the broker and to that of its vhost, until this object is
// destroyed. Both counters must outlive it.
class GatherCharge {
 public:
  GatherCharge(std::atomic<std::uint64_t>& total, std::atomic<std::uint64_t>& own)
      : total_(total), own_(own) {}
  GatherCharge(const GatherCharge&) = delete;
  GatherCharge& operator=(const GatherCharge&) = delete;
  ~GatherCharge() { set(0); }

  // Returns false if the amount grows by more than the limit allows. It is charged in any case.
  bool set(std::uint64_t amount, std::uint64_t limit = UINT64_MAX,
           const GatherLimits& limits = {}) {
    if (amount == amount_) return true;
    const bool shrinks = amount < amount_;
    const std::uint64_t change = amount - amount_;  // wraps around if it shrinks
    amount_ = amount;
    const std::uint64_t total = total_.fetch_add(change, std::memory_order_relaxed) + change;
    const std::uint64_t own = own_.fetch_add(change, std::memory_order_relaxed) + change;
    return shrinks || limits.allows(limit, total, own);
  }

 private:
  std::atomic<std::uint64_t>& total_;
  std::atomic<std::uint64_t>& own_;
  std::uint64_t amount_ = 0;
};

}  // namespace leveret::server
