#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "exchange/binding.h"
#include "exchange/types/history.h"
#include "protocol/base/mutex.h"
#include "queue/message/message.h"

namespace leveret::server {

class Loop;

// The last messages of an x-recent-history exchange, in memory alone: a restart forgets them, as in
// RabbitMQ. Used by all loops, under a lock that publishers to other exchanges never see.
class MessageHistory final : public exchange::History {
 public:
  explicit MessageHistory(std::size_t length) : length_(length) {}
  ~MessageHistory() override;

  // For all histories of the process, in bytes. Beyond it, the one that grows forgets its oldest
  // messages early.
  static void set_memory_limit(std::uint64_t bytes) { limit_ = bytes; }

  // `routes`: the version of the routes that the message was routed by.
  void add(const queue::MessageRef& message, std::uint64_t routes);
  // The messages that were routed before that version, oldest first.
  std::vector<queue::MessageRef> before(std::uint64_t routes) const;

 private:
  void forget_oldest() LV_REQUIRES(mutex_);

  static inline std::atomic<std::uint64_t> limit_{UINT64_MAX};
  static inline std::atomic<std::uint64_t> total_{0};
  mutable Mutex mutex_;
  std::uint64_t bytes_ LV_GUARDED_BY(mutex_) = 0;
  const std::size_t length_;
  std::deque<std::pair<queue::MessageRef, std::uint64_t>> messages_ LV_GUARDED_BY(mutex_);
};

// A publisher may keep these for long, and the memory of a deleted exchange must come back.
using Histories = std::vector<std::weak_ptr<exchange::History>>;

// Has them remember the message.
void remember(const Histories& histories, const queue::MessageRef& message, std::uint64_t routes);

// Gives the destination of a new binding what the exchange remembers. `routes`: the first version
// with that binding, which is installed here.
void replay(Loop& loop, const std::string& vhost, const exchange::Binding& binding,
            const exchange::History& history, std::uint64_t routes);

}  // namespace leveret::server
