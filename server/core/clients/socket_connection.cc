#include "server/core/clients/socket_connection.h"

#include <algorithm>
#include <string>

#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/paging.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// The most that one publisher may have on its way to queues of other loops.
constexpr std::uint64_t kInFlightBytes = std::uint64_t{1024} * 1024;
// A client that works with queues of several loops has to settle somewhere.
constexpr int kMovesMax = 2;
constexpr MonotonicMs kBuffersKeptMs = 250;

}  // namespace

SocketConnection::SocketConnection(Loop& loop, ConnectionId id, ConnectionKind kind,
                                   std::unique_ptr<Transport> transport)
    : Connection(loop, id, kind),
      output_(settings().limits.output_buffer_bytes),
      transport_(std::move(transport)),
      pace_(settings().limits.read_interval_ms),
      deadline_(loop.now() + settings().limits.handshake_timeout_ms),
      last_read_(loop.now()),
      last_write_(loop.now()) {}

void SocketConnection::start() {
  loop_->assert_home();
  log_event("accepted");
  if (watch_socket()) resume_reading();
}

bool SocketConnection::watch_socket() {
  if (connections_of(*loop_).events().watch(transport_->descriptor(), id())) return true;
  end("its socket cannot be watched");
  return false;
}

void SocketConnection::log_event(std::string_view text) const {
  loop_->assert_home();
  log_of(LogArea::kConnection).info("connection {}: {}", name(), text);
}

void SocketConnection::linger(Phase phase, MonotonicMs time) {
  loop_->assert_home();
  enter_phase(phase);
  pause_ = Pause::kNone;
  deadline_ = loop_->now() + time;
  touch_output();
}

void SocketConnection::end(const char* reason) {
  loop_->assert_home();
  if (has_ended()) return;
  finish();
  if (const std::string problem = transport_->problem(); problem.empty()) {
    log_event(reason);
  } else {
    log_of(LogArea::kConnection).warn("connection {}: {}", name(), problem);
  }
  transport_->close();
  output_.queue().release();
  account_output();
}

void SocketConnection::end_if_hung_up() {
  if (input_.hung_up()) end("closed by the client while its requests were waiting");
}

ConnectionState SocketConnection::report_common() {
  published_since_report_ = false;
  ConnectionState state;
  state.id = id();
  state.loop = loop_->index();
  state.peer = peer();
  state.user = client().user();
  state.vhost = client().vhost_name();
  state.kind = kind();
  const PublishThrottle& throttle = client().throttle();
  if (throttle.holds()) state.flow = "flow";
  if (!connections_of(*loop_).alarm().empty())
    state.flow = throttle.is_blocked() ? "blocked" : "blocking";
  state.created_at = created_at_;
  state.counts[Count::kReceivedBytes] = received_.bytes;
  state.counts[Count::kSentBytes] = sent_.bytes;
  state.reads = received_.times;
  state.writes = sent_.times;
  state.output_bytes = output_.size();
  return state;
}

// Reading.

bool SocketConnection::may_read() const {
  return phase() == Phase::kClosed || (!has_ended() && !input_waits() && !output_.replies_wait());
}

bool SocketConnection::input_waits() const {
  const PublishThrottle& throttle = client().throttle();
  return pause_ != Pause::kNone || (throttle.holds() && !lingers()) ||
         (throttle.has_published() && paging_of(*loop_).holds_publishers()) ||
         (fills_backlog_ && paging_of(*loop_).writes_backlog()) ||
         (adds_replies_ && is_open() && replies_exceed_budget()) ||
         in_flight_bytes_ > kInFlightBytes;
}

void SocketConnection::resume_reading() {
  loop_->assert_home();
  if (!input_.is_wanted() && may_read() && input_.want())
    connections_of(*loop_).events().again(id());
}

