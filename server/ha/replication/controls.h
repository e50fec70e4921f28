#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "protocol/base/clock.h"
#include "server/ha/replication/status.h"

namespace leveret::backup {
class Snapshot;
}

namespace leveret::replication {

struct Command {
  enum class Type : std::uint8_t { kAdd, kRemove, kHandover };

  Type type = Type::kAdd;
  std::string name;  // the node; for kHandover it may be empty
  std::string address = {};
  bool forced = false;
};

// What the broker and its API see of replication. The functions may block, and run on any thread.
struct Controls {
  std::function<Status()> status;
  // Starts the command. Returns the reason for refusing it, or an empty string. The function is
  // null if there is no cluster.
  std::function<std::string(const Command&)> command;
  // After this time another node may be the leader, so the broker delivers nothing until a majority
  // extends the lease. Null if there is no cluster. The value outlives the broker.
  const std::atomic<MonotonicMs>* lease_until = nullptr;
  // Takes a snapshot of this machine's data files, for a backup. In a cluster it contains the
  // entries that have been applied.
  std::function<std::shared_ptr<backup::Snapshot>()> take_snapshot = nullptr;
  // For a file with a lasting read error: this node hands over and fetches it again, if another one
  // can lead. Does not block. Null if there is no cluster.
  std::function<void(const std::string&)> fetch_again = nullptr;
};

}  // namespace leveret::replication
