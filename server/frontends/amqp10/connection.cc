#include "server/frontends/amqp10/connection.h"

#include <algorithm>
#include <utility>

#include "protocol/big_endian.h"
#include "protocol/utf8.h"
#include "server/core/clients/store_state.h"
#include "server/frontends/amqp10/session.h"
#include "server/frontends/amqp10/session_publisher.h"
#include "server/frontends/amqp10/transactions.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::amqp10 {
namespace {

// A consumer's usual frames do not wait, so that many rejections share one wait. A disposition
// that wants an answer waits when it has been applied.
bool waits_for_rejections(std::string_view frame_body) {
  wire::Value performative;
  if (wire::read_value(&frame_body, &performative) != wire::DecodeError::kNone) return false;
  if (performative.descriptor() != wire::Descriptor::kFlow)
    return performative.descriptor() != wire::Descriptor::kDisposition;
  wire::Flow flow;
  return wire::decode(performative, &flow) && (flow.echo || flow.drain);
}

}  // namespace

Amqp10Connection::Amqp10Connection(const Predecessor& predecessor)
    : SocketConnection(predecessor) {}

Amqp10Connection::~Amqp10Connection() = default;

// Input.

std::string_view Amqp10Connection::handle_input(std::string_view input) {
  const bool goes_on = replay_parked();
  do {
    run_deferred();
  } while (goes_on && !lingers() && accepts_requests() && take_next(&input));
  return lingers() ? await_close(input) : input;
}

bool Amqp10Connection::take_next(std::string_view* input) {
  if (handshake_.expects_header()) {
    if (input->size() < wire::kSaslHeader.size()) return false;
    handshake_.on_header(input->substr(0, wire::kSaslHeader.size()));
    input->remove_prefix(wire::kSaslHeader.size());
    return true;
  }
  wire::Frame frame;
  switch (wire::parse_frame(*input, agreement().incoming_frame_max, &frame)) {
    case wire::FrameStatus::kComplete:
      if (has_pending_rejections() && waits_for_rejections(frame.body)) {
        // The frame stays in the input.
        fence_rejections([] {});
        return true;
      }
      if (!frame.body.empty() && !take_or_park(frame, input->substr(0, frame.size))) break;
      input->remove_prefix(frame.size);
      return true;
    case wire::FrameStatus::kIncomplete:
      break;
    case wire::FrameStatus::kTooLarge:
      fail({condition::kFramingError, fmt::format("a frame has {} bytes, but the limit is {}",
                                                  frame.size, agreement().incoming_frame_max)});
      break;
    case wire::FrameStatus::kMalformed:
      fail({condition::kFramingError, "a frame header is invalid"});
      break;
  }
  return false;
}

bool Amqp10Connection::on_frame(const wire::Frame& frame) {
  std::string_view payload = frame.body;
  wire::Value performative;
  if (const auto error = wire::read_value(&payload, &performative);
      error != wire::DecodeError::kNone) {
    fail(
        {condition::kDecodeError, fmt::format("cannot decode a frame: {}", wire::describe(error))});
    return true;
  }
  const wire::Descriptor kind = performative.descriptor();
  if (!is_open()) {
    handshake_.on_frame(frame.type, performative);
  } else if (frame.type != wire::FrameType::kAmqp) {
    fail({condition::kFramingError, "a SASL frame has come after the login"});
  } else if (frame.channel > agreement().channel_max) {
    fail({condition::kFramingError,
          fmt::format("channel {} exceeds channel-max, {}; see amqp10.sessions_per_connection",
                      frame.channel, agreement().channel_max)});
  } else if (kind == wire::Descriptor::kBegin) {
    on_begin(frame.channel, performative);
  } else if (kind == wire::Descriptor::kClose) {
    on_close(performative);
  } else if (const auto at = sessions_.find(frame.channel); at != sessions_.end()) {
    return at->second->on_frame(performative, payload);
  } else if (kind != wire::Descriptor::kEnd) {
    fail({condition::kIllegalState, fmt::format("unexpected frame {}: channel {} has no session",
                                                wire::name_of(kind), frame.channel)});
  }
  return true;
}

std::size_t Amqp10Connection::missing_bytes(std::string_view rest) const {
  wire::Frame frame;
  const wire::FrameStatus status = wire::parse_frame(rest, agreement().incoming_frame_max, &frame);
  return status == wire::FrameStatus::kIncomplete ? frame.size - rest.size() : 0;
}

void Amqp10Connection::fail_to_decode(const wire::Value& value, std::string_view field) {
  fail({condition::kDecodeError, fmt::format("the field {} of the frame {} is missing or invalid",
                                             field, wire::name_of(value.descriptor()))});
}

// Steps between frames.

