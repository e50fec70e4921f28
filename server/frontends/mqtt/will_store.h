#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "queue/message/message.h"
#include "server/frontends/mqtt/will.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server::mqtt {

struct StoredWill {
  WillOwner owner;
  Will will;
  std::int64_t due_at_ms = 0;  // since 1970; 0: the client was connected
};

// Keeps at most one will for each client id in the store of retained messages. README.md has the
// format. A change that the disk refuses is repeated until it succeeds or is superseded.
//
// Home loop: that of the client ids.
class WillStore {
 public:
  // Runs on this loop after the first attempt, whatever its result. It is dropped at shutdown.
  using Written = std::function<void()>;

  explicit WillStore(Loop& loop) : loop_(loop) {}

  void save(const StoredWill& stored, Written then = {});
  void erase(const std::string& vhost, const std::string& client_id, Written then = {});

 private:
  struct Change {
    std::uint64_t number = 0;
    queue::MessageRef record;  // without a body, it deletes
  };

  void write(const std::string& key, const queue::MessageRef& record, Written then);
  void retry_later();

  Loop& loop_;
  std::map<std::string, Change> unwritten_;  // the latest change of each key
  std::uint64_t last_change_ = 0;
  bool retries_ = false;
};

// Returns the wills of all client ids. It waits for the disk, so it is for the broker's start.
std::vector<StoredWill> read_stored_wills(const Loops& loops);

}  // namespace leveret::server::mqtt
