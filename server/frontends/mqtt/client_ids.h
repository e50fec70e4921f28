#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "server/frontends/mqtt/will.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server::mqtt {

// The client ids whose home is one loop: the connection that has each, and the wills that
// wait. See home_of_client().
//
// Home loop: the one that has it as a part.
class ClientIds {
 public:
  using Key = std::pair<std::string, std::string>;  // vhost and client id

  explicit ClientIds(Loop& loop) : loop_(loop) {}

  // Returns the connection that had the id before, or 0. The caller closes it.
  ConnectionId claim(const Key& key, ConnectionId connection);
  // Does nothing if another connection has claimed the id since.
  void release(const Key& key, ConnectionId connection);

  void leave_will(WillOwner owner, Will will, std::uint32_t delay_s);
  // The client has connected again. A delayed will is dropped if its session goes on. Any other is
  // published now, so that it cannot follow the messages of the new connection.
  void decide_will(const Key& key, bool session_resumed);
  // The WillPublisher has ended.
  void forget_will(const Key& key) { due_wills_.erase(key); }

 private:
  struct DelayedWill {
    WillOwner owner;
    Will will;
    TimerId timer;
  };

  void end_delay(const Key& key, bool publishes);
  void publish_will(WillOwner owner, Will will);

  Loop& loop_;
  std::map<Key, ConnectionId> connections_;
  std::map<Key, DelayedWill> wills_;
  std::map<Key, WillPublisher*> due_wills_;  // owned by LoopConnections
};

}  // namespace leveret::server::mqtt
