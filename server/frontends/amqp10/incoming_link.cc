#include <algorithm>
#include <array>
#include <utility>

#include "server/frontends/amqp10/link.h"
#include "server/frontends/amqp10/session.h"
#include "server/frontends/amqp10/transactions.h"

namespace leveret::server::amqp10 {
namespace {

// Credit is renewed when half of it is used. Large messages get less, so that little is on its way
// when an alarm begins.
constexpr std::uint64_t kGrantMax = 256;
constexpr std::uint64_t kGrantMin = 4;
constexpr std::uint64_t kGrantBytes = std::uint64_t{8} << 20;

std::uint64_t incomplete_bytes_max(const config::Limits& limits) {
  return std::max(2 * limits.max_message_size, std::uint64_t{16} << 20);
}

}  // namespace

IncomingLink::IncomingLink(Session& session, const wire::Attach& attach,
                           std::uint64_t max_message_size, bool publishes)
    : Link(session, attach), publishes_(publishes) {
  max_message_size_ = max_message_size;
  delivery_count_ = attach.initial_delivery_count.value_or(0);
}

// Credit.

void IncomingLink::on_accepted() {
  if (!review_credit()) connection().review_credit_soon();
}

bool IncomingLink::review_credit() {
  const std::uint64_t allowed =
      publishes_ ? std::min(client().throttle().credit_max(usual_bytes_), kGrantMax) : kGrantMax;
  if (credit_ > 2 * allowed && lowering_ != Lowering::kIgnored) {
    lowering_ = Lowering::kDone;
    set_credit(allowed);
  }
  bool is_enough = credit_ > last_grant_ / 2;
  if (!is_enough && takes_more() && (!publishes_ || connection().may_grant_credit())) {
    const std::uint64_t fitting = std::max(kGrantBytes / (usual_bytes_ + 1), kGrantMin);
    set_credit(std::max<std::uint64_t>(credit_, std::min(fitting, allowed)));
    is_enough = true;
  }
  if (owes_flow_) send_flow();
  return is_enough;
}

void IncomingLink::set_credit(std::uint64_t credit) {
  credit_ = last_grant_ = static_cast<std::uint32_t>(credit);
  promised_ = std::max(promised_, credit_);
  owes_flow_ = true;
}

void IncomingLink::send_flow() {
  owes_flow_ = false;
  session_.write_flow(
      {.handle = handle_, .delivery_count = delivery_count_, .link_credit = credit_});
}

void IncomingLink::take_flow(const wire::Flow& flow) {
  // A sender gives credit up by advancing its delivery-count.
  const std::uint32_t unused = flow.delivery_count.value_or(delivery_count_) - delivery_count_;
  if (unused > 0 && unused <= promised_ && !connection().has_parked_transfers()) {
    delivery_count_ += unused;
    promised_ -= unused;
    credit_ -= std::min(unused, credit_);
    connection().review_credit_soon();
  }
  if (flow.echo) send_flow();
}

bool IncomingLink::admits(const wire::Transfer& transfer, std::size_t bytes) {
  if (!client().throttle().watches() || !is_attached()) return true;
  if (!publishes_)
    return !transfer.more || connection().admits_promised(bytes, /*begins_message=*/false);
  // A full vhost takes the messages that had credit, unless the client ignores its credit.
  if (!is_within_delivery_ && client().throttle().gate() != nullptr &&
      client().throttle().is_stopped() && connections_of(connection().loop()).alarm().empty())
    return lowering_ != Lowering::kIgnored || connection().admits_unpromised();
  if (is_within_delivery_ || credit_ > 0)
    return connection().admits_promised(bytes, !is_within_delivery_);
  // begin_delivery() refuses it.
  if (lowering_ == Lowering::kNever) return true;
  if (lowering_ == Lowering::kIgnored || connections_of(connection().loop()).alarm().empty())
    return connection().admits_unpromised();
  return connection().admits_promised(bytes, /*begins_message=*/true);
}

// Transfers.

MaybeError IncomingLink::begin_delivery(const wire::Transfer& transfer) {
  if (!transfer.delivery_id)
    return Error{condition::kInvalidField, "the first transfer of a message lacks delivery-id"};
  if (promised_ == 0 && lowering_ == Lowering::kNever)
    return Error{condition::kTransferLimitExceeded, "the client has sent a message without credit"};
  // If a flow that lowers the credit crosses a message, Go's client computes a negative credit, and
  // takes it for a huge one. It stops only at a limit that it has not passed yet.
  if (promised_ == 0 && std::exchange(lowering_, Lowering::kIgnored) == Lowering::kDone)
    set_credit(kGrantMax);
  owes_flow_ |= credit_ == 0;
  ++delivery_count_;
  if (credit_ > 0) --credit_;
  if (promised_ > 0) --promised_;
  return std::nullopt;
}

MaybeError IncomingLink::join_transaction(std::string_view txn_id) {
  if (is_coordinator() || current_.transaction != 0) return std::nullopt;
  current_.transaction = connection().transactions().find(txn_id);
  if (current_.transaction == 0) return unknown_transaction_error();
  connection().transactions().count_begun(current_.transaction, 1);
  if (publishes_) return std::nullopt;
  return Error{condition::kNotImplemented, "a management request cannot be part of a transaction"};
}

MaybeError IncomingLink::check_transfer(const wire::Transfer& transfer, std::size_t bytes) const {
  if (transfer.delivery_id.value_or(current_.id) != current_.id)
    return Error{condition::kInvalidField,
                 "a message has begun before the previous one was complete"};
  if (transfer.aborted) return std::nullopt;
  if (transfer.message_format.value_or(0) != 0) {
    return Error{
        condition::kNotImplemented,
        fmt::format("message-format {} is not supported; use 0", *transfer.message_format)};
  }
  if (transfer.resume) return Error{condition::kNotImplemented, "a delivery cannot be resumed"};
  if (transfer.rcv_settle_mode == wire::ReceiverSettleMode::kSecond && !current_.settled)
    return Error{condition::kNotImplemented, "rcv-settle-mode second is not supported; use first"};
  if (assembled_.size() + bytes > max_message_size_) {
    return Error{condition::kMessageSizeExceeded,
                 fmt::format("message size {} is larger than configured max size {}",
                             assembled_.size() + bytes, max_message_size_)};
  }
  if (transfer.more && connection().incomplete_bytes() + bytes >
                           incomplete_bytes_max(connection().settings().limits)) {
    return Error{condition::kResourceLimitExceeded,
                 "the incomplete messages of this connection take too much memory; send fewer "
                 "large messages at the same time"};
  }
  return std::nullopt;
}

void IncomingLink::take_transfer(const wire::Transfer& transfer, std::string_view payload) {
  const bool is_first = !std::exchange(is_within_delivery_, transfer.more && !transfer.aborted);
  if (is_first) current_ = {transfer.delivery_id.value_or(0), false, {}};
  current_.settled |= transfer.settled.value_or(false);
  const bool completes = !transfer.more && !transfer.aborted;

  MaybeError error;
  if (transfer.state.txn_id) [[unlikely]]
    error = join_transaction(*transfer.state.txn_id);
  if (is_attached() && is_first && !error) error = begin_delivery(transfer);
  if (is_attached() && !error) error = check_transfer(transfer, payload.size());
  if (error || !is_attached()) [[unlikely]] {
    if (completes && current_.settled) on_lost();
    if (!error) return;
    // The scope of this error is that of RabbitMQ.
    return error->condition == condition::kMessageSizeExceeded ? session_.fail(*error)
                                                               : fail(*error);
  }
  if (credit_ <= last_grant_ / 2 || owes_flow_ || client().throttle().watches())
    connection().review_credit_soon();

  if (transfer.aborted) {
    if (current_.transaction != 0)
      connection().transactions().count_begun(current_.transaction, -1);
    return drop_unfinished();
  }
  if (completes && assembled_.empty()) return pass_on(current_.with_payload(payload));
  assembled_.append(payload);
  connection().set_incomplete_bytes(connection().incomplete_bytes() + payload.size());
  if (!completes) return;
  pass_on(current_.with_payload(assembled_.view()));
  drop_unfinished();
}

void IncomingLink::pass_on(const IncomingDelivery& delivery) {
  usual_bytes_ = std::max<std::uint64_t>(delivery.payload.size(), usual_bytes_ - usual_bytes_ / 8);
  if (!publishes_ && !is_coordinator()) connection().note_adds_replies();
  const auto plan = [&] {
    const auto copy = std::make_shared<const std::string>(delivery.payload);
    const IncomingDelivery kept = delivery.with_payload(*copy);
    PermissionRetry retry{[this, copy, kept] { pass_on(kept); }};
    // The client would not know which settled messages to send again, so those wait.
    if (!kept.settled) {
      retry.give_up = [this, kept] {
        settle(kept, {wire::DeliveryState::Kind::kRejected,
                      wire::Error{condition::kInternalError, kAuthUnavailableText}});
      };
    }
    return retry;
  };
  connection().try_with_permissions([&] { on_message(delivery); }, plan);
}

void IncomingLink::drop_unfinished() {
  connection().set_incomplete_bytes(connection().incomplete_bytes() - assembled_.size());
  assembled_.release();
}

void IncomingLink::settle(const IncomingDelivery& delivery, wire::DeliveryState outcome) {
  if (delivery.settled) return;
  const std::string txn_id = Transactions::to_wire(delivery.transaction);
  if (delivery.transaction != 0) outcome.txn_id = txn_id;
  session_.write(
      wire::Disposition{wire::Role::kReceiver, delivery.id, {}, /*settled=*/true, outcome});
}

void IncomingLink::describe(Amqp10Details::Session* details) const {
  constexpr std::array kModes{"unsettled", "settled", "mixed"};
  Amqp10Details::IncomingLink& link = details->incoming.emplace_back();
  describe_link(&link);
  link.settle_mode = kModes[static_cast<std::size_t>(settle_mode_)];
}

}  // namespace leveret::server::amqp10
