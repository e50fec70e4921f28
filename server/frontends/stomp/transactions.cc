#include "server/frontends/stomp/transactions.h"

#include <utility>

#include "config/model/refusals.h"
#include "protocol/stomp/destination.h"
#include "server/frontends/stomp/session.h"

namespace leveret::server::stomp {

Handled Transactions::on_begin(const wire::Frame& frame) {
  const auto name = frame.find("transaction");
  if (!name) return session_.skip(wire::missing_header("Missing transaction", "transaction"));
  if (const auto error = wire::check_name("transaction", *name, wire::kIdBytesMax))
    return session_.refuse(*error);
  if (open_.size() == kOpenMax) {
    return session_.refuse(wire::Error{
        "Too many transactions",
        "A connection may have " + std::to_string(kOpenMax) + " open transactions at most."});
  }
  // A repeated BEGIN changes nothing.
  open_.try_emplace(std::string(*name), session_.sender().incoming());
  return session_.complete();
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

wire::MaybeError Transactions::require(const wire::Frame& frame, Transaction** found) {
  if (auto error = find(frame, found)) return error;
  if (*found == nullptr) return wire::missing_header("Missing transaction", "transaction");
  return std::nullopt;
}

void Transactions::detach_settlements(ConsumerKey subscription) {
  ClientConsumers::Entries taken;
  for (auto& [name, transaction] : open_) {
    for (const Settlement& settlement : std::exchange(transaction.settlements, {})) {
      const std::size_t first = taken.size();
      // An invalid settlement stays, so that the commit fails.
      if (settlement.delivery.subscription != subscription ||
          session_.deliveries().take(settlement.delivery, &taken).has_value())
        transaction.settlements.push_back(settlement);
      for (std::size_t i = first; i < taken.size(); ++i)
        transaction.detached.push_back({settlement.kind, {subscription, taken[i].tag}});
    }
  }
  session_.channel().unacked().put_back(std::move(taken));
}

void Transactions::requeue_unsettled(ConsumerKey subscription) {
  ClientConsumers::Entries settled;
  for (const auto& [name, transaction] : open_) take_detached(transaction, &settled);
  session_.channel().requeue(subscription);
  session_.channel().unacked().put_back(std::move(settled));
}

void Transactions::take_detached(const Transaction& transaction,
                                 ClientConsumers::Entries* entries) {
  for (const Settlement& settlement : transaction.detached)
    session_.channel().unacked().take(settlement.delivery.tag, entries);
}

bool Transactions::charge(Transaction& transaction, std::uint64_t bytes, std::size_t queues) {
  const ErrorResult error = transaction.routed.charge(bytes, queues);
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
  if (!charge(transaction, 2 * sizeof(Settlement))) return Handled::kDone;
  transaction.settlements.push_back(settlement);
  return session_.complete();
}

// Every check comes before the first effect. Routing may pause, but all messages are then enqueued
// at once, so a lost connection leaves all of them or none.
Handled Transactions::on_commit(const wire::Frame& frame) {
  Transaction* transaction = nullptr;
  if (const auto error = require(frame, &transaction)) return session_.skip(*error);
  while (!transaction->messages.empty()) {
    if (session_.is_paused()) return Handled::kRepeat;
    if (!route_next(*transaction)) return Handled::kDone;
  }
  // If a queue refuses an earlier message, the received ones must not be acknowledged.
  const bool settles = !transaction->settlements.empty() || !transaction->detached.empty();
  if (settles && session_.waits_for_receipts(0)) return Handled::kRepeat;
  if (transaction->routed.pauses_for_deletion([] {})) return Handled::kRepeat;
  ClientConsumers& channel = session_.channel();
  for (const Settlement& settlement : std::exchange(transaction->settlements, {})) {
    ClientConsumers::Entries taken;
    if (const auto error = session_.deliveries().take(settlement.delivery, &taken))
      return session_.refuse(*error);
    channel.defer(settlement.kind, taken);
  }
  for (const Settlement& settlement : std::exchange(transaction->detached, {})) {
    ClientConsumers::Entries taken;
    if (channel.unacked().take(settlement.delivery.tag, &taken))
      channel.defer(settlement.kind, taken);
  }
  const std::uint64_t number =
      session_.receipts().add({.id = session_.wanted_receipt(),
                               .messages = static_cast<std::uint32_t>(transaction->routed.size())});
  const Published published = transaction->routed.commit(number, channel);
  session_.settle_receipt(number, !published.refused, published.outcomes);
  erase(frame);
  // A refusal defers the settlements again, and the next commit must not take them.
  if (settles) session_.waits_for_receipts(0);
  return Handled::kDone;
}

// Since the SEND frame, the permissions may have changed, and the queue may have been deleted.
bool Transactions::route_next(Transaction& transaction) {
  const Transaction::Message& message = transaction.messages.front();
  const ClientContext& client = session_.client();
  if (message.needs_queue && !client.vhost()->routes->find_queue(message.routing_key)) {
    session_.refuse(config::no_queue_error(message.routing_key, client.vhost_name()));
    return false;
  }
  Sender& sender = session_.sender();
  if (!sender.check(message.view())) return false;
  sender.incoming().set_confirming(true);
  const ErrorResult error = transaction.routed.add_charged(sender.make_message(message.body));
  transaction.messages.pop_front();
  if (error) session_.refuse(*error);
  return !error;
}

Handled Transactions::on_abort(const wire::Frame& frame) {
  Transaction* transaction = nullptr;
  if (const auto error = require(frame, &transaction)) return session_.skip(*error);
  ClientConsumers::Entries detached;
  take_detached(*transaction, &detached);
  session_.channel().settle(SettleKind::kChannelClosed, detached);
  erase(frame);
  return session_.complete();
}

void Transactions::erase(const wire::Frame& frame) {
  open_.erase(open_.find(*frame.find("transaction")));
}

void Transactions::report(ChannelState* state) const {
  state->transactional = !open_.empty();
  for (const auto& [name, transaction] : open_) {
    state->uncommitted += transaction.messages.size() + transaction.routed.size();
    state->acks_uncommitted += transaction.settlements.size() + transaction.detached.size();
  }
}

}  // namespace leveret::server::stomp
