#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <type_traits>

namespace leveret::server {

// The counts of a queue, channel, exchange or connection, or of the whole broker. A count that does
// not apply to an object stays 0.
enum class Count : std::uint8_t {
  kPublish,
  kRouted,  // copies given to queues
  kConfirm,
  kReturned,
  kDropped,  // unroutable, and not mandatory
  kDeliver,
  kDeliverNoAck,
  kGet,
  kGetNoAck,
  kGetEmpty,
  kRedeliver,
  kAck,
  kReceivedBytes,
  kSentBytes,
  // These two are gauges. All counts above only increase.
  kReady,
  kUnacked,
};

// The counts of the process.
enum class NodeCount : std::uint8_t {
  kConnectionCreated,
  kConnectionClosed,
  kChannelCreated,
  kChannelClosed,
  kQueueDeclared,
  kQueueCreated,
  kQueueDeleted,
  kWrites,
  kWrittenBytes,
  kSyncs,
  kSyncMicroseconds,
  // These three are gauges. All counts above only increase.
  kMemory,
  kDiskFree,
  kDescriptors,
};

// One number for each Count, or for each NodeCount.
struct Counts {
  std::array<std::uint64_t, 16> values{};

  std::uint64_t& operator[](auto which) { return values[static_cast<std::size_t>(which)]; }
  std::uint64_t operator[](auto which) const { return values[static_cast<std::size_t>(which)]; }
  Counts& operator+=(const Counts& other) {
    for (std::size_t i = 0; i < values.size(); ++i) values[i] += other.values[i];
    return *this;
  }
  bool operator==(const Counts&) const = default;

  void add_delivery(Count kind, bool redelivered) {
    ++(*this)[kind];
    if (redelivered) ++(*this)[Count::kRedeliver];
  }
};

// The bytes and the system calls of the sockets of AMQP clients.
struct SocketCounts {
  std::uint64_t received_bytes = 0;
  std::uint64_t reads = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t writes = 0;

  void operator+=(const SocketCounts& other) {
    received_bytes += other.received_bytes;
    reads += other.reads;
    sent_bytes += other.sent_bytes;
    writes += other.writes;
  }
};

// Selects one or more counts. of() returns their sum.
class CountSelector {
 public:
  template <typename... Which>
  requires(std::is_enum_v<Which>&&...) constexpr CountSelector(Which... which)
      : bits_((0U | ... | (1U << static_cast<unsigned>(which)))) {}

  std::int64_t of(const Counts& counts) const {
    std::uint64_t sum = 0;
    for (unsigned left = bits_; left != 0; left &= left - 1) sum += counts[std::countr_zero(left)];
    return static_cast<std::int64_t>(sum);
  }

 private:
  unsigned bits_;
};

inline constexpr CountSelector kAllDeliveries{Count::kDeliver, Count::kDeliverNoAck, Count::kGet,
                                              Count::kGetNoAck};
inline constexpr CountSelector kDepth{Count::kReady, Count::kUnacked};

}  // namespace leveret::server
