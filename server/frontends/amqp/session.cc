#include "server/frontends/amqp/session.h"

#include <algorithm>
#include <utility>

#include "config/model/refusals.h"
#include "protocol/frame_encoder.h"
#include "protocol/whole_publish.h"
#include "server/core/auth/token.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/message_frames.h"
#include "server/frontends/amqp/publish_gate.h"
#include "server/frontends/amqp10/shared_port.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// A client that was sent connection.close-ok has as long to take it, with all that is before it, as
// RabbitMQ gives it: its heartbeat interval, and no longer than this.
constexpr MonotonicMs kLastOutputMs = 30'000;

// A publish waits too, so that it cannot overtake a dead letter.
bool waits_for_rejections(std::string_view input) {
  if (input.size() < kMethodStartBytes) return !input.empty();
  return !begins_with<protocol::BasicAck>(input) && !begins_with<protocol::BasicNack>(input) &&
         !begins_with<protocol::BasicReject>(input);
}

protocol::ServerOffer with_frame_max(protocol::ServerOffer offer,
                                     std::optional<std::uint32_t> frame_max) {
  offer.frame_max = frame_max.value_or(offer.frame_max);
  return offer;
}

}  // namespace

Session::Session(Loop& loop, ConnectionId id, std::unique_ptr<Transport> transport,
                 ConnectionKind kind, std::optional<std::uint32_t> offered_frame_max)
    : SocketConnection(loop, id, kind, std::move(transport)),
      fsm_(with_frame_max(settings().offer, offered_frame_max)) {
  fsm_.admit_channels_with([this] { return admit_channel(); });
  // An auth service may take tokens as passwords, too.
  if (const Users& users = loop.part<Users>(); users.issuer || users.service)
    fsm_.allow_secret_bytes(static_cast<std::uint32_t>(Token::kBytesMax));
}

void Session::describe_handshake(ConnectionState* state) const {
  loop_->assert_home();
  state->protocol = kAmqp091;
  state->mechanism = handshake_.mechanism();
  state->client_properties = fsm_.client_properties().bytes();
  state->frame_max = fsm_.frame_max();
  state->channel_max = fsm_.channel_max();
  state->heartbeat_s = fsm_.heartbeat_s();
}

std::optional<ConnectionState> Session::report() {
  loop_->assert_home();
  if (!is_open()) return std::nullopt;
  ConnectionState state = report_common();
  describe_handshake(&state);
  state.channels = channels_.report();
  return state;
}

std::string_view Session::handle_input(std::string_view input) {
  if (phase() == Phase::kHandshake) {
    if (!has_chosen_protocol_ && !keeps_client(input)) return input;
    handshake_.on_input();
  }
  while (accepts_requests()) {
    if (has_pending_rejections() && waits_for_rejections(input)) [[unlikely]] {
      fence_rejections([] {});
      continue;
    }
    if (client().throttle().watches() && !passes_gate(input)) break;
    if (take_whole_publish(&input)) continue;
    const std::string_view before = input;
    fsm_.resume(&input, output_.buffer(), &step_);
    if (!handle_step(step_)) break;
    // The state machine keeps nothing of a method without content, so that can be read again.
    if (is_paused(Pause::kRepeat)) input = before;
  }
  return input;
}

bool Session::keeps_client(std::string_view input) {
  using amqp10::HeaderMatch;
  HeaderMatch match = amqp10::match_header(input);
  if (match == HeaderMatch::kYes && !settings().amqp10.enabled) {
    log_of(LogArea::kConnection)
        .warn("connection {}: the client speaks AMQP 1.0, but the setting amqp10 is off", name());
    match = HeaderMatch::kNo;
  }
  if (match == HeaderMatch::kYes) hand_over(amqp10::make_connection({*this}), input);
  has_chosen_protocol_ = match == HeaderMatch::kNo;
  return has_chosen_protocol_;
}

std::size_t Session::missing_bytes(std::string_view rest) const {
  if (rest.size() < protocol::kFrameHeaderBytes ||
      rest[0] != static_cast<char>(protocol::FrameType::kBody))
    return 0;
  const std::size_t frame = protocol::load_u32(rest.data() + 3) + protocol::kFrameOverhead;
  return frame - std::min(frame, rest.size());
}

bool Session::passes_gate(std::string_view input) {
  if (input.size() < kMethodStartBytes) return true;
  const ChannelId channel{protocol::load_u16(input.data() + 1)};
  GateChannel state = fsm_.channel_open(channel) ? GateChannel::kInContent : GateChannel::kClosed;
  if (fsm_.ready_context(channel) != nullptr) state = GateChannel::kReady;
  return passes_throttle(admit_frame(client().throttle(), input, state));
}

std::size_t Session::look_ahead(Buffer& input, std::size_t from) {
  if (find_consumer_method(input.view(), &from))
    client().throttle().gate()->note_consumer_behind(from);
  return from;
}

