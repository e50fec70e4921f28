#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "server/core/clients/connection.h"
#include "server/core/queues/delivery/receiver.h"
#include "server/core/queues/queue_host.h"
#include "server/frontends/mqtt/sessions/definitions.h"
#include "server/frontends/mqtt/sessions/names.h"

// How a connection reaches its session's queues. Everything here is used on the connection's loop.
namespace leveret::server::mqtt {

// These two answer as the operations of ClientContext do. The caller checks the permissions.
void open_session(Connection& connection, const SessionTerms& terms, Callback<SessionQueues> then);
// Fills in the vhost, the client id and the connection.
void change_session(Connection& connection, SessionChange change, Callback<SessionQueues> then);
// With 0, the stored session is deleted.
void set_session_expiry(const Connection& connection, std::uint32_t expiry_s);
// Deletes the connection's exclusive queue, and frees its place in the connection limits.
void unregister_connection(const Connection& connection);
// Runs then() when all that this loop has changed so far is durable. It never runs if the store
// fails or the connection ends first.
void when_session_stored(const Connection& connection, std::function<void()> then);

// A view of a session's queue or ledger, which are on the loop of the session's connection. It must
// not be kept beyond the current call. All functions require that it converts to true.
class SessionQueue {
 public:
  SessionQueue() = default;
  SessionQueue(Loop& loop, const QueueId& id);
  // False: there is no such queue.
  explicit operator bool() const { return host_ != nullptr; }

  bool is_leaving() const { return host_->is_leaving(); }
  queue::QueueCounts counts() const { return host_->counts(); }
  const config::QueueSettings& settings() const { return host_->settings(); }
  MessageSeq last_seq() const { return MessageSeq(host_->core().last_seq()); }
  // Whether the message is ready, in memory or in a page.
  bool has_ready(MessageSeq seq) const;
  // The ready messages after this one, as far as they are in memory.
  std::vector<queue::Entry> ready_after(MessageSeq seq) const;

  // These two add a message that the broker has made. False: the queue has refused it.
  bool append(const queue::MessageRef& message) const;
  // The same journal record removes an unacked message from another queue. `store_key`: see
  // DeliverMail.
  bool move_in(const queue::MessageRef& copy, const QueueId& from, MessageSeq seq,
               std::uint64_t store_key) const;

  // For the ledger, whose consumer is hidden and has no limits. Its CancelMail has the key 0.
  ConsumerId consume(ConnectionId connection, Receiver* receiver) const;
  void cancel(ConsumerId consumer) const { host_->cancel(consumer); }
  void settle(SettleKind kind, std::span<const MessageSeq> seqs) const {
    host_->settle(kind, seqs);
  }

 private:
  Loop* loop_ = nullptr;
  QueueHost* host_ = nullptr;
};

}  // namespace leveret::server::mqtt