void Amqp10Connection::defer(std::function<void()> step) {
  if (deferred_.empty()) go_on_later();
  deferred_.push_back(std::move(step));
}

// This step and that of after_outcomes() continue the present work, so no other may come between.
void Amqp10Connection::move_then(std::uint16_t to, const std::function<void()>& step) {
  if (!move_towards(to, /*repeat_request=*/false)) return step();
  deferred_.push_front(step);
}

void Amqp10Connection::after_outcomes(const std::function<void()>& step) {
  write_outcomes();
  if (!awaits_outcomes()) return step();
  hold_input(Pause::kOutcomes);
  deferred_.push_front(step);
}

bool Amqp10Connection::awaits_outcomes() const {
  const auto waits = [](const auto& entry) { return entry.second->unconfirmed() > 0; };
  return std::ranges::any_of(sessions_, waits) && !outcomes_are_stalled(loop());
}

void Amqp10Connection::run_deferred() {
  while (!deferred_.empty() && is_open() && !is_paused()) {
    const std::function<void()> step = std::move(deferred_.front());
    deferred_.pop_front();
    with_permissions(step);
  }
}

void Amqp10Connection::go_on() {
  run_deferred();
  replay_parked();
  SocketConnection::go_on();
  // A rate limit serves the connections in turn, and this one's turn ends with the call.
  if (withholds_credit_) review_credit();
}

// Sessions.

void Amqp10Connection::on_begin(std::uint16_t channel, const wire::Value& performative) {
  wire::Begin begin;
  if (!decode(performative, &begin)) return;
  if (sessions_.contains(channel))
    return fail(
        {condition::kIllegalState, fmt::format("channel {} has a session already", channel)});
  if (begin.remote_channel)
    return fail(
        {condition::kIllegalState, "remote-channel is set, but the broker began no session"});
  if (client().is_at_channel_limit()) {
    return fail(
        {condition::kResourceLimitExceeded,
         fmt::format("user '{}' has reached its limit of {} channels; a session counts as one",
                     client().user(), client().channels_max())});
  }
  if (const ErrorResult refusal = client().objects().add(Held::kChannels))
    return fail({condition::kResourceLimitExceeded, to_error(*refusal).description});
  sessions_.emplace(channel, std::make_unique<Session>(*this, channel, ++last_generation_, begin));
}

Session* Amqp10Connection::find_session(const ChannelAddress& address) const {
  const auto at = sessions_.find(address.channel.value);
  if (at == sessions_.end() || at->second->consumers().address().generation != address.generation)
    return nullptr;
  return at->second.get();
}

void Amqp10Connection::remove_session(std::uint16_t channel) {
  // The caller is a function of that session, so it is destroyed later.
  const std::shared_ptr<Session> gone = std::move(sessions_.extract(channel).mapped());
  defer([gone] {});
}

Transactions& Amqp10Connection::transactions() {
  if (!transactions_) transactions_ = std::make_unique<Transactions>(*this);
  return *transactions_;
}

void Amqp10Connection::check_access_of_links() {
  for (const auto& [channel, session] : sessions_) {
    for (const auto& [handle, link] : session->links()) {
      if (!link->is_attached()) continue;
      if (const ErrorResult refusal = link->check_access()) session->fail(to_error(*refusal));
    }
  }
}

// Output.

void Amqp10Connection::finish_frame(std::size_t start) {
  Buffer& buffer = output_.buffer();
  const std::size_t size = buffer.size() - start;
  if (phase() > Phase::kClosing || has_dropped_frame_) return buffer.truncate(start);
  if (size > agreement().outgoing_frame_max) {
    buffer.truncate(start);
    has_dropped_frame_ = true;
    return defer([this, size] {
      fail({condition::kFrameSizeTooSmall,
            fmt::format("an answer needs {} bytes; raise the client's max-frame-size", size)});
    });
  }
  // Otherwise the loop would run once more for nothing.
  if (!is_flushing_) touch_output();
  // Requests have to wait if the client does not read their answers.
  if (output_.passes_limit()) output_.review_limit();
}

std::optional<wire::Error> Amqp10Connection::to_wire(const MaybeError& error) const {
  if (!error) return std::nullopt;
  constexpr std::uint32_t kOtherFieldsBytes = 128;
  constexpr std::uint32_t kDescriptionBytesMax = 2048;
  const std::string_view text = error->description;
  const std::size_t room =
      std::min(agreement().outgoing_frame_max - kOtherFieldsBytes, kDescriptionBytesMax);
  // It may quote bytes of the client, and some clients cannot decode a frame with invalid UTF-8.
  std::size_t size = 0;
  while (size < text.size()) {
    const std::size_t next = protocol::utf8_character_size(text.substr(size));
    if (next == 0 || size + next > room) break;
    size += next;
  }
  return wire::Error{error->condition, text.substr(0, size), wire::Value::of(error->info)};
}

