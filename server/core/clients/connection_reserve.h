#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "protocol/base/ids.h"

namespace leveret::server {

class Connection;
class Loop;

// The connections of one loop that were admitted although their vhost is at its ceiling; see
// ClientObjects. A new one always gets in. If the reserve is full, the one that has been idle
// longest is closed. So a leak of connections stays bounded, and cannot keep a consumer out.
//
// Lifetime: a member of LoopConnections, and used on that loop.
class ConnectionReserve {
 public:
  explicit ConnectionReserve(Loop& loop) : loop_(loop) {}

  // No effect if the connection is a member already.
  void admit(const Connection& connection);

 private:
  struct Member {
    ConnectionId id;
    std::uint64_t messages = 0;  // published and delivered, at the last check
  };

  std::size_t capacity() const;
  void sort_by_activity();

  Loop& loop_;
  std::vector<Member> members_;  // the one that has been idle longest comes first
};

}  // namespace leveret::server