void SocketConnection::on_event(const SocketEvents::Event& event) {
  loop_->assert_home();
  if (event.writable && output_.note_writable()) write_output();
  if (has_ended()) return;
  // Input shows that the client is alive, even if that input has to wait.
  if (event.readable) last_read_ = loop_->now();
  if (input_.take_event(event) && may_read()) {
    // One read for each loop iteration. Output is written between iterations, so more reads would
    // delay the consumers of the same messages.
    read_once(/*may_wait=*/pace_.gathers());
    resume_reading();
  }
  if (is_moving()) touch_output();
  // A blocked publisher is not read, so the end of its stream would be noticed only after the
  // alarm. The rest of its input can be dropped, because no confirm can reach it.
  if (input_.hung_up() && client().throttle().holds() && !connections_of(*loop_).alarm().empty())
    end("closed by the client while it was blocked");
}

bool SocketConnection::read_once(bool may_wait) {
  LoopConnections& connections = connections_of(*loop_);
  // What is read and then held takes memory.
  std::size_t most =
      client().throttle().watches() ? SocketInput::kLagReadMax : SocketInput::kReadMost;
  if (!connections.alarm().empty()) most = SocketInput::kLagReadMin;
  const SocketInput::Read read = input_.read(*transport_, connections.read_buffer(), most);
  if (read.bytes == 0) {
    // Input that was kept for the next batch comes first. The end of the stream is read again then.
    if (read.status == Transport::Status::kClosed && !may_wait) end("closed by the client");
    if (read.status == Transport::Status::kLost && !may_wait) end("connection lost");
    return false;
  }
  last_read_ = loop_->now();
  loop_->traffic().bytes += read.bytes;
  received_ = {received_.bytes + read.bytes, received_.times + 1};
  connections.counters().totals.sockets += {read.bytes, 1, 0, 0};
  if (may_wait && read.input.size() < ReadPace::kSmallReadBytes) {
    input_.keep(read.input);
    if (!pace_.note_early_read()) enable_read_events(false);
    return true;
  }
  process(read.input);
  const bool drained = read.status == Transport::Status::kWait;
  if (is_open() && pace_.note_read(loop_->now(), read.bytes, drained)) {
    enable_read_events(false);
    read_batch_later();
  }
  // A step of the handshake may have no answer, like connection.tune-ok. With Nagle's algorithm,
  // the client would then hold the next step back for the 40 ms that the kernel waits for an
  // answer.
  if (phase() == Phase::kHandshake && output_.empty()) transport_->acknowledge();
  return true;
}

void SocketConnection::read_batch_later() {
  // All batching connections of a loop are read in the same iteration.
  const MonotonicMs due = (loop_->now() / pace_.interval() + 1) * pace_.interval();
  loop_->call_at(due, [id = id()](Loop& loop) {
    auto* self = connections_of(loop).find_as<SocketConnection>(id);
    if (self != nullptr && self->pace_.gathers()) self->read_batch();
  });
}

void SocketConnection::read_batch() {
  go_on();
  // If this iteration has read much already, an event brings the bytes in a later one.
  const bool loop_is_busy = loop_->traffic().bytes >= 4 * SocketInput::kReadMost;
  // The first read acknowledges packets, and so brings what the sender's kernel has held back.
  for (int i = 0; i < 2 && !loop_is_busy && may_read(); ++i) {
    if (!read_once(/*may_wait=*/false)) break;
  }
  if (has_ended()) return;
  // A publisher that has fallen silent may be waiting for its confirms.
  if (!pace_.has_counted() && window_.has_pending()) journal_of(*loop_).hurry();
  if (pace_.goes_on(loop_->now())) read_batch_later();
  if (!pace_.gathers() || pace_.takes_early_reads() || loop_is_busy) enable_read_events(true);
  // TLS may hold bytes that the kernel no longer reports.
  if (!pace_.gathers() && transport_->buffers_input()) connections_of(*loop_).events().again(id());
}

void SocketConnection::enable_read_events(bool enable) {
  connections_of(*loop_).events().tell_of_input(transport_->descriptor(), id(), enable);
}

