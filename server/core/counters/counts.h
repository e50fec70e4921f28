#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <type_traits>

namespace leveret::server {

// What is counted of a queue, a channel, an exchange, a connection, or of all together. Each has
// those that make sense for it, and 0 for the rest.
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
  // These two go up and down.
  kReady,
  kUnacked,
};

// The same of the process.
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
  // These go up and down.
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

// The sum of some counts.
class Figure {
 public:
  template <typename... Which>
  requires(std::is_enum_v<Which>&&...) constexpr Figure(Which... which)
      : bits_((0U | ... | (1U << static_cast<unsigned>(which)))) {}

  std::int64_t of(const Counts& counts) const {
    std::uint64_t sum = 0;
    for (unsigned left = bits_; left != 0; left &= left - 1) sum += counts[std::countr_zero(left)];
    return static_cast<std::int64_t>(sum);
  }

 private:
  unsigned bits_;
};

inline constexpr Figure kDeliveredAnyhow{Count::kDeliver, Count::kDeliverNoAck, Count::kGet,
                                         Count::kGetNoAck};
inline constexpr Figure kDepth{Count::kReady, Count::kUnacked};

}  // namespace leveret::server
