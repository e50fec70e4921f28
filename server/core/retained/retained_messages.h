#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "server/core/retained/retained_message.h"
#include "server/core/retained/writer_order.h"

namespace leveret::server {

class Loop;
class RetainedStore;

// An event loop's access to MQTT's retained messages. No function waits for the disk.
//
// Every callback runs on this loop, and never before the call has returned. It may run after the
// caller's connection has closed, so it must look the connection up again. The callbacks of put()
// run in the order of the calls. At shutdown, callbacks are dropped.
//
// A subscriber misses nothing if a publisher calls put() before it routes the message, and the
// subscriber calls last_change() after its binding is installed.
//
// Home loop: the one that has it as a part.
class RetainedMessages {
 public:
  using PutDone = std::function<void(RetainResult)>;
  using Found = std::function<void(std::vector<RetainedBatch>)>;

  // `store` must outlive the loop's last turn.
  RetainedMessages(Loop& loop, RetainedStore& store);

  // A publisher claims its topic here before put().
  retained::WriterOrder& order() { return order_; }

  // Replaces the retained message of `topic`, which is an MQTT topic name with slashes. A message
  // with an empty body deletes it. The message expires message->expiration_ms() after this call.
  // `done` runs when the change is on stable storage (in a cluster: committed), or is refused.
  // Leave `done` empty for QoS 0: such a change is stored within about 50 ms, and costs less.
  // `alias` is a topic under which another setting may have stored the previous value. Unless the
  // change is refused, it also deletes that value.
  void put(std::string_view vhost, std::string_view topic, queue::MessageRef message,
           std::uint8_t qos, PutDone done = {}, std::string_view alias = {});

  // True: find() would return nothing for any filter, so the caller can skip it.
  bool is_empty(std::string_view vhost) const;

  // The number of the last put() on any loop. Numbers grow while the broker runs, and are never 0.
  std::uint64_t last_change() const;
  // False: the number is from before a restart, so its order depends on the wall clock.
  bool is_since_start(std::uint64_t change) const;

  // Finds one batch each for the first few queries, at least for one. Only the last batch can have
  // a `next`. They reflect every put() up to the number `change`, and may reflect later ones. The
  // caller checks the topic permissions.
  void find(std::vector<RetainedQuery> queries, std::uint64_t change, Found found);

  // Backpressure. True: too many changes wait for the disk. put() still takes them, but the caller
  // should stop reading from the publisher, and call when_ready().
  bool is_congested() const;
  // Runs `ready` once the changes that wait now have been written.
  void when_ready(std::function<void()> ready);

 private:
  Loop& loop_;
  RetainedStore& store_;
  retained::WriterOrder order_;
};

// REQUIRES: the loop is one for connections, and the caller runs on it.
RetainedMessages& retained_of(Loop& loop);

}  // namespace leveret::server
