#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "protocol/base/ids.h"
#include "server/core/queues/vhost_bytes.h"

namespace leveret::server {

// The limit max_bytes of one vhost, as the connections of one loop share it.
//
// The vhost's account lags behind the publishers. So a loop admits only its share of the room that
// is left, and then asks all loops to count. That request follows the messages that it has sent to
// them, so the answer includes these.
//
// Home loop: the one given. Lifetime: owned by its LoopConnections and the VhostGates.
class VhostQuota : public std::enable_shared_from_this<VhostQuota> {
 public:
  VhostQuota(Loop& loop, std::string vhost, ByteLimit limit);

  const ByteLimit& limit() const { return limit_; }
  // False for a moment after a start or a change of the limit, while is_full() is not known.
  bool is_counted() const { return is_counted_; }
  bool is_full() const { return is_full_; }
  std::int64_t bytes() const { return limit_.account->bytes.load(std::memory_order_relaxed); }
  // REQUIRES: is_full().
  std::int64_t bytes_when_full() const { return bytes_when_full_; }
  // For connection.blocked.
  std::string reason() const;

  // The connection gets on_alarm_changed() when is_full() changes, for as long as it is here.
  void add(ConnectionId connection);
  // Follows the account. Due every VhostBytes::kIntervalMs.
  void review();

  // Whether this loop may admit a message without risking that the vhost exceeds `bound`.
  bool has_room_below(std::int64_t bound);
  void charge(std::uint64_t bytes) { uncounted_ += static_cast<std::int64_t>(bytes); }
  // The connection goes on after the next count.
  void await_count(ConnectionId connection);
  // Increases with each count, and when the vhost ceases to be full.
  std::uint64_t round() const { return round_; }

 private:
  void begin_count();
  void end_count(std::int64_t counted);
  void forget_closed();
  void notify_connections();

  Loop& loop_;
  const std::string vhost_;
  const ByteLimit limit_;
  std::set<ConnectionId> connections_;  // some may have left this loop
  std::size_t connections_max_ = 0;     // with more, those are removed
  std::vector<ConnectionId> waiting_;
  std::int64_t uncounted_ = 0;  // bytes that were admitted, and may be missing from the account
  std::int64_t bytes_when_full_ = 0;
  std::uint64_t round_ = 0;
  MonotonicMs next_warning_at_ = 0;
  std::uint16_t answers_left_ = 0;  // of the count that is under way
  bool is_counted_ = false;
  bool is_full_ = false;
};

}  // namespace leveret::server