ErrorResult Session::admit_channel() {
  if (!is_open()) return std::nullopt;
  if (!client().is_at_channel_limit()) return client().objects().add(Held::kChannels);
  return protocol::make_error(protocol::ReplyCode::kNotAllowed,
                              "number of channels opened for user '" + client().user() +
                                  "' has reached the maximum allowed user limit of (" +
                                  std::to_string(client().channels_max()) + ")");
}

bool Session::take_whole_publish(std::string_view* input) {
  protocol::WholePublish publish;
  if (!protocol::cut_whole_publish(*input, fsm_.frame_max(), &publish)) return false;
  auto* channel = static_cast<Channel*>(fsm_.ready_context(publish.channel));
  if (channel == nullptr || !channel->publisher().on_whole_publish(publish)) return false;
  input->remove_prefix(publish.bytes);
  return true;
}

bool Session::handle_step(protocol::ConnectionStep& step) {
  bool goes_on = true;
  try_with_permissions([&] { goes_on = dispatch_step(step); }, [&] { return plan_retry(step); });
  return goes_on;
}

[[gnu::always_inline]] inline bool Session::dispatch_step(protocol::ConnectionStep& step) {
  using Kind = protocol::ConnectionStep::Kind;
  switch (step.kind) {
    case Kind::kNeedMore:
      return false;
    case Kind::kContinue:
      return true;
    case Kind::kChannelMethod:
      static_cast<Channel*>(step.context)->on_method(step.class_id, step.method_id, step.args);
      return true;
    case Kind::kContentHeader:
      static_cast<Channel*>(step.context)
          ->publisher()
          .on_content_header(step.header, step.content_complete);
      return true;
    case Kind::kContentBody:
      static_cast<Channel*>(step.context)
          ->publisher()
          .on_content_body(step.body, step.content_complete);
      return true;
    case Kind::kAuthenticate:
      handshake_.log_in(step.mechanism, step.response);
      return true;
    case Kind::kOpen:
      handshake_.open_vhost(step.vhost);
      return true;
    case Kind::kUpdateSecret:
      handshake_.update_secret(step.response);
      return true;
    case Kind::kChannelOpened:
      fsm_.set_context(step.channel, &channels_.open(step.channel));
      return true;
    case Kind::kChannelClosing:
      close_channel(step.channel);
      return true;
    case Kind::kChannelClosed:
      return true;
    case Kind::kConnectionClosing:
      write_confirms();
      close_gracefully([this] { answer_close(); });
      return true;
    case Kind::kFailed:
      connection_failed(step.error);
      return true;
    case Kind::kBadHeader:
      log_of(LogArea::kConnection).warn("connection {}: not an AMQP 0-9-1 client, refused", name());
      flush();
      end("bad protocol header");
      return false;
    case Kind::kClosed:
      flush();
      end("closed");
      return false;
  }
  return false;
}

PermissionRetry Session::plan_retry(const protocol::ConnectionStep& step) {
  // The step has one view that counts, into input which is gone by then.
  const auto view_of = [](auto& of) -> auto& {
    using Kind = protocol::ConnectionStep::Kind;
    if (of.kind == Kind::kOpen) return of.vhost;
    if (of.kind == Kind::kContentHeader) return of.header.properties;
    return of.args;
  };
  const auto repeat = [this, view_of, step, bytes = std::string(view_of(step))] {
    protocol::ConnectionStep again = step;
    view_of(again) = bytes;
    if (!is_open() || channels_.find(step.channel) != nullptr) handle_step(again);
  };
  if (!may_refuse_unchecked(step)) return {repeat};
  return {repeat, [this, step] { refuse_unchecked(step); }};
}

bool Session::may_refuse_unchecked(const protocol::ConnectionStep& step) {
  if (!is_open()) return true;
  Channel* channel = channels_.find(step.channel);
  // Closing the channel could delete an auto-delete queue, or use up a delivery limit.
  if (kind() != ConnectionKind::kClient || channel == nullptr ||
      !channel->consumers().all().empty() || channel->has_reply_consumer() ||
      !channel->consumers().unacked().empty()) {
    return false;
  }
  // Without confirms, a publisher would not know which messages to send again.
  return step.kind != protocol::ConnectionStep::Kind::kContentHeader ||
         channel->publisher().mode() != Publisher::Mode::kPlain;
}

void Session::refuse_unchecked(const protocol::ConnectionStep& step) {
  if (!is_open()) {
    return fail(ChannelId{0},
                protocol::make_error(protocol::ReplyCode::kNotAllowed, kAuthUnavailableText,
                                     protocol::ConnectionOpen::class_id,
                                     protocol::ConnectionOpen::method_id));
  }
  Channel* channel = channels_.find(step.channel);
  if (channel == nullptr) return;
  const auto error =
      protocol::make_error(protocol::ReplyCode::kAccessRefused, kAuthUnavailableText);
  if (step.kind != protocol::ConnectionStep::Kind::kContentHeader) return channel->fail(error);
  channel->publisher().refuse_publish(error, step.content_complete);
}