void Amqp10Connection::write_outcomes() {
  for (const auto& [channel, session] : sessions_) session->write_outcomes();
}

void Amqp10Connection::write_collected() {
  if (!is_open()) return;
  is_flushing_ = true;
  if (is_credit_due_) review_credit();
  write_outcomes();
  is_flushing_ = false;
  if (is_paused(Pause::kOutcomes) && !awaits_outcomes()) release_input(Pause::kOutcomes);
}

void Amqp10Connection::on_publish_outcome(const PublishedMail& mail) {
  if (Session* session = find_session(mail.to)) session->publisher().on_outcome(mail);
  is_credit_due_ |= withholds_credit_;
}

// Credit of publishers.

void Amqp10Connection::review_credit_soon() {
  is_credit_due_ = true;
  touch_output();
}

void Amqp10Connection::review_credit() {
  is_credit_due_ = withholds_credit_ = false;
  for (const auto& [channel, session] : sessions_) withholds_credit_ |= !session->review_credit();
}

bool Amqp10Connection::may_grant_credit() {
  PublishThrottle& throttle = client().throttle();
  if (!throttle.watches()) return true;
  if (throttle.holds()) return false;
  const bool passes = admits_unpromised();
  // No frame waits, so the socket is still read.
  throttle.reopen();
  return passes;
}

bool Amqp10Connection::has_consumers() const {
  return std::ranges::any_of(
      sessions_, [](const auto& entry) { return !entry.second->consumers().is_quiet(); });
}

// Half of it is kept for connections with consumers.
std::uint64_t Amqp10Connection::alarm_budget() const {
  return connections_of(loop()).settings()->memory.unread_output / (has_consumers() ? 2 : 4);
}

// The settlements that would end an alarm may stand behind messages that were already on their way.
// So those are taken, within a budget.
bool Amqp10Connection::admits_promised(std::size_t bytes, bool begins_message) {
  if (connections_of(loop()).alarm().empty()) return true;
  const std::uint64_t total = AlarmInputShare::total() + bytes;
  // A full journal would stop the consumers of all connections.
  const bool fits_disk = disk_can_spare(loop(), total);
  if (!fits_disk && begins_message) return admits_unpromised();
  if (!fits_disk || total > alarm_budget())
    return passes_throttle(client().throttle().admit_body_part(bytes));
  taken_in_alarm_.set(taken_in_alarm_.bytes() + bytes);
  return true;
}

void Amqp10Connection::on_alarm_changed() {
  SocketConnection::on_alarm_changed();
  if (connections_of(loop()).alarm().empty()) taken_in_alarm_.set(0);
  review_credit_soon();
}

void Amqp10Connection::on_tick() {
  SocketConnection::on_tick();
  if (!is_open()) return;
  if (withholds_credit_) review_credit();
  if (!parked_.empty()) go_on_later();
  for (const auto& [channel, session] : sessions_) session->overdue().on_tick();
  // The disk may have become full.
  if (is_paused(Pause::kOutcomes)) touch_output();
  const std::uint64_t version = client().vhost()->routes->version();
  if (std::exchange(reviewed_routes_, version) == version) return;
  for (const auto& [channel, session] : sessions_) session->review_targets();
}

// Closing.

void Amqp10Connection::on_close(const wire::Value& performative) {
  wire::Close close;
  if (!decode(performative, &close)) return;
  is_close_orderly_ = !close.error;
  if (close.error) {
    log_event(fmt::format("the client closes with {}: {}",
                          close.error->condition.substr(0, UINT8_MAX),
                          close.error->description.substr(0, UINT8_MAX)));
  }
  after_outcomes([this] {
    close_gracefully([this] {
      constexpr MonotonicMs kSlowReaderMs = 30'000;
      wire::write_frame(output_.buffer(), 0, wire::Close{});
      waits_to_write() ? linger(Phase::kClosed, kSlowReaderMs) : linger(Phase::kClosed);
    });
  });
}

void Amqp10Connection::fail(const Error& error) {
  if (phase() > Phase::kOpen) return;
  log_of(LogArea::kConnection)
      .log(is_interrupted() ? spdlog::level::info : spdlog::level::err,
           "connection {} ({}): {}: {}", name(),
           client().user().empty() ? "not logged in" : client().user(), error.condition,
           error.description);
  if (!handshake_.prepare_close()) return linger(Phase::kRefused, /*time=*/0);
  write_outcomes();
  linger(is_open() ? Phase::kFailed : Phase::kRefused);
  wire::write_frame(output_.buffer(), 0, wire::Close{to_wire(error)});
}

