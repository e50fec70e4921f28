#include "server/frontends/stomp/session.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "protocol/base/words.h"
#include "server/core/clients/client_details.h"
#include "server/frontends/stomp/stomp_connection.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

std::shared_ptr<Connection> make_stomp_connection(Loop& loop, ConnectionId id,
                                                  std::unique_ptr<Transport> transport) {
  return std::make_shared<stomp::StompSession>(loop, id, std::move(transport));
}

}  // namespace leveret::server

namespace leveret::server::stomp {

wire::Error to_stomp_error(const protocol::AmqpError& error) {
  return {lower_case(protocol::reply_name(error.code)), error.text};
}

StompSession::StompSession(Loop& home, ConnectionId connection,
                           std::unique_ptr<Transport> transport)
    : SocketConnection(home, connection, ConnectionKind::kClient, std::move(transport)) {}

// Input.

std::string_view StompSession::handle_input(std::string_view input) {
  using Status = wire::FrameParser::Status;
  constexpr std::size_t kReceiptsMax = 1024;
  while (accepts_requests() && !lingers()) {
    input = wire::skip_padding(input);
    if (input.empty()) break;
    if (receipts_.size() >= kReceiptsMax && waits_for_receipts(kReceiptsMax / 2)) break;
    // Before the frame is complete, so that its body is not read during an alarm.
    if (is_open() && input.starts_with("SEND") &&
        !passes_throttle(client().throttle().admit_packet(input.size())))
      break;
    const config::StompSettings& limits = settings().stomp;
    const auto parsed = parser_.parse(input, version(),
                                      is_open() ? limits.frame_max : limits.frame_max_before_login);
    if (parsed.status == Status::kIncomplete) break;
    if (parsed.status == Status::kInvalid) {
      note_receipt(parser_.frame());
      refuse(parser_.error());
    } else if (handle_frame(parser_.frame()) == Handled::kDone) {
      client().throttle().end_packet();
      input.remove_prefix(parsed.bytes);
    }
  }
  return lingers() ? std::string_view() : input;
}

// A body with the same bytes does no harm, because it gains only the small budget of the gate.
std::size_t StompSession::look_ahead(Buffer& input, std::size_t from) {
  const std::string_view all = input.view();
  for (std::size_t end = all.find('\0', from); end != std::string_view::npos;
       end = all.find('\0', end + 1)) {
    from = end;
    if (!wire::skip_padding(all.substr(end + 1, 64)).starts_with("SUBSCRIBE")) continue;
    client().throttle().gate()->note_consumer_behind(end);
    break;
  }
  return from;
}

wire::MaybeError StompSession::note_receipt(const wire::Frame& frame) {
  const auto receipt = frame.find("receipt");
  if (receipt && receipt->size() > wire::kReceiptBytesMax) {
    wanted_receipt_.reset();
    return wire::invalid_header("receipt", *receipt,
                                std::to_string(wire::kReceiptBytesMax) + " bytes at most");
  }
  wanted_receipt_ = receipt;
  return std::nullopt;
}

Handled StompSession::handle_frame(const wire::Frame& frame) {
  if (const auto error = note_receipt(frame)) return refuse(*error);
  if (wanted_receipt_ && has_pending_rejections()) {
    fence_rejections([] {});
    return Handled::kRepeat;
  }
  Handled handled = Handled::kRepeat;
  try_with_permissions([&] { handled = is_open() ? dispatch(frame) : handshake_.on_frame(frame); },
                       [] { return PermissionRetry(); });
  return handled;
}

Handled StompSession::dispatch(const wire::Frame& frame) {
  switch (frame.command) {
    case wire::Command::kSend:
      return sender_.on_send(frame);
    case wire::Command::kSubscribe:
      return subscriptions_.on_subscribe(frame);
    case wire::Command::kUnsubscribe:
      return subscriptions_.on_unsubscribe(frame);
    case wire::Command::kAck:
    case wire::Command::kNack:
      return deliveries_.on_settlement(frame);
    case wire::Command::kBegin:
      return transactions_.on_begin(frame);
    case wire::Command::kCommit:
      return transactions_.on_commit(frame);
    case wire::Command::kAbort:
      return transactions_.on_abort(frame);
    case wire::Command::kDisconnect:
      return disconnect();
    case wire::Command::kUnknown:
      return skip(parser_.error());
    case wire::Command::kConnect:
      break;
  }
  return refuse(wire::Error{"Bad CONNECT", "This connection has logged in already."});
}

// Receipts.

wire::FrameWriter StompSession::begin_frame(std::string_view command) {
  wrote_since_heart_beat_ = true;
  touch_output();
  return {output_.buffer(), version(), command};
}

Handled StompSession::complete() {
  if (!wanted_receipt_) return Handled::kDone;
  receipts_.add({.id = wanted_receipt_}, /*outcomes=*/0);
  // At once, so that the receipt of a SUBSCRIBE comes before its messages.
  write_receipts();
  return Handled::kDone;
}

void StompSession::settle_receipt(std::uint64_t number, bool accepted, std::uint32_t more) {
  receipts_.expect(number, more);
  receipts_.settle(number).refused |= !accepted;
  touch_output();
}

void StompSession::on_publish_outcome(const PublishedMail& mail) {
  settle_receipt(mail.publish_seq, mail.accepted);
}

bool StompSession::waits_for_receipts(std::size_t most) {
  if (receipts_.size() <= most) return false;
  resume_at_receipts_ = most;
  hold_input(Pause::kOutcomes);
  return true;
}

void StompSession::write_receipts() {
  for (; is_open() && receipts_.ready() != nullptr; receipts_.pop()) {
    const Receipt* entry = receipts_.ready();
    if (entry->refused) {
      return send_error({"Message refused",
                         "The broker has not accepted a message, or could not store a change. A "
                         "queue may be at its length limit. Connect again, and send the messages "
                         "that have no receipt once more."},
                        entry->id, {});
    }
    sender_.incoming().count_confirmed(entry->messages);
    if (entry->id) begin_frame("RECEIPT").header("receipt-id", *entry->id).finish();
  }
}

void StompSession::write_collected() {
  write_receipts();
  if (receipts_.size() <= resume_at_receipts_) release_input(Pause::kOutcomes);
}

// Opening and closing.

bool StompSession::open_channel() {
  if (client().is_at_channel_limit()) {
    refuse(protocol::make_error(protocol::ReplyCode::kNotAllowed,
                                "user '" + client().user() + "' has reached its limit of " +
                                    std::to_string(client().channels_max()) +
                                    " channels; a STOMP connection counts as one"));
    return false;
  }
  if (const ErrorResult refusal = client().objects().add(Held::kChannels)) {
    refuse(*refusal);
    return false;
  }
  has_channel_ = true;
  parser_.pass_unknown_commands();
  note_channel(ChannelId(kChannelNumber), /*opened=*/true);
  schedule_heart_beat();
  return true;
}

void StompSession::release_messages(LoopSet* loops) {
  loop().cancel_timer(heart_beat_timer_);
  if (!has_channel_) return;
  transactions_.discard_all();
  sender_.incoming().pass_on_counts();
  // The consumers go first, or they would get the requeued messages again.
  channel_.cancel_all(loops);
  channel_.return_all(loops);
  note_channel(ChannelId(kChannelNumber), /*opened=*/false);
}

Handled StompSession::disconnect() {
  if (waits_for_receipts(0)) return Handled::kRepeat;
  close_gracefully([this] {
    if (wanted_receipt_) begin_frame("RECEIPT").header("receipt-id", *wanted_receipt_).finish();
    linger_briefly(Phase::kClosed);
  });
  return Handled::kDone;
}

Handled StompSession::skip(const wire::Error& error) {
  Transaction* transaction = nullptr;
  if (!transactions_.find(parser_.frame(), &transaction) && transaction != nullptr)
    return refuse(error);
  // The error takes the place of the frame's receipt, and so follows the earlier receipts.
  if (waits_for_receipts(0)) return Handled::kRepeat;
  // A client may repeat its mistake with every frame.
  log_of(LogArea::kConnection)
      .log(std::exchange(has_skipped_frame_, true) ? spdlog::level::debug : spdlog::level::warn,
           "connection {} ({}): frame skipped with STOMP error '{}': {}", name(), client().user(),
           error.message, error.detail);
  write_error(error, wanted_receipt_, {});
  return Handled::kDone;
}

Handled StompSession::refuse(const wire::Error& error) {
  write_receipts();
  send_error(error, wanted_receipt_, {});
  return Handled::kDone;
}

Handled StompSession::refuse(const protocol::AmqpError& error) {
  return refuse(to_stomp_error(error));
}

void StompSession::close_with(const wire::Error& error, const wire::Header& extra) {
  write_receipts();
  send_error(error, std::nullopt, extra);
  // The end of the client's stream must be read, even while publishers are blocked.
  resume_reading();
}

void StompSession::close_by_server(const protocol::AmqpError& error) {
  if (phase() == Phase::kHandshake || phase() == Phase::kRefused)
    return end("closed by the server");
  if (!is_open()) return;
  close_with(to_stomp_error(error));
  flush();
}

void StompSession::send_error(const wire::Error& error, const std::optional<std::string>& receipt,
                              const wire::Header& extra) {
  if (phase() > Phase::kOpen) return;
  log_of(LogArea::kConnection)
      .log(is_interrupted() ? spdlog::level::info : spdlog::level::err,
           "connection {} ({}): STOMP error '{}': {}", name(),
           client().user().empty() ? "not logged in" : client().user(), error.message,
           error.detail);
  write_error(error, receipt, extra);
  linger_briefly(is_open() ? Phase::kFailed : Phase::kRefused);
}

void StompSession::write_error(const wire::Error& error, const std::optional<std::string>& receipt,
                               const wire::Header& extra) {
  wire::FrameWriter frame = begin_frame("ERROR");
  frame.header("message", error.message).header("content-type", "text/plain");
  if (!is_open()) frame.header("version", wire::kSupportedVersions);
  if (receipt) frame.header("receipt-id", *receipt);
  if (!extra.name.empty()) frame.header(extra.name, extra.value);
  frame.finish(error.detail + "\n");
}

// Many clients wait for the broker to close the socket. But closing it while the client still sends
// resets the connection, and the client might then lose the last frames.
void StompSession::linger_briefly(Phase next) {
  constexpr MonotonicMs kUsualMs = 500;
  constexpr MonotonicMs kSlowReaderMs = 30'000;
  linger(next, waits_to_write() || output_.is_full() ? kSlowReaderMs : kUsualMs);
}

// Heart-beats. SocketConnection watches those of the client. The broker's have an interval of their
// own in STOMP, and so a timer of their own.

void StompSession::schedule_heart_beat() {
  const MonotonicMs interval = handshake_.agreement().send_interval_ms;
  if (interval == 0 || !is_open()) return;
  const auto beat = [this](Loop&) {
    if (!std::exchange(wrote_since_heart_beat_, false) && takes_heartbeat()) {
      output_.buffer().append("\n");
      touch_output();
    }
    schedule_heart_beat();
  };
  // A frame may leave just after one look, so the silence lasts up to two of these periods.
  heart_beat_timer_ = loop().call_at(loop().now() + interval * 9 / 20, beat);
}

// A blocked publisher is not read. If it has died, this write finds that out.
void StompSession::send_heartbeat() {
  if (!is_open() || !client().throttle().is_blocked()) return;
  output_.buffer().append("\n");
  touch_output();
}

// What other loops and the management code ask for.

bool StompSession::can_move() const {
  return channel_.is_quiet() && receipts_.size() == 0;
}

void StompSession::on_leaving_loop() {
  loop().cancel_timer(std::exchange(heart_beat_timer_, {}));
  sender_.incoming().pass_on_counts();
  channel_.leave_loop();
}

void StompSession::on_consumer_cancelled(const CancelMail& mail) {
  subscriptions_.on_cancelled(mail.consumer);
}

void StompSession::describe_handshake(ConnectionState* state) const {
  state->protocol = std::array{kStomp10, kStomp11, kStomp12}[static_cast<std::size_t>(version())];
  state->mechanism = handshake_.mechanism();
  state->client_properties = protocol::FieldTableBuilder().string("product", "STOMP client").take();
  state->frame_max = settings().stomp.frame_max;
  state->channel_max = 1;
  state->heartbeat_s =
      static_cast<std::uint16_t>(std::min<MonotonicMs>(heartbeat_interval_ms() / 1000, UINT16_MAX));
}

std::optional<ConnectionState> StompSession::report() {
  if (!is_open()) return std::nullopt;
  ConnectionState state = report_common();
  describe_handshake(&state);
  ChannelState& only = state.channels.emplace_back();
  sender_.incoming().report(&only);
  channel_.report(&only);
  transactions_.report(&only);
  only.created_at = created_at_;
  for (const Receipt& receipt : receipts_.entries()) only.unconfirmed += receipt.messages;
  return state;
}

void StompSession::describe(ClientDetails* details) {
  constexpr std::array kAckModes{"auto", "client", "client-individual"};
  details->stomp = StompDetails{handshake_.session_name(), handshake_.is_implicit()};
  for (const auto& [key, consumer] : channel_.all()) {
    const auto& it = static_cast<const Subscription&>(*consumer);
    details->stomp->subscriptions.push_back({it.name, it.destination, it.queue_name,
                                             kAckModes[static_cast<std::size_t>(it.ack)],
                                             it.terms.prefetch, it.selector});
  }
}

}  // namespace leveret::server::stomp
