#include "server/frontends/amqp10/transactions.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "server/frontends/amqp10/connection.h"
#include "server/frontends/amqp10/session.h"
#include "server/frontends/amqp10/session_publisher.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::amqp10 {

Transactions::Id Transactions::find(std::string_view txn_id) const {
  Id id = 0;
  std::from_chars(txn_id.data(), txn_id.data() + txn_id.size(), id);
  const auto at = open_.find(id);
  return at != open_.end() && at->second.coordinator != nullptr && to_wire(id) == txn_id ? id : 0;
}

Transactions::Id Transactions::declare(const Link& coordinator) {
  if (open_.size() == kOpenMax) return 0;
  open_[++last_id_].coordinator = &coordinator;
  part_of(last_id_, coordinator.session());
  return last_id_;
}

Transactions::Part& Transactions::part_of(Id id, Session& session) {
  const auto [at, is_new] =
      open_.at(id).parts.try_emplace(&session, session.publisher().incoming());
  if (!is_new) return at->second;
  sessions_[&session].transactions.insert(id);
  at->second.publishes.on_roll_back([this, id](const protocol::AmqpError& error) {
    log_of(LogArea::kConnection)
        .warn("connection {} ({}): {}", connection_.name(), connection_.client().user(),
              error.text);
    doom(id, "memory was short and it was the largest holder; commit more often");
    for (auto& [other, part] : open_.at(id).parts) part.publishes.discard();
  });
  return at->second;
}

// Work.

void Transactions::count_begun(Id id, int change) {
  if (const auto at = open_.find(id); at != open_.end()) at->second.missing_messages += change;
}

bool Transactions::add(Id id, Session& session, queue::MessageRef message, ErrorResult* error) {
  constexpr std::uint64_t kBytesPerMessage = 256;
  if (!open_.contains(id)) {
    *error =
        config::precondition_error("the transaction has ended before the message was complete");
    return false;
  }
  PublishTransaction& publishes = part_of(id, session).publishes;
  session.publisher().incoming().charge(message->charged_bytes());
  *error = publishes.charge(queue::memory_of(*message) + kBytesPerMessage, /*queues=*/1);
  if (!*error) *error = publishes.add_charged(std::move(message));
  if (*error || publishes.is_last_unroutable()) {
    publishes.discard();
    return false;
  }
  count_begun(id, -1);
  return true;
}

void Transactions::add(Id id, Session& session, const wire::Disposition& disposition,
                       const ClientConsumers::Entries& entries) {
  Part& part = part_of(id, session);
  if (disposition.settled) return;
  for (const ClientConsumers::Entry& entry : entries) sessions_[&session].unsettled[entry.tag] = id;
  part.answers.push_back({wire::Role::kSender,
                          disposition.first,
                          disposition.last,
                          /*settled=*/true,
                          {disposition.state.kind}});
}

void Transactions::note_settled(Session& session, std::uint64_t first_tag, std::uint64_t last_tag) {
  const auto at = sessions_.find(&session);
  if (at == sessions_.end()) return;
  auto& unsettled = at->second.unsettled;
  unsettled.erase(unsettled.lower_bound(first_tag), unsettled.upper_bound(last_tag));
}

// Committing.

bool Transactions::pauses_for_deletion(Id id, const std::function<void()>& retry) {
  return std::ranges::any_of(open_.at(id).parts, [&](auto& entry) {
    return entry.second.publishes.pauses_for_deletion(retry);
  });
}