void Amqp10Connection::close_by_server(const protocol::AmqpError& error) {
  if (phase() == Phase::kHandshake || phase() == Phase::kRefused)
    return end("closed by the server");
  if (!is_open()) return;
  Error reason = to_error(error);
  // RabbitMQ's clients reconnect after any other condition.
  if (reason.description.ends_with("credential expired"))
    reason.condition = condition::kUnauthorizedAccess;
  fail(reason);
  // The client's answer must be read, even while publishers are blocked.
  resume_reading();
  flush();
}

std::string_view Amqp10Connection::await_close(std::string_view input) {
  if (phase() == Phase::kClosed) return {};
  for (wire::Frame frame;; input.remove_prefix(frame.size)) {
    const auto status = wire::parse_frame(input, agreement().incoming_frame_max, &frame);
    if (status == wire::FrameStatus::kIncomplete) return input;
    if (status != wire::FrameStatus::kComplete) return {};
    if (wire::Value::of(frame.body).descriptor() != wire::Descriptor::kClose) continue;
    flush();
    if (output_.empty()) end("closed");
    return {};
  }
}

void Amqp10Connection::release_messages(LoopSet* loops) {
  loop().cancel_timer(heartbeat_timer_);
  if (!parked_.empty()) {
    log_of(LogArea::kConnection)
        .warn(
            "connection {} ({}): {} transfers were waiting for disk space, and are dropped "
            "unconfirmed",
            name(), client().user(), parked_.size());
  }
  // What one session requeues must not be delivered to the next one.
  for (const auto& [channel, session] : sessions_) session->cancel_consumers(loops);
  for (const auto& [channel, session] : sessions_)
    session->return_messages(loops, is_close_orderly_);
}

// Idle timeouts. SocketConnection watches the client. The broker's empty frames follow the client's
// timeout, and so have a timer of their own.

void Amqp10Connection::schedule_heartbeat() {
  const MonotonicMs timeout = agreement().client_idle_timeout_ms;
  if (timeout == 0 || !is_open()) return;
  heartbeat_timer_ = loop().call_at(loop().now() + timeout / 2, [this](Loop&) {
    if (takes_heartbeat()) send_heartbeat();
    schedule_heartbeat();
  });
}

void Amqp10Connection::send_heartbeat() {
  if (!is_open()) return;
  output_.buffer().append(wire::kEmptyFrame);
  touch_output();
}

void Amqp10Connection::on_heartbeats_missed() {
  fail(
      {condition::kResourceLimitExceeded,
       fmt::format("missed heartbeats: the client has sent nothing within the idle timeout of {} s",
                   settings().limits.heartbeat_s)});
  flush();
  end("missed heartbeats");
}

// What queues and other loops ask for.

std::vector<ConsumerState> Amqp10Connection::consumers() const {
  std::vector<ConsumerState> all;
  for (const auto& [channel, session] : sessions_) {
    for (const auto& [key, consumer] : session->consumers().all()) all.push_back(*consumer);
  }
  return all;
}

ClientConsumers* Amqp10Connection::consumers_of(const ChannelAddress& address) {
  Session* session = find_session(address);
  return session == nullptr ? nullptr : &session->consumers();
}

void Amqp10Connection::on_consumer_cancelled(const CancelMail& mail) {
  const Session* session = find_session(mail.to);
  if (OutgoingLink* link = session == nullptr ? nullptr : session->link_of_consumer(mail.consumer))
    link->on_consumer_cancelled(mail.reason);
}

void Amqp10Connection::on_ack_timeout(ChannelId channel, const OverdueDelivery& overdue) {
  Session& session = *sessions_.at(channel.value);
  if (overdue.transaction != 0) return transactions().time_out(session, overdue);
  session.overdue().requeue(overdue);
}

bool Amqp10Connection::has_reply_address(const ChannelAddress& address,
                                         std::string_view reply_name) const {
  const Session* session = find_session(address);
  return session != nullptr && session->link_of_reply_name(reply_name) != nullptr;
}

bool Amqp10Connection::on_direct_reply(const ChannelAddress& address,
                                       const queue::MessageRef& message) {
  const Session* session = find_session(address);
  if (session == nullptr) return false;
  OutgoingLink* link = session->link_of_reply_name(message->routing_key());
  return link != nullptr && link->on_direct_reply(message);
}

bool Amqp10Connection::can_move() const {
  return std::ranges::all_of(sessions_, [](const auto& entry) { return entry.second->is_quiet(); });
}

void Amqp10Connection::on_leaving_loop() {
  loop().cancel_timer(std::exchange(heartbeat_timer_, {}));
  for (const auto& [channel, session] : sessions_) session->leave_loop();
}

void Amqp10Connection::on_joined_loop() {
  // The timer starts again, so the present interval would be too long.
  if (agreement().client_idle_timeout_ms != 0) send_heartbeat();
  schedule_heartbeat();
}

}  // namespace leveret::server::amqp10
