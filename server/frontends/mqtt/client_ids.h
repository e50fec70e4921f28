#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "server/frontends/mqtt/will.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server::mqtt {

// The client ids whose home is one loop: the connection that has each, and the wills that wait for
// their delay. See home_of_client().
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

  void delay_will(Testator testator, Will will, std::uint32_t delay_s);
  // A waiting will is dropped if its session goes on, and published now if that has ended.
  void decide_will(const Key& key, bool session_resumed);

 private:
  struct DelayedWill {
    Testator testator;
    Will will;
    TimerId timer;
  };

  Loop& loop_;
  std::map<Key, ConnectionId> connections_;
  std::map<Key, DelayedWill> wills_;
};

}  // namespace leveret::server::mqtt
