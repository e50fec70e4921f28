#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "protocol/base/ids.h"
#include "server/runtime/loop/deadline_timer.h"

namespace leveret::config {
struct Catalog;
}  // namespace leveret::config

namespace leveret::server {

class QueueHost;

// The message bytes of one vhost, to which every loop adds those of its queues. Any thread.
struct ByteAccount {
  std::atomic<std::int64_t> bytes = 0;
  std::atomic<std::uint16_t> loops = 0;  // that have added theirs
};

struct ByteLimit {
  std::int64_t max_bytes = 0;
  std::shared_ptr<ByteAccount> account;

  bool operator==(const ByteLimit&) const = default;
};

// By name, for the vhosts that have the limit max_bytes.
using ByteLimits = std::map<std::string, ByteLimit, std::less<>>;

// Returns `limits` with the changes between the two catalogs. A vhost keeps its account.
ByteLimits follow_byte_limits(ByteLimits limits, const config::Catalog& before,
                              const config::Catalog& after);

// What a queue adds to the size of its vhost. Kept discards and deduplication keys add nothing,
// because they have their own limits and no consumer takes them. On the queue's loop.
std::uint64_t message_bytes_of(const QueueHost& host);

// Keeps the ByteAccounts up to date with the queues of one loop. Only queues that have changed are
// counted again, and the queues of a vhost without a limit are never counted.
//
// Home loop: the one given.
class VhostBytes {
 public:
  // An account is at most this far behind the queues.
  static constexpr MonotonicMs kIntervalMs = 100;

  explicit VhostBytes(Loop& loop) : loop_(loop) {}

  void install(const ByteLimits& limits);
  const ByteLimits& limits() const { return limits_; }
  void add(QueueHost& host);
  void remove(const QueueId& queue);
  // See QueueHost::report_next_change(). It may be called in the middle of a queue's command.
  void note_changed(const QueueId& queue);
  // Brings this loop's part of the accounts up to date now.
  void recount();

 private:
  struct Share {
    std::shared_ptr<ByteAccount> account;
    std::int64_t bytes = 0;
  };

  void count(const QueueId& queue);
  void recount_streams();

  Loop& loop_;
  ByteLimits limits_;
  std::unordered_map<QueueId, Share> shares_;
  std::vector<QueueId> changed_;
  // Retention and compaction shrink a stream without a command of its core.
  std::set<QueueId> streams_;
  DeadlineTimer timer_{loop_, [this] { recount(); }};
  DeadlineTimer stream_timer_{loop_, [this] { recount_streams(); }};
};

}  // namespace leveret::server
