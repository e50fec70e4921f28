#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "server/core/clients/publish/publish_transaction.h"
#include "server/frontends/stomp/common.h"
#include "server/frontends/stomp/deliveries.h"
#include "server/frontends/stomp/sender.h"

namespace leveret::server::stomp {

// What a client has sent between BEGIN and COMMIT. None of it has had an effect yet.
struct Transaction {
  explicit Transaction(IncomingPublish& incoming) : routed(incoming) {}

  struct Message {
    std::string exchange, routing_key, properties, body;

    bool needs_queue = false;
    Publication view() const { return {exchange, routing_key, properties, body, needs_queue}; }
  };

  // The commit empties these two. Its frame is handled again after each wait.
  std::deque<Message> messages;
  std::vector<Settlement> settlements;
  PublishTransaction routed;
  // Its settlements of subscriptions that have ended, one for each delivery. Those deliveries stay
  // unacknowledged until the transaction ends.
  std::vector<Settlement> detached;
};

// BEGIN, COMMIT and ABORT frames. It is a member of its session, and used on that loop.
class Transactions {
 public:
  static constexpr std::size_t kOpenMax = 64;

  explicit Transactions(StompSession& session) : session_(session) {}

  Handled on_begin(const wire::Frame& frame);
  Handled on_commit(const wire::Frame& frame);
  Handled on_abort(const wire::Frame& frame);

  // Finds the transaction that the frame names. *found stays as it is if the frame names none.
  wire::MaybeError find(const wire::Frame& frame, Transaction** found);
  // These two complete the frame, or refuse it because the transactions take too much memory.
  Handled add(Transaction& transaction, const Publication& publication);
  Handled add(Transaction& transaction, const Settlement& settlement);

  // UNSUBSCRIBE calls these two, before and after it cancels the consumer. The second requeues the
  // subscription's deliveries, except those that an open transaction has settled.
  void detach_settlements(ConsumerKey subscription);
  void requeue_unsettled(ConsumerKey subscription);

  void discard_all() { open_.clear(); }
  void report(ChannelState* state) const;

 private:
  // As find(), but the frame must name a transaction.
  wire::MaybeError require(const wire::Frame& frame, Transaction** found);
  void take_detached(const Transaction& transaction, ClientConsumers::Entries* entries);
  // These return false if ERROR was sent. The transaction no longer exists then.
  bool charge(Transaction& transaction, std::uint64_t bytes, std::size_t queues = 0);
  bool route_next(Transaction& transaction);

  void erase(const wire::Frame& frame);

  StompSession& session_;
  std::map<std::string, Transaction, std::less<>> open_;
};

}  // namespace leveret::server::stomp
