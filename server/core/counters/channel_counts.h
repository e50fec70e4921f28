#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "protocol/base/ids.h"
#include "server/core/counters/counts.h"

// The counts of one channel by exchange and by queue, for the labels of RabbitMQ's metrics. They
// are used on the channel's loop only. To bound the memory, a channel names only its first 64
// exchanges and queues, and the queues of its consumers. The rest share the name "(other)".

namespace leveret::server {

struct NamedCounts {
  std::string name;
  Counts counts;
};

class CountsByExchange {
 public:
  // Takes the counts from kPublish to kDropped.
  void add(const std::string& exchange, const Counts& counts);
  std::vector<NamedCounts> report() const;

 private:
  using Row = std::array<std::uint64_t, static_cast<std::size_t>(Count::kDropped) + 1>;

  std::map<std::string, Row> rows_;
};

class CountsByQueue {
 public:
  CountsByQueue() = default;
  CountsByQueue(const CountsByQueue&) = delete;
  CountsByQueue& operator=(const CountsByQueue&) = delete;

  void add_consumer(const QueueId& queue, const std::string& name);
  void remove_consumer(const QueueId& queue);
  // For basic.get: names the queue, if there is room.
  void introduce(const QueueId& queue, const std::string& name);

  // `which` is one of kDeliver to kAck. Only a change of the queue costs a look-up.
  void count(const QueueId& queue, Count which, bool redelivered = false) {
    if (queue != current_queue_) [[unlikely]]
      select(queue);
    ++current_->counts[static_cast<std::size_t>(which) - kFirst];
    if (redelivered) ++current_->counts[static_cast<std::size_t>(Count::kRedeliver) - kFirst];
  }
  // Lists each name once, even if its queue was deleted and declared again.
  std::vector<NamedCounts> report() const;

 private:
  static constexpr auto kFirst = static_cast<std::size_t>(Count::kDeliver);
  static constexpr QueueId kNoQueue{0, 0, UINT16_MAX};
  struct Row {
    std::string name;
    std::uint32_t consumers = 0;
    std::array<std::uint64_t, static_cast<std::size_t>(Count::kAck) + 1 - kFirst> counts{};
  };

  Row& find_or_add(const QueueId& queue, const std::string& name);
  [[gnu::cold]] void select(const QueueId& queue);

  std::map<QueueId, Row> rows_;  // kNoQueue stands for the queues without a name
  QueueId current_queue_ = kNoQueue;
  Row* current_ = nullptr;  // valid unless `current_queue_` is kNoQueue
};

}  // namespace leveret::server