void SocketConnection::process(std::string_view input) {
  // The client may have sent more after its request to close.
  if (phase() == Phase::kClosed) return input_.keep({});
  client().throttle().reopen();
  TurnJournal& journal = journal_of(*loop_);
  const std::size_t earlier_confirms = journal.confirms_of_turn();
  const std::size_t earlier_output = output_.size();
  const bool patient = is_patient();
  fills_backlog_ = adds_replies_ = false;
  input = handle_input(input);
  if (has_ended()) return;
  if (pause_ != Pause::kNone || output_.size() != earlier_output) pace_.note_answer();
  // A commit pauses the input, and its client always waits.
  if (patient && pause_ == Pause::kNone) journal.note_patient(earlier_confirms);
  input_.expect(*transport_, input.empty() || !is_open() ? 0 : missing_bytes(input));
  input_.keep(input);
  touch_output();
}

bool SocketConnection::is_patient() const {
  if (pace_.interval() == 0) return false;
  if (!pace_.gathers())
    return window_.has_paused(loop_->now()) || (input_.is_slowed() && window_.is_half_free());
  // The window has to cover the sync itself as well.
  return window_.is_pipelined() && pace_.lasts(window_.width(), 2 * GroupCommit::kSpacingMs);
}

void SocketConnection::note_lag(Lag lag) {
  if (lag == Lag::kUnconsumed) {
    fills_backlog_ = true;
  } else if (!pace_.gathers()) {
    // Batched reads already leave the loop time for consumers.
    input_.note_lag(lag);
  }
}

void SocketConnection::go_on() {
  if (has_ended()) return;
  if (!input_.kept().empty()) process(input_.kept());
  resume_reading();
  touch_output();
}

// Backpressure on a publisher.

bool SocketConnection::passes_throttle(PublishThrottle::Verdict verdict) {
  if (verdict == PublishThrottle::Verdict::kPass) return true;
  report_alarm();
  if (verdict != PublishThrottle::Verdict::kSlowed) return false;
  if (const PublishThrottle& throttle = client().throttle(); throttle.times_slowed() == 1) {
    log_of(LogArea::kConnection)
        .info("connection {} ({}): publishes faster than the limit of {}, slowed down", name(),
              client().user(), throttle.slowed_by()->owner());
  }
  // Smaller reads leave more of the waiting input with the client.
  input_.note_lag(Lag::kSlow);
  return false;
}

void SocketConnection::on_alarm_changed() {
  loop_->assert_home();
  const bool alarm = !connections_of(*loop_).alarm().empty();
  client().throttle().set_alarm(alarm);
  report_alarm();
  if (!alarm && is_open() && client().throttle().has_published()) go_on_later();
}

void SocketConnection::report_alarm() {
  using Notice = PublishThrottle::Notice;
  const Notice notice = is_open() ? client().throttle().take_notice() : Notice::kNone;
  if (notice == Notice::kNone) return;
  const std::string& reason = connections_of(*loop_).alarm();
  if (notice == Notice::kBlocked) {
    log_of(LogArea::kConnection)
        .warn("connection {} ({}): publisher blocked, {}", name(), client().user(), reason);
  }
  send_blocked(notice == Notice::kBlocked, reason);
}

void SocketConnection::note_fan_out(std::size_t queues) {
  loop_->assert_home();
  constexpr std::size_t kEntriesAtOnce = 65536;
  constexpr std::size_t kManyQueues = 8;
  if (queues >= kManyQueues) pace_.note_unhurried();
  fanned_out_ += queues;
  if (fanned_out_ < kEntriesAtOnce || pause_ != Pause::kNone) return;
  fanned_out_ = 0;
  hold_input();
  loop_->send(loop_->index(), Task([id = id()](Loop& loop) { resume_fan_out(loop, id); }));
}

