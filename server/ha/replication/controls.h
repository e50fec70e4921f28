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
  std::string name;  // kHandover: may be empty
  std::string address = {};
  bool forced = false;
};

// What the broker and its API see of replication. The functions may block, and run on any thread.
struct Controls {
  std::function<Status()> status;
  // Begins to carry it out. Returns why it is refused, or nothing. Null: there is no cluster.
  std::function<std::string(const Command&)> command;
  // After this time another node may lead, unless a majority extends it. The broker holds its
  // deliveries meanwhile. Null: there is no cluster. The value outlives the broker.
  const std::atomic<MonotonicMs>* lease_until = nullptr;
  // The data files of this machine as they are now, for a backup. In a cluster they have the
  // entries that are applied.
  std::function<std::shared_ptr<backup::Snapshot>()> take_snapshot = nullptr;
};

}  // namespace leveret::replication
