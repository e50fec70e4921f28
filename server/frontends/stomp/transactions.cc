#include "server/frontends/stomp/transactions.h"

#include <utility>

#include "config/model/refusals.h"
#include "protocol/stomp/destination.h"
#include "server/core/clients/delivery_settlement.h"
#include "server/frontends/stomp/session.h"

namespace leveret::server::stomp {

Handled Transactions::on_begin(const wire::Frame& frame) {
  const auto name = frame.find("transaction");
  if (!name) return session_.refuse(wire::missing_header("Missing transaction", "transaction"));
  if (const auto error = wire::check_name("transaction", *name, wire::kIdBytesMax))
    return session_.refuse(*error);
  if (open_.size() == kOpenMax) {
    return session_.refuse(wire::Error{
        "Too many transactions",
        "A connection may have " + std::to_string(kOpenMax) + " open transactions at most."});
  }
  if (open_.try_emplace(std::string(*name), session_).second) return session_.complete();
  return session_.refuse(wire::Error{
      "Bad transaction", "The transaction " + wire::in_quotes(*name) + " is open already."});
}

wire::MaybeError Transactions::find(const wire::Frame& frame, Transaction** found) {
  const auto name = frame.find("transaction");
  if (!name) return std::nullopt;
  const auto at = open_.find(*name);
  if (at == open_.end()) {
    return wire::Error{"Bad transaction", "The transaction " + wire::in_quotes(*name) +
                                              " is not open. Start it with a BEGIN frame."};
  }
  *found = &at->second;
  return std::nullopt;
}

Transaction* Transactions::require(const wire::Frame& frame) {
  Transaction* found = nullptr;
  const auto error = find(frame, &found);
  if (found == nullptr)
    session_.refuse(error.value_or(wire::missing_header("Missing transaction", "transaction")));
  return found;
}

bool Transactions::charge(Transaction& transaction, std::uint64_t bytes, std::size_t queues) {
  const ErrorResult error = transaction.charge.add(bytes, queues);
  if (error) session_.refuse(*error);
  return !error;
}

Handled Transactions::add(Transaction& transaction, const Publication& publication) {
  const auto& [exchange, key, properties, body, needs_queue] = publication;
  if (!charge(transaction,
              2 * sizeof(Transaction::Message) + exchange.size() + key.size() + properties.size() +
                  body.size(),
              /*queues=*/1))
    return Handled::kDone;
  transaction.messages.push_back({std::string(exchange), std::string(key), std::string(properties),
                                  std::string(body), needs_queue});
  return session_.complete();
}

Handled Transactions::add(Transaction& transaction, const Settlement& settlement) {
  if (!charge(transaction, 2 * sizeof(Transaction::PendingSettlement))) return Handled::kDone;
  transaction.settlements.push_back({settlement});
  return session_.complete();
}

Handled Transactions::on_commit(const wire::Frame& frame) {
  Transaction* transaction = require(frame);
  if (transaction == nullptr || !prepare_commit(*transaction) || !publish_messages(*transaction))
    return Handled::kDone;
  if (!transaction->settlements.empty()) {
    // If a queue refuses one of the new messages, the received ones must not be acknowledged.
    if (session_.waits_for_receipts(0)) return Handled::kRepeat;
    apply_settlements(*transaction);
    erase(frame);
    return Handled::kDone;
  }
  erase(frame);
  return session_.complete();
}

// Makes every check before the first effect. Permissions may have changed since a SEND frame.
bool Transactions::prepare_commit(Transaction& transaction) {
  for (; transaction.checked < transaction.messages.size(); ++transaction.checked) {
    const Transaction::Message& message = transaction.messages[transaction.checked];
    const ClientContext& client = session_.client();
    // The queue may have expired or been deleted since the SEND frame.
    if (message.needs_queue && !client.vhost()->routes->find_queue(message.routing_key)) {
      session_.refuse(config::no_queue_error(message.routing_key, client.vhost_name()));
      return false;
    }
    if (!session_.sender().check(message.view())) return false;
    // STOMP routes at the commit, so the fan-out is not known earlier. SEND has charged one queue.
    const std::size_t queues = session_.sender().count_queues(message.body);
    if (queues > 1 && !charge(transaction, 0, queues - 1)) return false;
  }
  if (std::exchange(transaction.has_taken, true)) return true;
  for (Transaction::PendingSettlement& pending : transaction.settlements) {
    if (const auto error = session_.deliveries().take(pending.delivery, &pending.taken)) {
      session_.refuse(*error);
      return false;
    }
  }
  return true;
}

bool Transactions::publish_messages(Transaction& transaction) {
  if (transaction.published == transaction.messages.size()) return true;
  if (transaction.receipt == 0) {
    for (const Transaction::PendingSettlement& pending : transaction.settlements)
      release_deduplication_values(session_.loop(), pending.kind, pending.taken);
    transaction.receipt = session_.receipts().add(
        {.id = session_.wanted_receipt(),
         .silent = true,
         .messages = static_cast<std::uint32_t>(transaction.messages.size())});
  }
  Sender& sender = session_.sender();
  for (; transaction.published < transaction.messages.size(); ++transaction.published) {
    Transaction::Message& message = transaction.messages[transaction.published];
    if (!sender.check(message.view()) || !sender.publish(message.body, transaction.receipt))
      return false;
    // The queues have a copy now.
    std::string().swap(message.body);
  }
  session_.settle_receipt(transaction.receipt, true);
  return true;
}

void Transactions::apply_settlements(Transaction& transaction) {
  Connection::LoopSet loops;
  for (Transaction::PendingSettlement& pending : transaction.settlements) {
    loops.insert(pending.taken.front().queue.loop);
    session_.deliveries().settle(pending.kind, pending.taken);
  }
  const std::uint64_t receipt = session_.receipts().add(
      {.id = session_.wanted_receipt(), .outcomes = static_cast<std::uint32_t>(loops.size())});
  for (const std::uint16_t index : loops)
    confirm_settlements(session_.loop(), index, {session_.address(), receipt, true, 0});
}

Handled Transactions::on_abort(const wire::Frame& frame) {
  if (require(frame) == nullptr) return Handled::kDone;
  erase(frame);
  return session_.complete();
}

void Transactions::erase(const wire::Frame& frame) {
  open_.erase(open_.find(*frame.find("transaction")));
}

void Transactions::discard_all() {
  Deliveries::Entries taken;
  for (const auto& [name, transaction] : std::exchange(open_, {})) {
    for (const Transaction::PendingSettlement& pending : transaction.settlements)
      taken.insert(taken.end(), pending.taken.begin(), pending.taken.end());
  }
  if (!taken.empty()) session_.deliveries().put_back(std::move(taken));
}

void Transactions::report(ChannelState* state) const {
  state->transactional = !open_.empty();
  for (const auto& [name, transaction] : open_) {
    state->uncommitted += transaction.messages.size() - transaction.published;
    state->acks_uncommitted += transaction.settlements.size();
  }
}

}  // namespace leveret::server::stomp