void SocketConnection::resume_fan_out(Loop& loop, ConnectionId id) {
  auto* self = connections_of(loop).find_as<SocketConnection>(id);
  if (self == nullptr || !self->is_open()) return;
  self->pause_ = Pause::kNone;
  if (!self->input_waits()) return self->go_on();
  self->hold_input();
  loop.call_at(loop.now() + 1, [id](Loop& later) { resume_fan_out(later, id); });
}

void SocketConnection::on_published(const PublishedMail& mail) {
  loop_->assert_home();
  const bool was_full = in_flight_bytes_ > kInFlightBytes;
  in_flight_bytes_ -= std::min(mail.bytes, in_flight_bytes_);
  if (mail.publish_seq != 0) {
    window_.note_outcome(loop_->now());
    on_publish_outcome(mail);
  }
  if (was_full && in_flight_bytes_ <= kInFlightBytes) resume_reading();
  if (is_moving()) touch_output();
}

// Writing.

void SocketConnection::flush() {
  loop_->assert_home();
  dirty_ = false;
  if (has_ended()) return;
  write_collected();
  write_output();
  if (is_moving()) try_move();
}

bool SocketConnection::try_write() {
  if (output_.waits_for_socket()) return true;
  // The journal records that an answer relies on are written before the answer.
  TurnJournal& journal = journal_of(*loop_);
  if (journal.write()) output_.rely_on_journal(false);
  if (output_.relies_on_journal()) {
    journal.when_written([id = id()](Loop& loop) {
      if (auto* self = connections_of(loop).find_as<SocketConnection>(id)) self->touch_output();
    });
    return true;
  }
  const Transport::Result written = output_.write(*transport_);
  if (written.bytes > 0) {
    last_write_ = loop_->now();
    sent_ = {sent_.bytes + written.bytes, sent_.times + 1};
    connections_of(*loop_).counters().totals.sockets += {0, 0, written.bytes, 1};
  }
  return written.status != Transport::Status::kLost;
}

// Output is written at once while the socket takes it, so that a fast consumer is never paused. A
// queue is in the middle of a command here, so an error is left for the end of the iteration.
void SocketConnection::write_early() {
  try_write();
  account_output();
  output_.review_limit();
  // One queue may go on delivering for a long time, and the process may be paused meanwhile.
  queues_of(*loop_).check_lease();
}

void SocketConnection::write_output() {
  if (!try_write()) return end("connection lost");
  account_output();
  const ClientOutput::Drained drained = output_.drained();
  if (drained.requests) go_on_later();
  resume_reading();
  for (const auto& [queue, consumer] : drained.consumers) {
    if (QueueHost* host = queues_of(*loop_).find(queue)) host->resume(consumer, kPausedByOutput);
  }
  output_.pay_credits([this](const CreditMail& credit) { loop_->send(credit.queue.loop, credit); });
}

// Timeouts.

void SocketConnection::on_tick() {
  loop_->assert_home();
  // A slow sender of a large request must not look silent.
  input_.expect(*transport_, 0);
  const bool is_overdue = loop_->now() >= deadline_;
  if (lingers()) {
    if (is_overdue) end("closed, the client did not answer");
    return;
  }
  if (phase() == Phase::kHandshake) {
    // The socket is not read while the login waits. Ending the connection drops that work.
    if (pause_ == Pause::kAnswer && client().vhost() == nullptr && input_.hung_up())
      return end("closed by the client during its login");
    if (is_overdue) {
      log_of(LogArea::kConnection).warn("connection {}: handshake took too long", name());
      end("handshake timeout");
    }
    return;
  }
  access_monitor().on_tick();
  if (is_open()) review_memory();
  if (has_ended()) return;
  if (client().throttle().tick()) go_on_later();
  // A fleet has many idle connections, and each buffer takes at least 512 bytes.
  if (loop_->now() - std::max(last_read_, last_write_) >= kBuffersKeptMs) {
    if (output_.empty()) output_.queue().release();
    input_.release_if_empty();
  }
  check_heartbeats();
}

