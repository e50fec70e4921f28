#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/utf8.h"
#include "queue/message/amqp10_message.h"
#include "server/core/clients/store_state.h"
#include "server/frontends/amqp10/consumer_link.h"
#include "server/frontends/amqp10/link_kinds.h"
#include "server/frontends/amqp10/session.h"
#include "server/frontends/amqp10/transactions.h"

// What the outcomes of a consumer do to its messages.
namespace leveret::server::amqp10 {
namespace {

using OutcomeKind = wire::DeliveryState::Kind;

constexpr std::string_view kRetryTimeAnnotation = "x-opt-delivery-time";

SettleKind settlement_of(const Session& session, const wire::DeliveryState& outcome) {
  using Kind = SettleKind;
  if (outcome.kind == OutcomeKind::kAccepted) return Kind::kAck;
  if (outcome.kind == OutcomeKind::kRejected || outcome.undeliverable_here) return Kind::kReject;
  if (outcome.delivery_failed) return Kind::kRequeueFailed;
  // RabbitMQ's clients requeue without delivery-failed, and rely on the delivery limit. Qpid JMS
  // does so only for prefetched messages.
  const bool is_attempt = !session.connection().agreement().is_qpid_jms &&
                          !outcome.message_annotations.find(kRetryTimeAnnotation);
  return is_attempt ? Kind::kRequeue : Kind::kRequeueUnprocessed;
}

// Clients send stack traces, and a consumer of the dead letter may have frames of only 4 KiB.
constexpr std::size_t kReasonBytesMax = 1024;

// Other clients could not decode a message with invalid UTF-8.
std::string reason_text(std::string_view sent) {
  std::string text;
  while (!sent.empty()) {
    const std::size_t size = protocol::utf8_character_size(sent);
    const std::string_view character = size == 0 ? "?" : sent.substr(0, size);
    if (text.size() + character.size() > kReasonBytesMax) break;
    text += character;
    sent.remove_prefix(character.size());
  }
  return text;
}

// x-opt-reason is also the name that RabbitMQ's examples give to a reason in `modified`.
std::string reason_annotations(const wire::Error& error) {
  std::string encoded;
  wire::Writer writer(encoded);
  const auto map = writer.begin_map();
  writer.symbol("x-opt-reason")
      .string(reason_text(error.description.empty() ? error.condition : error.description));
  writer.symbol("x-opt-condition").string(reason_text(error.condition));
  if (!error.info.entries().empty() && error.info.data().size() <= kReasonBytesMax)
    writer.symbol("x-opt-info").value(error.info);
  writer.end(map);
  return encoded;
}

auto annotating_edit(const Connection& connection, std::string annotations, bool may_add_trailer) {
  // One range may go to many queues, and each gets a copy of this function.
  return [shared = std::make_shared<const std::string>(std::move(annotations)), may_add_trailer,
          frame_max = request_frame_max(connection.settings().limits)](const queue::Message& it) {
    return queue::with_annotations(it, *shared, frame_max, may_add_trailer);
  };
}

MaybeError read_modification(const Connection& connection, const wire::Value& annotations,
                             queue::Amendment* amendment) {
  const Loop& loop = connection.loop();
  for (const auto& [key, value] : annotations.entries()) {
    const std::string_view name = key.text().value_or("");
    if (!name.starts_with("x-"))
      return Error{condition::kInvalidField, "the annotations of an outcome must begin with 'x-'"};
    if (name != kRetryTimeAnnotation) continue;
    const auto wall_ms = value.timestamp() ? value.timestamp() : value.integer();
    if (!wall_ms) {
      return Error{condition::kInvalidField,
                   "x-opt-delivery-time must be a timestamp, or milliseconds since 1970"};
    }
    const std::int64_t wait_ms = std::max<std::int64_t>(*wall_ms, 0) - loop.wall_ms();
    // Both clocks are rounded down to milliseconds. Adding 1 keeps the retry from being early.
    amendment->retry_at =
        wait_ms <= 0 ? 0 : loop.clock().now_ms() + std::min(wait_ms, queue::kRetryDelayMax) + 1;
  }
  amendment->edit =
      annotating_edit(connection, std::string(annotations.encoded()), may_store_trailers(loop));
  return std::nullopt;
}

void settle_with_outcome(Session& session, const wire::DeliveryState& outcome,
                         ClientConsumers::Entries& entries, Transactions::Id transaction) {
  ClientConsumers& consumers = session.consumers();
  const SettleKind kind = settlement_of(session, outcome);
  if (!outcome.error && outcome.message_annotations.entries().empty())
    return transaction == 0 ? consumers.settle(kind, entries)
                            : consumers.defer({kind, entries, nullptr, transaction});
  queue::Amendment amendment;
  if (outcome.error) {
    amendment.edit = annotating_edit(session.connection(), reason_annotations(*outcome.error),
                                     /*may_add_trailer=*/false);
  } else if (auto error =
                 read_modification(session.connection(), outcome.message_annotations, &amendment)) {
    consumers.unacked().put_back(entries);
    return session.fail(std::move(*error));
  }
  if (transaction == 0) return consumers.settle_amended(kind, entries, amendment);
  consumers.defer(
      {kind, entries, std::make_shared<queue::Amendment>(std::move(amendment)), transaction});
}

void settle_with_defaults(Session& session, const ClientConsumers::Entries& entries,
                          Transactions::Id transaction) {
  std::map<ConsumerKey, ClientConsumers::Entries> by_consumer;
  for (const ClientConsumers::Entry& entry : entries) by_consumer[entry.consumer].push_back(entry);
  for (auto& [key, of_link] : by_consumer) {
    const ConsumerLink* link = ConsumerLink::of(session.consumers(), key);
    const wire::DeliveryState released{.kind = OutcomeKind::kReleased};
    settle_with_outcome(session, link == nullptr ? released : link->default_outcome(), of_link,
                        transaction);
  }
}

}  // namespace

void apply_outcome(Session& session, std::uint64_t first_tag, std::uint64_t last_tag,
                   const wire::Disposition& disposition) {
  const wire::DeliveryState& outcome = disposition.state;
  Amqp10Connection& connection = session.connection();
  const Transactions::Id transaction =
      outcome.txn_id ? connection.transactions().find(*outcome.txn_id) : 0;
  if (disposition.settled && connection.has_transactions())
    connection.transactions().note_settled(session, first_tag, last_tag);
  if (!session.overdue().empty() && session.overdue().settle(first_tag, last_tag) &&
      transaction != 0)
    connection.transactions().doom(transaction,
                                   "one of its deliveries was requeued after the consumer timeout");
  // It is reused, so that a disposition allocates nothing.
  thread_local ClientConsumers::Entries entries;
  entries.clear();
  UnackedDeliveries& unacked = session.consumers().unacked();
  unacked.take_range(first_tag, last_tag, &entries);
  if (entries.empty()) return;
  if (outcome.txn_id && transaction == 0) {
    unacked.put_back(entries);
    return session.fail(unknown_transaction_error());
  }
  if (transaction != 0) connection.transactions().add(transaction, session, disposition, entries);
  ConsumerLink* link = ConsumerLink::of(session.consumers(), entries.front().consumer);
  if (link != nullptr) link->note_outcome();
  session.connection().note_settlement(unacked.size(), link == nullptr ? 0 : link->credit());
  if (outcome.kind == OutcomeKind::kNone) {
    settle_with_defaults(session, entries, transaction);
  } else {
    settle_with_outcome(session, outcome, entries, transaction);
  }
  constexpr std::size_t kEntriesKept = 4096;
  if (entries.capacity() > kEntriesKept) entries = ClientConsumers::Entries();
}

}  // namespace leveret::server::amqp10