void Session::close_channel(ChannelId id) {
  LoopSet loops;
  if (Channel* channel = channels_.find(id)) {
    channel->publisher().write_confirms();
    channel->clean_up(&loops);
  }
  fence_returned(loops, [this, id] {
    fsm_.channel_close_finished(id, output_.buffer());
    channels_.remove(id);
  });
}

// The socket stays open until the client has closed it: with something unread in it, which may come
// at any time, the kernel would drop what the client has not taken yet. Nor is its end told before:
// Go's client would take that for a lost connection.
void Session::answer_close() {
  // Confirms that are still to come are for nobody.
  channels_.clear();
  fsm_.connection_close_finished(output_.buffer());
  const MonotonicMs interval = heartbeat_interval_ms();
  linger(Phase::kClosed, interval == 0 ? kLastOutputMs : std::min(interval, kLastOutputMs));
}

void Session::connection_failed(const protocol::AmqpError& error) {
  const std::string& user = client().user();
  log_of(LogArea::kConnection)
      .log(is_interrupted() ? spdlog::level::info : spdlog::level::err, "connection {} ({}): {}",
           name(), user.empty() ? "not logged in" : user, error.text);
  linger(phase() == Phase::kHandshake ? Phase::kRefused : Phase::kFailed);
}

void Session::fail(ChannelId channel, protocol::AmqpError error) {
  loop_->assert_home();
  if (error.scope == protocol::ErrorScope::kConnection) {
    if (fsm_.closing()) return;
    fsm_.fail_connection(error, output_.buffer());
    connection_failed(error);
    return;
  }
  if (!fsm_.channel_open(channel)) return;
  log_of(LogArea::kConnection)
      .warn("connection {} ({}), channel {}: {}", name(), client().user(), channel.value,
            error.text);
  if (Channel* gone = channels_.find(channel)) {
    gone->publisher().write_confirms();
    LoopSet loops;
    gone->clean_up(&loops);
  }
  hold_output_for_deletions();
  fsm_.fail_channel(channel, error, output_.buffer());
  channels_.remove(channel);
  touch_output();
  // What was held may be for nobody now, and the peer's answer stand behind it.
  if (client().throttle().holds()) go_on_later();
}

void Session::close_by_server(const protocol::AmqpError& error) {
  loop_->assert_home();
  if (phase() == Phase::kHandshake || phase() == Phase::kRefused)
    return end("closed by the server");
  if (!is_open()) return;
  write_confirms();
  fail(ChannelId{0}, error);
  // The close must go out, and its answer be read, even while publishers are blocked.
  resume_reading();
  flush();
}

void Session::write_confirms(bool all) {
  const std::size_t size_before = output_.size();
  channels_.write_confirms(all);
  output_.note_unasked(size_before);
}

void Session::send_blocked(bool blocked, const std::string& reason) {
  if (!client_capability("connection.blocked")) return;
  if (blocked) return write(ChannelId{0}, protocol::ConnectionBlocked{reason});
  write(ChannelId{0}, protocol::ConnectionUnblocked{});
}

void Session::send_heartbeat() {
  protocol::write_heartbeat(output_.buffer());
  touch_output();
}

void Session::on_publish_outcome(const PublishedMail& mail) {
  if (Channel* channel = channels_.find(mail.to)) channel->on_published(mail);
}

// RabbitMQ's text, with the delivery named inside it: a reply text that is too long is cut at the
// end.
void Session::on_ack_timeout(ChannelId channel, const OverdueDelivery& overdue) {
  loop_->assert_home();
  const auto& [timeout_ms, tag, queue] = overdue.watch;
  const std::string text = fmt::format(
      "delivery acknowledgement on channel {} timed out. Timeout value used: {} ms. This timeout "
      "value can be configured, see consumers doc guide to learn more. Delivery tag {}, {}, "
      "queue '{}'",
      channel.value, timeout_ms, overdue.delivery_tag,
      tag.empty() ? "basic.get" : "consumer '" + tag + "'", queue);
  // This ends only the channel's consumers, and the connection stays open.
  note_forced_out();
  fail(channel, config::precondition_error(text));
  note_forced_out(false);
}

ClientConsumers* Session::consumers_of(const ChannelAddress& address) {
  loop_->assert_home();
  Channel* channel = channels_.find(address);
  return channel == nullptr ? nullptr : &channel->consumers();
}

bool Session::has_reply_address(const ChannelAddress& address, std::string_view name) const {
  loop_->assert_home();
  const Channel* channel = channels_.find(address);
  return channel != nullptr && channel->reply_name() == name;
}

bool Session::on_direct_reply(const ChannelAddress& address, const queue::MessageRef& message) {
  loop_->assert_home();
  Channel* channel = channels_.find(address);
  return channel != nullptr && channel->on_direct_reply(message);
}

Channel* find_channel(const Loop& loop, const ChannelAddress& address) {
  auto* session = connections_of(loop).find_as<Session>(address.connection);
  return session == nullptr ? nullptr : session->channels().find(address);
}

queue::MessageRef Session::read_relayed(std::string_view* bytes) const {
  return read_relayed_frames(bytes);
}

}  // namespace leveret::server
