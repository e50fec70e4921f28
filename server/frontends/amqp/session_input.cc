#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/whole_publish.h"
#include "server/core/queues/paging.h"
#include "server/frontends/amqp/session.h"
#include "server/frontends/amqp/sessions.h"
#include "server/runtime/process/log_area.h"

// When a session reads, and how what it has read reaches the state machine.
namespace leveret::server {
namespace {

// Under way to queues of other loops for one publisher.
constexpr std::uint64_t kInFlightBytes = std::uint64_t{1024} * 1024;

}  // namespace

bool Session::may_read() const {
  return life_ == Life::kClosed || (!has_ended() && !input_waits() && !output_.replies_wait());
}

bool Session::input_waits() const {
  return pause_ != Pause::kNone || (gate_.holds() && !lingers()) ||
         (gate_.has_published() && paging_of(*loop_).holds_publishers()) ||
         in_flight_bytes_ > kInFlightBytes;
}

void Session::resume_reading() {
  loop_->assert_home();
  if (!input_.is_wanted() && may_read() && input_.want()) sessions_of(*loop_).events().again(id_);
}

void Session::on_event(const SocketEvents::Event& event) {
  loop_->assert_home();
  if (event.writable && output_.note_writable()) write_output();
  if (has_ended()) return;
  // What has come shows that the client lives, even if it has to wait.
  if (event.readable) last_read_ = loop_->now();
  if (input_.take_event(event) && may_read()) {
    // A session reads once a turn. Output is written between turns, so with more reads a consumer
    // of the same messages would get them late.
    read_once(/*may_wait=*/pace_.gathers());
    resume_reading();
  }
  if (is_moving()) touch_output();
  // A blocked publisher is not read, so the end of its stream would not be met before the alarm's.
  // What it has sent behind the publish that waits is for nobody: its confirms cannot reach it.
  if (input_.hung_up() && gate_.holds() && !sessions_of(*loop_).alarm().empty()) {
    end("closed by the client while it was blocked");
  }
}

bool Session::read_once(bool may_wait) {
  Sessions& sessions = sessions_of(*loop_);
  // What is read and then held takes memory.
  std::size_t most = gate_.watches() ? SocketInput::kLagReadMax : SocketInput::kReadMost;
  if (!sessions.alarm().empty()) most = SocketInput::kLagReadMin;
  const SocketInput::Read read = input_.read(*transport_, sessions.read_buffer(), most);
  if (read.bytes == 0) {
    // What was kept for the interval's end is handled before the end of the stream, which is read
    // again then.
    if (read.status == Transport::Status::kClosed && !may_wait) end("closed by the client");
    if (read.status == Transport::Status::kLost && !may_wait) end("connection lost");
    return false;
  }
  last_read_ = loop_->now();
  loop_->traffic().bytes += read.bytes;
  if (received_.times == 0 && transport_->peer().tls &&
      !transport_->peer().tls->login_name.empty() &&
      has_word(loop_->part<Users>().methods.mechanisms, "EXTERNAL")) {
    fsm_.offer_mechanism("EXTERNAL");
  }
  received_ = {received_.bytes + read.bytes, received_.times + 1};
  sessions_of(*loop_).tally().totals.sockets += {read.bytes, 1, 0, 0};
  if (may_wait && read.input.size() < ReadPace::kSmallReadBytes) {
    input_.keep(read.input);
    if (!pace_.note_early_read()) hear_input(false);
    return true;
  }
  handle_input(read.input);
  const bool drained = read.status == Transport::Status::kWait;
  if (is_open() && pace_.note_read(loop_->now(), read.bytes, drained)) {
    hear_input(false);
    read_gathered_later();
  }
  // connection.tune-ok has no answer. A client whose socket has Nagle's algorithm on would keep
  // connection.open back for the 40 ms that the kernel may wait for one.
  if (life_ == Life::kHandshake && output_.empty()) transport_->acknowledge();
  return true;
}

void Session::read_gathered_later() {
  // The connections of a loop that are gathered share their turn.
  const MonotonicMs due = (loop_->now() / pace_.interval() + 1) * pace_.interval();
  loop_->call_at(due, [id = id_](Loop& loop) {
    Session* session = sessions_of(loop).find(id);
    if (session != nullptr && session->pace_.gathers()) session->read_gathered();
  });
}

void Session::read_gathered() {
  go_on();
  // In a turn that has read much already, the bytes come by their event in a later one.
  const bool turn_is_full = loop_->traffic().bytes >= 4 * SocketInput::kReadMost;
  // The first read acknowledges packets, and so brings what the sender's kernel has held back.
  for (int i = 0; i < 2 && !turn_is_full && may_read(); ++i) {
    if (!read_once(/*may_wait=*/false)) break;
  }
  if (has_ended()) return;
  if (pace_.goes_on(loop_->now())) read_gathered_later();
  if (!pace_.gathers() || pace_.takes_early_reads() || turn_is_full) hear_input(true);
  // TLS may hold bytes of which the kernel knows nothing any more.
  if (!pace_.gathers() && transport_->buffers_input()) sessions_of(*loop_).events().again(id_);
}

void Session::hear_input(bool hear) {
  sessions_of(*loop_).events().tell_of_input(transport_->descriptor(), id_, hear);
}

void Session::handle_input(std::string_view input) {
  // The client may have sent more behind its connection.close.
  if (life_ == Life::kClosed) return input_.keep({});
  gate_.reopen();
  while (pause_ == Pause::kNone && !has_ended() && !output_.holds_request()) {
    if ((gate_.watches() || client_.channels_max >= 0) && !passes_gate(input)) break;
    if (take_whole_publish(&input)) continue;
    const std::string_view before = input;
    fsm_.resume(&input, output_.buffer(), &step_);
    if (!handle_step(step_)) break;
    // The state machine keeps nothing of a method without content, so that can be read again.
    if (pause_ == Pause::kMoveAndRepeat) input = before;
  }
  if (has_ended()) return;
  input_.keep(input);
  touch_output();
}

bool Session::take_whole_publish(std::string_view* input) {
  protocol::WholePublish publish;
  if (!protocol::cut_whole_publish(*input, fsm_.frame_max(), &publish)) return false;
  auto* channel = static_cast<Channel*>(fsm_.ready_context(publish.channel));
  if (channel == nullptr || !channel->publisher().on_whole_publish(publish)) return false;
  input->remove_prefix(publish.bytes);
  return true;
}

void Session::go_on() {
  if (has_ended()) return;
  if (!input_.kept().empty()) handle_input(input_.kept());
  resume_reading();
  touch_output();
}

void Session::go_on_later() {
  loop_->send(loop_->index(), Task([id = id_](Loop& loop) {
                if (Session* session = sessions_of(loop).find(id)) session->go_on();
              }));
}

void Session::release_input() {
  loop_->assert_home();
  if (std::exchange(pause_, Pause::kNone) != Pause::kNone) go_on_later();
}

bool Session::passes_gate(std::string_view input) {
  if (input.size() < kMethodStartBytes) return true;
  const ChannelId channel{protocol::load_u16(input.data() + 1)};
  if (begins_with<protocol::ChannelOpen>(input)) check_channel_limit(channel);
  using State = PublishGate::ChannelState;
  State state = fsm_.channel_open(channel) ? State::kInContent : State::kClosed;
  if (fsm_.ready_context(channel) != nullptr) state = State::kReady;
  const PublishGate::Verdict verdict = gate_.look(input, state);
  if (verdict == PublishGate::Verdict::kPass) return true;
  tell_of_alarm();
  if (verdict != PublishGate::Verdict::kSlowed) return false;
  if (gate_.times_slowed() == 1) {
    log_of(LogArea::kConnection)
        .info("connection {} ({}): publishes faster than the limit of {}, slowed down", name(),
              user(), gate_.slowed_by()->owner());
  }
  // The less is read at a time, the less waits here instead of with the client.
  input_.note_lag(Lag::kSlow);
  return false;
}

void Session::tokens_back() {
  loop_->assert_home();
  gate_.tokens_back();
  go_on();
}

void Session::on_alarm_changed() {
  loop_->assert_home();
  const bool alarm = !sessions_of(*loop_).alarm().empty();
  gate_.set_alarm(alarm);
  tell_of_alarm();
  if (!alarm && is_open() && gate_.has_published()) go_on_later();
}

void Session::tell_of_alarm() {
  const auto notice = is_open() ? gate_.take_notice() : PublishGate::Notice::kNone;
  if (notice == PublishGate::Notice::kNone) return;
  const std::string& reason = sessions_of(*loop_).alarm();
  const bool blocked = notice == PublishGate::Notice::kBlocked;
  if (blocked)
    log_of(LogArea::kConnection)
        .warn("connection {} ({}): publisher blocked, {}", name(), user(), reason);
  if (!client_capability("connection.blocked")) return;
  if (blocked) return write(ChannelId{0}, protocol::ConnectionBlocked{reason});
  write(ChannelId{0}, protocol::ConnectionUnblocked{});
}

void Session::check_channel_limit(ChannelId channel) {
  if (client_.channels_max < 0 || !client_.channels || !fsm_.running() ||
      fsm_.channel_open(channel) ||
      client_.channels->load(std::memory_order_relaxed) < client_.channels_max) {
    return;
  }
  fail(ChannelId{0}, protocol::make_error(protocol::ReplyCode::kNotAllowed,
                                          "number of channels opened for user '" + user() +
                                              "' has reached the maximum allowed user limit of (" +
                                              std::to_string(client_.channels_max) + ")"));
}

void Session::note_fan_out(std::size_t queues) {
  loop_->assert_home();
  constexpr std::size_t kEntriesAtOnce = 65536;
  fanned_out_ += queues;
  if (fanned_out_ < kEntriesAtOnce || pause_ != Pause::kNone) return;
  fanned_out_ = 0;
  hold_input();
  loop_->send(loop_->index(), Task([id = id_](Loop& loop) { resume_fan_out(loop, id); }));
}

void Session::resume_fan_out(Loop& loop, ConnectionId id) {
  Session* session = sessions_of(loop).find(id);
  if (session == nullptr || !session->is_open()) return;
  session->pause_ = Pause::kNone;
  if (!session->input_waits()) return session->go_on();
  session->hold_input();
  loop.call_at(loop.now() + 1, [id](Loop& later) { resume_fan_out(later, id); });
}

void Session::on_published(const PublishedMail& mail) {
  loop_->assert_home();
  const bool was_full = in_flight_bytes_ > kInFlightBytes;
  in_flight_bytes_ -= std::min(mail.bytes, in_flight_bytes_);
  if (mail.publish_seq != 0) {
    if (Channel* channel = find_channel(mail.to)) channel->on_published(mail);
  }
  if (was_full && in_flight_bytes_ <= kInFlightBytes) resume_reading();
  if (is_moving()) touch_output();
}

}  // namespace leveret::server
