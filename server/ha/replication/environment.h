#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/base/clock.h"
#include "queue/store/disk/worker.h"
#include "server/ha/replication/files.h"

namespace leveret::replication {

// Limits in bytes. Simulations make them small.
struct Sizes {
  // Returns the limits for a file system of that size.
  static Sizes fitting(std::uint64_t disk_bytes) {
    Sizes sizes;
    sizes.checkpoint = std::clamp<std::uint64_t>(disk_bytes / 64, 1U << 20, sizes.checkpoint);
    sizes.log_file = sizes.checkpoint / 4;
    sizes.kept = 8 * sizes.checkpoint;
    return sizes;
  }

  // Three levels of free disk space, from the highest to the lowest. The broker does not use the
  // first, a snapshot fetch does not use the second, and a follower pauses at the third.
  std::uint64_t broker_reserve() const { return 4 * checkpoint; }
  std::uint64_t fetch_reserve() const { return 4 * log_file; }
  std::uint64_t follower_reserve() const { return 2 * log_file; }
  // The space that a node holds for a disk that another program fills; see ReservedDisk.
  std::uint64_t reserve_file() const { return std::min<std::uint64_t>(checkpoint, 32U << 20); }

  // The largest entry, and the limit for all entries in one Raft message.
  std::uint64_t entry = 1U << 20;
  // The part of a file that is compared or fetched at a time.
  std::uint64_t block = 1U << 20;
  std::uint64_t log_file = 32U << 20;
  // How much is applied between two checkpoints.
  std::uint64_t checkpoint = 128U << 20;
  // How much log is kept before the checkpoint for nodes that lag.
  std::uint64_t kept = 1U << 30;
  // How much of the newest entries stays in memory.
  std::uint64_t cache = 8U << 20;
  // How much may be pending at one stage before the previous stage has to wait.
  std::uint64_t window = 32U << 20;
};

// Everything that a replica needs from its process. The replica and the classes around it run on
// one thread, the replica's thread, and leave all blocking work to the workers.
struct Environment {
  // Runs job() on the worker, and then done() on the replica's thread. If job() throws
  // ReplicaError, fail() runs instead of done().
  void run(queue::store::Worker& worker, std::function<void()> job,
           std::function<void()> done) const {
    worker.post([this, job = std::move(job), done = std::move(done)] {
      try {
        job();
      } catch (const ReplicaError& error) {
        return post([this, what = std::string(error.what())] { fail(what); });
      }
      post(done);
    });
  }

  Disk& disk;
  const Clock& clock;
  queue::store::Worker& log_worker;    // writes and syncs the log
  queue::store::Worker& apply_worker;  // changes, reads and fetches the data files
  queue::store::Worker& sync_worker;   // syncs them for a checkpoint
  queue::store::Worker& read_worker;   // reads the log for other nodes, and measures free space
  Sizes sizes;
  // Runs a task on the replica's thread. Any thread may call it.
  std::function<void(std::function<void()>)> post;
  std::function<std::uint64_t()> random;
  // Sends a message to a Target, or back along the route of a received one. It may be lost.
  std::function<void(const std::string& to, const std::string& message)> send;
  // Reports a failure after which the replica cannot be used until the next start.
  std::function<void(const std::string& what)> fail;
  // Like send, for a small message that must not wait behind log entries or file blocks. It may
  // overtake them.
  std::function<void(const std::string& to, const std::string& message)> send_urgent = send;
  // Tells the network that the member that is this Target has just sent a message on this route.
  std::function<void(const std::string& target, const std::string& route)> heard =
      [](const std::string&, const std::string&) {};
  // Like send, for a message in two parts, which saves a copy. This function is optional.
  std::function<void(const std::string& to, std::string_view head, std::string_view tail)>
      send_joined = nullptr;
};

}  // namespace leveret::replication