MaybeError Transactions::prepare(Id id, Commit* work) {
  Transaction& transaction = open_.at(id);
  std::string_view problem = transaction.doomed_because;
  if (transaction.missing_messages > 0)
    problem = "one of its messages was refused, had no route, or is incomplete";
  const auto on_returned = [&problem](const queue::MessageRef& message) {
    // No retry would bring back a requester that has left.
    if (!message->routing_key().starts_with(kReplyTo))
      problem = "the queue of one of its messages was deleted";
  };
  for (auto& [session, part] : transaction.parts) {
    if (problem.empty() && !part.publishes.move_to(work, on_returned))
      problem =
          "one of its messages has lost a required recipient, or its content rules exceed the work "
          "limit";
  }
  if (!problem.empty()) {
    roll_back(id);
    return rollback_error(problem);
  }
  transaction.coordinator = nullptr;
  for (const auto& [session, part] : transaction.parts)
    session->consumers().move_deferred_to(work, id);
  work->on_decided.emplace_back([this, id, own = connection_.id()](Loop& loop, bool accepted) {
    if (connections_of(loop).find(own) != nullptr) accepted ? on_committed(id) : roll_back(id);
  });
  return std::nullopt;
}

void Transactions::on_committed(Id id) {
  for (const auto& [session, part] : open_.at(id).parts) {
    for (const wire::Disposition& answer : part.answers) session->write(answer);
  }
  erase(id);
}

void Transactions::erase(Id id) {
  for (const auto& [session, part] : open_.at(id).parts) {
    SessionState& state = sessions_.at(session);
    state.transactions.erase(id);
    session->overdue().on_transaction_ended(id);
    if (!part.answers.empty())
      std::erase_if(state.unsettled, [id](const auto& entry) { return entry.second == id; });
  }
  open_.erase(id);
}

// Rolling back.

void Transactions::roll_back(Id id) {
  for (const auto& [session, part] : open_.at(id).parts) return_deliveries(id, *session);
  erase(id);
}

void Transactions::time_out(Session& session, const OverdueDelivery& overdue) {
  doom(overdue.transaction, "one of its deliveries was requeued after the consumer timeout");
  // An unsettled delivery only leaves the transaction here, and is requeued at the next check.
  if (!sessions_.at(&session).unsettled.contains(overdue.delivery_tag))
    session.overdue().pause(overdue, overdue.delivery_tag);
  return_deliveries(overdue.transaction, session);
}

void Transactions::return_deliveries(Id id, Session& session) {
  ClientConsumers& consumers = session.consumers();
  const auto& unsettled = sessions_.at(&session).unsettled;
  ClientConsumers::Entries kept;
  ClientConsumers::Entries returned;
  bool is_blameless = connection_.is_interrupted();
  for (const ClientConsumers::Deferred& pending : consumers.take_deferred(id)) {
    is_blameless |= pending.was_refused;
    for (const ClientConsumers::Entry& entry : pending.entries) {
      const bool stays = unsettled.contains(entry.tag) && consumers.find(entry.consumer) != nullptr;
      (stays ? kept : returned).push_back(entry);
    }
  }
  if (!kept.empty()) consumers.unacked().put_back(std::move(kept));
  for (const ClientConsumers::Entry& entry : returned) {
    if (entry.queue.loop != connection_.loop().index()) connection_.note_returned(entry.queue.loop);
  }
  consumers.settle(is_blameless ? SettleKind::kInterrupted : SettleKind::kRequeueFailed, returned);
}

void Transactions::roll_back_all_of(const Link& coordinator) {
  const auto at = sessions_.find(&coordinator.session());
  if (at == sessions_.end()) return;
  for (const Id id : std::set(at->second.transactions)) {
    if (open_.at(id).coordinator == &coordinator) roll_back(id);
  }
}

void Transactions::forget(Session& session) {
  const auto at = sessions_.find(&session);
  if (at == sessions_.end()) return;
  for (const Id id : std::set(at->second.transactions)) {
    Transaction& transaction = open_.at(id);
    if (transaction.coordinator != nullptr && &transaction.coordinator->session() == &session) {
      roll_back(id);
      continue;
    }
    return_deliveries(id, session);
    transaction.parts.erase(&session);
    transaction.doomed_because = "one of its sessions has ended";
  }
  sessions_.erase(at);
}

void Transactions::report(Session& session, ChannelState* state) const {
  const auto at = sessions_.find(&session);
  if (at == sessions_.end()) return;
  state->transactional = true;
  for (const Id id : at->second.transactions)
    state->uncommitted += open_.at(id).parts.at(&session).publishes.size();
}

}  // namespace leveret::server::amqp10
