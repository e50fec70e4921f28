#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <tuple>

#include "protocol/base/mutex.h"
#include "server/core/clients/blocking_client.h"

namespace leveret::server {

// Keeps messages unacked between two HTTP requests, by keeping the clients that have got them.
// A client that is not renewed in time is destroyed, which requeues its message. Any thread. It
// must be destroyed before the loops.
class HeldDeliveries : public std::enable_shared_from_this<HeldDeliveries> {
 public:
  // User, vhost, queue and id.
  using Key = std::tuple<std::string, std::string, std::string, std::string>;

  static constexpr MonotonicMs kHoldMs = 30'000;
  // Requests that run at the same time can exceed this by the number of their threads.
  static constexpr std::size_t kPerUserMax = 64;

  // `loop` runs the timer.
  explicit HeldDeliveries(Loop& loop) : loop_(loop) {}

  bool has_room_for(const std::string& user);
  void hold(const Key& key, std::unique_ptr<BlockingClient> client);
  // Returns null if the delivery has ended.
  std::unique_ptr<BlockingClient> take(const Key& key);

 private:
  struct Held {
    std::unique_ptr<BlockingClient> client;
    MonotonicMs until = 0;
  };

  void schedule_expiry();
  void expire();

  Loop& loop_;
  Mutex mutex_;
  std::map<Key, Held> held_ LV_GUARDED_BY(mutex_);
  bool has_timer_ LV_GUARDED_BY(mutex_) = false;
};

}  // namespace leveret::server