void SocketConnection::check_heartbeats() {
  const MonotonicMs now = loop_->now();
  const MonotonicMs interval = heartbeat_interval_ms();
  // The end of a blocked publisher's stream may wait behind data that it could not send. If that
  // client has died, its kernel answers a heartbeat with a reset.
  constexpr MonotonicMs kBlockedProbeMs = 5000;
  const bool is_blocked = client().throttle().holds() && client().throttle().is_blocked();
  const bool due = interval == 0 ? is_blocked && now - last_write_ >= kBlockedProbeMs
                                 : now - last_write_ >= interval / 2;
  if (due && output_.empty()) send_heartbeat();
  if (interval == 0) return;
  // The client's heartbeats may be unread because reading is paused. If the cause is its own
  // pending output, then taking some of that output shows that it is alive.
  if (!input_.is_wanted()) last_read_ = input_waits() ? now : std::max(last_read_, last_write_);
  if (now - last_read_ >= interval * 5 / 2) on_heartbeats_missed();
}

void SocketConnection::on_heartbeats_missed() {
  log_of(LogArea::kConnection)
      .warn("connection {} ({}): missed heartbeats from client, timeout: {}s", name(),
            client().user(), heartbeat_interval_ms() / 1000);
  end("missed heartbeats");
}

void SocketConnection::extend_deadlines(MonotonicMs time) {
  loop_->assert_home();
  const MonotonicMs now = loop_->now();
  last_read_ = std::min(last_read_ + time, now);
  deadline_ += time;
  // A connection that was accepted a moment ago has not lost that time.
  if (phase() == Phase::kHandshake)
    deadline_ = std::min<MonotonicMs>(deadline_, now + settings().limits.handshake_timeout_ms);
}

// Moving to another loop.

bool SocketConnection::move_towards(std::uint16_t loop, bool repeat_request) {
  loop_->assert_home();
  if (loop == loop_->index() || moves_ >= kMovesMax || is_moving() || !is_idle()) return false;
  // A request that has waited for the auth service is no longer in the input, so it cannot repeat.
  if (repeat_request && client().identity().source == Identity::Source::kService) return false;
  pause_ = repeat_request ? Pause::kMoveAndRepeat : Pause::kMove;
  move_to_ = loop;
  // The request may have been held back while a read was already wanted.
  input_.withdraw();
  touch_output();
  return true;
}

void SocketConnection::try_move() {
  // What is still under way has to arrive first. on_published() and the socket lead here again.
  if (in_flight_bytes_ > 0 || !output_.empty() || waits_to_write() || input_.is_wanted() ||
      dirty_ || has_ended())
    return;
  if (!is_idle()) return release_input();
  ++moves_;
  pace_.stop(loop_->now());
  on_leaving_loop();
  Loop& from = *loop_;
  const auto self = std::static_pointer_cast<SocketConnection>(connections_of(from).take(id()));
  connections_of(from).events().forget(transport_->descriptor());
  from.send(move_to_, Task([self](Loop& loop) { self->arrive(loop); }));
}

void SocketConnection::arrive(Loop& loop) {
  loop_ = &loop;
  input_.change_loop();
  connections_of(loop).add(shared_from_this());
  if (!watch_socket()) return;
  log_of(LogArea::kConnection).debug("connection {}: moved to loop {}", name(), loop.index());
  if (transport_->buffers_input()) connections_of(loop).events().again(id());
  if (!client().find_vhost_again())
    return close_by_server(vhost_removed_error(client().vhost_name()));
  access_monitor().refresh();
  on_joined_loop();
  // An alarm or a shutdown may have been announced while this connection was between two loops.
  on_alarm_changed();
  if (loop.loops().stopping()) return close_by_server(shutdown_error());
  pause_ = Pause::kNone;
  go_on();
}

}  // namespace leveret::server
