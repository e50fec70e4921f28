#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <thread>

#include "protocol/base/mutex.h"
#include "server/tools/ctl/migrate/new_broker.h"

namespace leveret::ctl::migration {

// Keeps Leveret's queues with an expiry alive while their clients still use the old broker. It has
// a thread of its own, because a request to the old broker can take longer than an expiry.
class ExpiryKeeper {
 public:
  using Expiries = std::map<QueueName, std::chrono::milliseconds>;

  // `broker` must outlive this object.
  explicit ExpiryKeeper(const NewBroker& broker) : new_(broker) {}
  ExpiryKeeper(const ExpiryKeeper&) = delete;
  ExpiryKeeper& operator=(const ExpiryKeeper&) = delete;
  ~ExpiryKeeper();

  // Replaces the set of queues.
  void keep(Expiries queues);

 private:
  void run();
  Expiries queues() const;

  const NewBroker& new_;
  mutable Mutex mutex_;
  Expiries queues_ LV_GUARDED_BY(mutex_);
  std::atomic<bool> done_{false};
  std::thread thread_;  // starts with the first queue
};

}  // namespace leveret::ctl::migration
