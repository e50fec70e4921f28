#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/core/clients/publish/publish_transaction.h"
#include "server/frontends/amqp10/link.h"

namespace leveret::server::amqp10 {

// The local transactions of one connection. A transaction may span sessions. Its settlements wait
// in the ClientConsumers of those sessions, under its id.
//
// Lifetime: owned by its connection, and used on that loop.
class Transactions {
 public:
  // Counts from 1.
  using Id = std::uint64_t;
  static constexpr std::size_t kOpenMax = 65536;

  explicit Transactions(Amqp10Connection& connection) : connection_(connection) {}

  static std::string to_wire(Id id) { return std::to_string(id); }
  // Returns 0 unless that transaction is open.
  Id find(std::string_view txn_id) const;

  // For coordinator links.
  // Returns 0 if too many are open.
  Id declare(const Link& coordinator);
  // Call it before prepare(). See IncomingPublish::pauses_for_deletion().
  bool pauses_for_deletion(Id id, const std::function<void()>& retry);
  // Moves the transaction's work into *work, which the caller must commit at once. After an error,
  // the transaction is rolled back instead.
  MaybeError prepare(Id id, Commit* work);
  void roll_back(Id id);
  void roll_back_all_of(const Link& coordinator);

  // For publishers. Clients do not wait for the outcome of each message. So a transaction cannot be
  // committed while it lacks a message that was begun and not aborted.
  void count_begun(Id id, int change);
  // For a message that has passed IncomingPublish::check(). Returns false if it has no route, or
  // sets *error.
  bool add(Id id, Session& session, queue::MessageRef message, ErrorResult* error);

  // For consumers.
  // The disposition has a txn_id, and the caller defers the settlements of these deliveries.
  void add(Id id, Session& session, const wire::Disposition& disposition,
           const ClientConsumers::Entries& entries);
  // The client has settled these deliveries.
  void note_settled(Session& session, std::uint64_t first_tag, std::uint64_t last_tag);
  // Returns the deliveries that overdue.transaction has in this session, and dooms it.
  void time_out(Session& session, const OverdueDelivery& overdue);
  // The transaction can only be rolled back. `reason` must be a constant.
  void doom(Id id, std::string_view reason) { open_.at(id).doomed_because = reason; }

  // For sessions. forget() comes after the session's consumers are cancelled.
  void forget(Session& session);
  void report(Session& session, ChannelState* state) const;

 private:
  // The work in one session.
  struct Part {
    explicit Part(IncomingPublish& incoming) : publishes(incoming) {}

    PublishTransaction publishes;
    // The answers to dispositions that have left the settling to the broker.
    std::vector<wire::Disposition> answers;
  };
  struct Transaction {
    const Link* coordinator = nullptr;  // null: the commit has begun
    std::map<Session*, Part> parts = {};
    std::int64_t missing_messages = 0;
    std::string_view doomed_because = {};
  };
  struct SessionState {
    std::set<Id> transactions;  // with a part in the session
    // The tags of deliveries that a rollback leaves with the client, because it has not settled
    // them.
    std::map<std::uint64_t, Id> unsettled;
  };

  Part& part_of(Id id, Session& session);
  void return_deliveries(Id id, Session& session);
  void on_committed(Id id);
  void erase(Id id);

  Amqp10Connection& connection_;
  std::map<Id, Transaction> open_;
  std::map<Session*, SessionState> sessions_;
  Id last_id_ = 0;
};

}  // namespace leveret::server::amqp10
