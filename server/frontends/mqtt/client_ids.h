#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/frontends/mqtt/will.h"
#include "server/frontends/mqtt/will_store.h"
#include "server/runtime/loop/loop.h"

namespace leveret::server::mqtt {

// The client ids whose home is one loop: the connection that has each, and its will. See
// loop_of_affinity(). A will is stored from CONNECT until it is dropped, or its message is durable.
//
// Home loop: the one that has it as a part.
class ClientIds {
 public:
  using Key = std::pair<std::string, std::string>;  // vhost and client id

  ClientIds(Loop& loop, bool is_clustered) : loop_(loop), is_clustered_(is_clustered) {}

  // Returns the connection that had the id before, or 0. The caller closes it.
  ConnectionId claim(const Key& key, ConnectionId connection);
  // The connection has ended. Another one that has claimed the id since then keeps it.
  void release(const Key& key, ConnectionId connection);
  // The connection has lost the id, and publishes its waiting messages until release().
  void add_draining(const Key& key, ConnectionId connection);
  // Whether an earlier connection with this id still has messages to publish.
  bool is_behind_draining(const Key& key, ConnectionId connection) const;

  // `user` has connected with this id. The earlier will is dropped if its own user returns within
  // mqtt.will_grace, or if it is delayed and the session goes on. Any other is published now, so
  // that it cannot follow the messages of the new connection. False: that takes a moment, and the
  // call must be repeated.
  bool decide_will(const Key& key, const std::string& user, bool session_resumed);
  // These two are for a connected client, after decide_will().
  void store_will(const StoredWill& stored, WillStore::Written then);
  void discard_will(const Key& key, WillStore::Written then);
  // The connection has ended. `is_interrupted`: see Connection.
  void leave_will(StoredWill stored, bool is_interrupted);
  // For a will that the previous broker has left.
  void restore_will(StoredWill stored);
  // Ends the will's delay if its session no longer exists. The grace time still applies.
  void review_delay(const Key& key);

  // These two are called by each WillPublisher, in this order.
  void note_publishing(const Key& key, ConnectionId publisher);
  void note_published(const Key& key, ConnectionId publisher);

 private:
  struct DelayedWill {
    StoredWill stored;
    std::weak_ptr<const VhostView> vhost;  // a new vhost of the same name does not get the will
    MonotonicMs grace_until = 0;
    TimerId timer;
  };

  MonotonicMs will_grace_ms() const;
  void begin_delay(StoredWill stored, MonotonicMs grace_ms);
  TimerId end_delay_at(const Key& key, MonotonicMs time);
  void end_delay(const Key& key, bool publishes);
  void publish_will(StoredWill stored);

  Loop& loop_;
  const bool is_clustered_;
  WillStore store_{loop_};
  std::map<Key, ConnectionId> connections_;
  std::map<Key, std::vector<ConnectionId>> draining_;  // oldest first, and never empty
  std::map<Key, DelayedWill> wills_;
  std::map<Key, WillPublisher*> due_wills_;  // owned by LoopConnections
  // The publishers whose message is not durable yet, and whose will is still the stored one.
  std::map<Key, ConnectionId> publishing_;
};

}  // namespace leveret::server::mqtt
