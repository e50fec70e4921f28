#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/publish/incoming_publish.h"

namespace leveret::server {

// The messages of one open transaction, in any protocol. OpenTransactions limits their memory.
//
// Used on the connection's loop. `incoming` must outlive it. After an error, the caller must
// discard the transaction.
class PublishTransaction {
 public:
  explicit PublishTransaction(IncomingPublish& incoming)
      : incoming_(incoming), connection_(incoming.connection()) {}
  PublishTransaction(const PublishTransaction&) = delete;
  PublishTransaction& operator=(const PublishTransaction&) = delete;
  ~PublishTransaction() { discard(); }

  // See TransactionEntry::roll_back.
  void on_roll_back(Callback<protocol::AmqpError> call) { memory_.roll_back = std::move(call); }

  // In place of IncomingPublish::submit(): charges and routes the message. As in RabbitMQ, a direct
  // reply is delivered now.
  void add(queue::MessageRef message, const Callback<ErrorResult>& then);
  // Charges `bytes`, and the entries that the commit will add to so many queues.
  ErrorResult charge(std::uint64_t bytes, std::size_t queues = 0);
  // As add(), for a protocol that routes at the commit. It has charged the message earlier, with
  // one queue. A direct reply waits for commit().
  ErrorResult add_charged(queue::MessageRef message);

  // Call it before commit(). See IncomingPublish::pauses_for_deletion().
  bool pauses_for_deletion(const std::function<void()>& retry);
  // Commits the messages and the channel's deferred settlements under the number `seq`.
  // on_returned() gets the mandatory messages that have no route.
  Published commit(std::uint64_t seq, ClientConsumers& settlements,
                   const Callback<queue::MessageRef>& on_returned = {});
  // Whether commit() was refused for lack of disk space.
  bool lacks_disk() const { return lacks_disk_ && *lacks_disk_; }
  // The first half of commit(), for a transaction that spans channels. Returns false if the commit
  // must be refused.
  bool move_to(Commit* work, const Callback<queue::MessageRef>& on_returned = {});
  // Whether the message that was added last is mandatory and has no route.
  bool is_last_unroutable() const;
  void discard();
  std::size_t size() const { return pending_.size(); }

 private:
  struct Pending {
    RoutedPublish publish;
    std::vector<QueueId> queues;
    Routed routed;
    exchange::RouteSnapshotRef routes;
    bool replies_at_commit = false;
    // Names that the default exchange was given and that no queue had.
    std::vector<std::string> missing = {};
    // Set if a deduplicating exchange is on its route. That exchange decides at the commit.
    IncomingPublish::RouteAgain route_again = {};
    bool requires_all = false;  // of several keys
    bool has_lost_queue = false;
  };

  ErrorResult route(RoutedPublish publish, bool replies_at_commit);
  void note_missing(std::vector<std::string>* names) const;
  void find_queues_again(std::vector<Pending>* publishes) const;

  IncomingPublish& incoming_;
  Connection& connection_;
  std::vector<Pending> pending_;
  std::size_t last_size_ = 0;  // Most clients commit the same number of messages each time.
  TransactionEntry memory_;
  std::shared_ptr<bool> lacks_disk_;  // A commit may outlive this object.
};

}  // namespace leveret::server
