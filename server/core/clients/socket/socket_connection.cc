#include "server/core/clients/socket/socket_connection.h"

#include <algorithm>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string>
#include <sys/socket.h>

#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/publish/vhost_quota.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"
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
      reader_(*this, *transport_, settings().limits.read_interval_ms) {}

SocketConnection::SocketConnection(const Predecessor& predecessor)
    : Connection(predecessor.connection.loop(), predecessor.connection.id(),
                 predecessor.connection.kind()),
      output_(settings().limits.output_buffer_bytes),
      transport_(predecessor.connection.transport_),
      reader_(*this, *transport_, settings().limits.read_interval_ms),
      received_(predecessor.connection.received_) {
  watchdog_.adopt_deadline(predecessor.connection.watchdog_);
}

void SocketConnection::hand_over(const std::shared_ptr<SocketConnection>& successor,
                                 std::string_view input) {
  finish();
  transport_->socket().unwatch();
  connections_of(*loop_).add(successor);
  successor->watch_socket();
  if (transport_->buffers_input()) transport_->socket().read_again();
  successor->process(input);
  successor->resume_reading();
}

void SocketConnection::start() {
  loop_->assert_home();
  watch_socket();
  resume_reading();
}

void SocketConnection::watch_socket() {
  transport_->socket().watch(*loop_, [this](Socket::Ready what) { on_ready(what); });
}

void SocketConnection::log_event(std::string_view text) const {
  loop_->assert_home();
  log_of(LogArea::kConnection).info("connection {}: {}", name(), text);
}

void SocketConnection::linger(Phase phase, MonotonicMs time) {
  loop_->assert_home();
  enter_phase(phase);
  end_all_pauses();
  if (phase == Phase::kFailed) hold_output_for_deletions();
  watchdog_.linger_until(loop_->clock().now_ms() + time);
  touch_output();
}

void SocketConnection::end(const char* reason) {
  loop_->assert_home();
  if (has_ended()) return;
  if (std::exchange(output_holds_, 0) > 0) try_write();
  end_without_closing(reason);
  transport_->close();
}

std::function<void()> SocketConnection::end_and_close_later(const char* reason) {
  loop_->assert_home();
  end_without_closing(reason);
  transport_->socket().unwatch();
  return [transport = transport_] { transport->close(); };
}

void SocketConnection::end_without_closing(const char* reason) {
  finish();
  drop_output();
  if (const std::string problem = transport_->problem(); problem.empty()) {
    if (received_.bytes > 0) log_event(reason);
  } else {
    log_of(LogArea::kConnection).warn("connection {}: {}", name(), problem);
  }
  reader_.stop_batching();
  account_output();
}

void SocketConnection::end_if_unsent() {
  loop_->assert_home();
  if (!unsent().empty()) flush();
  if (!unsent().empty()) end("closed by the server");
}

void SocketConnection::drop_output() {
  // After the first loss, the transport still describes bytes that the output no longer has.
  UnsentDeliveries::Unsent lost =
      unsent().take(output_.is_lost() ? 0 : transport_->sent_ahead(),
                    [this](std::string_view* bytes) { return read_relayed(bytes); });
  output_.release();
  output_.lose();
  if (lost.replies > 0) {
    discard(*client().vhost(), "",
            {.count = lost.replies,
             .because = is_forced_out() ? kForcedOutUnsent : kConsumerHasLeft.because,
             .can_be_kept = false});
  }
  if (lost.deliveries.empty()) return;
  // A queue must see the ack of a message before the message comes back.
  settle_written();
  give_back(*loop_, std::move(lost.deliveries), is_forced_out() ? client().vhost_name() : "");
}

bool SocketConnection::has_hung_up() const {
  loop_->assert_home();
  return output_.is_lost() || reader_.has_seen_end() ||
         transport_->socket().state() >= Socket::State::kClosedByPeer;
}

std::uint64_t SocketConnection::undelivered_bytes() const {
  loop_->assert_home();
  const std::uint64_t end =
      std::min(output_mark_, sent_.bytes + output_.size()) + transport_->socket().unsent_bytes();
  return end - std::min(end, sent_.bytes);
}

void SocketConnection::end_if_hung_up() {
  if (!has_hung_up()) return;
  waiting_input_.look_at_rest();
  end("closed by the client while its requests were waiting");
}

void SocketConnection::enable_tcp_keep_alive(int idle_s) {
  loop_->assert_home();
  constexpr int kProbes = 3;
  constexpr int kKernelIdleMaxS = 32767;
  const auto set = [this](int level, int option, int value) {
    ::setsockopt(transport_->descriptor(), level, option, &value, sizeof value);
  };
  // A tunnel from another node has its own settings.
  int is_enabled = 0;
  socklen_t size = sizeof is_enabled;
  ::getsockopt(transport_->descriptor(), SOL_SOCKET, SO_KEEPALIVE, &is_enabled, &size);
  if (is_enabled != 0) return;
  set(IPPROTO_TCP, TCP_KEEPIDLE, std::min(idle_s, kKernelIdleMaxS));
  set(IPPROTO_TCP, TCP_KEEPINTVL, std::max(idle_s / 2 / kProbes, 1));
  set(IPPROTO_TCP, TCP_KEEPCNT, kProbes);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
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
  if (throttle.holds() || throttle.slowed_by() != nullptr) state.flow = "flow";
  if (!connections_of(*loop_).alarm().empty() ||
      (throttle.gate() != nullptr && throttle.gate()->quota().is_full()))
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
  loop_->assert_home();
  return phase() == Phase::kClosed || (!has_ended() && !input_waits() && !output_.replies_wait());
}

InputHold SocketConnection::input_hold() const {
  loop_->assert_home();
  const PublishThrottle& throttle = client().throttle();
  if (is_paused()) return InputHold::kPause;
  if (throttle.holds() && !lingers()) return InputHold::kThrottle;
  if (throttle.has_published() && paging_of(*loop_).holds_publishers()) return InputHold::kSlowDisk;
  if (fills_backlog_ && paging_of(*loop_).writes_backlog()) return InputHold::kOwnBacklog;
  if (adds_replies_ && is_open() && replies_exceed_budget()) return InputHold::kUnreadReplies;
  if (large_input_ && large_input_->waits() && is_open()) return InputHold::kLargeMessage;
  return in_flight_bytes_ > kInFlightBytes ? InputHold::kOtherLoop : InputHold::kNone;
}

void SocketConnection::on_ready(Socket::Ready what) {
  Traffic& traffic = loop_->traffic();
  const TurnJournal& journal = journal_of(*loop_);
  const std::size_t earlier_confirms = journal.confirms_of_turn();
  const std::size_t earlier_bytes = traffic.bytes;
  queues_of(*loop_).check_lease();
  if (what == Socket::Ready::kInput) {
    // Input shows that the client is alive, even if that input has to wait.
    watchdog_.note_read(loop_->now());
    reader_.on_readable();
    if (client().throttle().holds()) waiting_input_.review();
  } else if (output_.note_writable()) {
    write_output();
  }
  if (is_moving()) touch_output();
  if (journal.confirms_of_turn() > earlier_confirms) {
    traffic.awaits_sync = true;
  } else if (traffic.bytes > earlier_bytes || what == Socket::Ready::kOutput) {
    traffic.only_confirms = false;
  }
}

void SocketConnection::count_received(std::size_t bytes) {
  loop_->assert_home();
  // The TCP probes of load balancers send nothing, and would fill the log.
  if (received_.bytes == 0 && bytes > 0) [[unlikely]]
    log_event("accepted");
  watchdog_.note_read(loop_->now());
  loop_->traffic().bytes += bytes;
  received_ = {received_.bytes + bytes, received_.times + 1};
  connections_of(*loop_).counters().totals.sockets += {bytes, 1, 0, 0};
}

void SocketConnection::process(std::string_view input) {
  loop_->assert_home();
  // The client may have sent more after its request to close.
  if (phase() == Phase::kClosed) return reader_.input().keep({});
  client().throttle().reopen();
  const std::size_t earlier_output = output_.size();
  fills_backlog_ = adds_replies_ = false;
  input = handle_input(input);
  if (has_ended()) return;
  if (is_paused() || output_.size() != earlier_output) reader_.pace().note_answer();
  reader_.input().expect(*transport_, input.empty() || !is_open() ? 0 : missing_bytes(input));
  reader_.input().keep(input);
  if (received_.bytes - input_reviewed_at_ >= LargeInput::kBytesMin / 2) review_large_input();
  touch_output();
}

void SocketConnection::review_large_input() {
  constexpr MonotonicMs kTurnPollMs = 5;
  input_reviewed_at_ = received_.bytes;
  const std::uint64_t bytes = incomplete_bytes() + reader_.input().kept().size();
  if (bytes < 2 * LargeInput::kBytesMin || !is_open()) return end_large_input();
  if (!large_input_) large_input_ = std::make_unique<LargeInput>();
  large_input_->review(bytes, settings().memory.delivery_budget / 2, loop_->now());
  if (!large_input_->waits()) return;
  loop_->call_at(loop_->now() + kTurnPollMs, [this, own = id()](Loop& loop) {
    if (connections_of(loop).find(own) == nullptr) return;
    review_large_input();
    resume_reading();
  });
}

void SocketConnection::note_lag(Lag lag) {
  if (lag == Lag::kUnconsumed) {
    fills_backlog_ = true;
  } else if (!reader_.pace().batches()) {
    // Batched reads already leave the loop time for consumers.
    reader_.pace().note_lag(lag);
  }
}

void SocketConnection::go_on() {
  loop_->assert_home();
  if (has_ended()) return;
  if (!reader_.input().kept().empty()) process(reader_.input().kept());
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
  reader_.pace().note_lag(Lag::kSlow);
  return false;
}

void SocketConnection::on_alarm_changed() {
  loop_->assert_home();
  connections_of(*loop_).update_throttle(*this);
  report_alarm();
  const PublishThrottle& throttle = client().throttle();
  if (!throttle.is_stopped() && is_open() && (throttle.has_published() || throttle.holds()))
    go_on_later();
}

void SocketConnection::report_alarm() {
  using Notice = PublishThrottle::Notice;
  const Notice notice = is_open() ? client().throttle().take_notice() : Notice::kNone;
  if (notice == Notice::kNone) return;
  const std::string& reason = connections_of(*loop_).alarm();
  if (notice == Notice::kBlocked) {
    // The quota logs this, because a vhost at its limit blocks its publishers again and again.
    if (const VhostGate* gate = client().throttle().gate(); gate != nullptr && reason.empty())
      return send_blocked(true, gate->quota().reason());
    log_of(LogArea::kConnection)
        .warn("connection {} ({}): publisher blocked, {}", name(), client().user(), reason);
  }
  send_blocked(notice == Notice::kBlocked, reason);
}

void SocketConnection::note_fan_out(std::size_t queues) {
  loop_->assert_home();
  constexpr std::size_t kEntriesAtOnce = 65536;
  constexpr std::size_t kManyQueues = 8;
  if (queues >= kManyQueues) reader_.pace().note_unhurried();
  if (VhostGate* gate = client().throttle().gate()) gate->charge_copies(queues);
  fanned_out_ += queues;
  // The limit of bytes in flight stops only the next read, and one read can have many entries.
  const std::size_t most = in_flight_bytes_ > kInFlightBytes ? kEntriesAtOnce / 8 : kEntriesAtOnce;
  if (fanned_out_ < most || is_paused()) return;
  fanned_out_ = 0;
  hold_input(Pause::kFanOut);
  loop_->send(loop_->index(), Task([id = id()](Loop& loop) { resume_fan_out(loop, id); }));
}

void SocketConnection::resume_fan_out(Loop& loop, ConnectionId id) {
  auto* self = connections_of(loop).find_as<SocketConnection>(id);
  if (self == nullptr || !self->is_open()) return;
  self->end_pause(Pause::kFanOut);
  if (!self->input_waits()) return self->go_on();
  self->hold_input(Pause::kFanOut);
  loop.call_at(loop.now() + 1, [id](Loop& later) { resume_fan_out(later, id); });
}

void SocketConnection::on_published(const PublishedMail& mail) {
  loop_->assert_home();
  const bool was_full = in_flight_bytes_ > kInFlightBytes;
  in_flight_bytes_ -= std::min(mail.bytes, in_flight_bytes_);
  if (mail.publish_seq != 0) {
    reader_.pace().note_outcome();
    on_publish_outcome(mail);
  }
  if (was_full && in_flight_bytes_ <= kInFlightBytes) resume_reading();
  if (is_moving()) touch_output();
}

// Writing.

bool SocketConnection::on_delivery(const DeliverMail& mail) {
  loop_->assert_home();
  ClientConsumers* channel = consumers_of(mail.to);
  ClientConsumer* consumer = channel == nullptr ? nullptr : channel->find(mail.consumer);
  if (consumer == nullptr || !consumer->take(mail)) return false;
  output_.defer_credit({mail.queue, mail.queue_consumer, mail.message->footprint()});
  touch_output();
  return true;
}

[[gnu::noinline]] void SocketConnection::flush_later() {
  dirty_ = true;
  connections_of(*loop_).flush_later(shared_from_this());
}

void SocketConnection::flush() {
  loop_->assert_home();
  dirty_ = false;
  if (has_ended()) return;
  write_collected();
  write_output();
  if (is_moving()) try_move();
}

void SocketConnection::hold_output_for_deletions() {
  loop_->assert_home();
  constexpr MonotonicMs kPatienceMs = 1000;
  if (is_interrupted() || store_is_full(*loop_) || (is_open() && !has_left_auto_delete())) return;
  ++output_holds_;
  const auto release = [own = id(), is_done = std::make_shared<bool>()](Loop& loop) {
    auto* self = connections_of(loop).find_as<SocketConnection>(own);
    if (std::exchange(*is_done, true) || self == nullptr) return;
    --self->output_holds_;
    self->touch_output();
  };
  loop_->call_at(loop_->now() + kPatienceMs, release);
  after_deletions(release);
}

bool SocketConnection::try_write() {
  if (output_.waits_for_socket() || output_holds_ > 0) return true;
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
    watchdog_.note_write(loop_->now());
    sent_ = {sent_.bytes + written.bytes, sent_.times + 1};
    connections_of(*loop_).counters().totals.sockets += {0, 0, written.bytes, 1};
  }
  return written.status != Transport::Status::kLost;
}

// Output is written at once while the socket takes it, so that a fast consumer is never paused. A
// queue is in the middle of a command here, so an error is left for the end of the iteration.
[[gnu::noinline]] void SocketConnection::write_early() {
  try_write();
  account_output();
  output_.review_limit();
  // One queue may go on delivering for a long time, and the process may be paused meanwhile.
  queues_of(*loop_).check_lease();
}

void SocketConnection::write_output() {
  if (!try_write()) {
    if (!output_.is_lost()) {
      if (phase() > Phase::kOpen || kind() != ConnectionKind::kClient || is_interrupted())
        return end("connection lost");
      // The reader ends the connection when it has handled the input that has arrived.
      transport_->socket().read_again();
    }
    drop_output();
  }
  account_output();
  const ClientOutput::Drained drained = output_.drained();
  if (drained.requests) go_on_later();
  resume_reading();
  for (const auto& [queue, consumer] : drained.consumers) {
    if (QueueHost* host = queues_of(*loop_).find(queue)) host->resume(consumer, kPausedByOutput);
  }
  output_.pay_credits([this](const CreditMail& credit) { loop_->send(credit.queue.loop, credit); });
}

void SocketConnection::note_reply(std::size_t size_before) {
  loop_->assert_home();
  output_.note_reply(size_before);
  note_delivery(size_before);
}

bool SocketConnection::replies_exceed_budget() const {
  loop_->assert_home();
  return ReplyShare::total() > connections_of(*loop_).settings()->memory.unread_replies;
}

void SocketConnection::account_output() {
  output_.account(connections_of(*loop_).settings()->memory.unread_output);
  // Queues on other loops do not see the output, and would keep reading pages for it.
  const bool is_congested = !output_.empty() && (output_.is_full() || output_.passes_limit());
  if (std::exchange(is_congested_, is_congested) == is_congested) return;
  std::atomic<std::uint32_t>& congestion = *client().congestion();
  is_congested ? ++congestion : --congestion;
}

// Timeouts.

void SocketConnection::on_tick() {
  loop_->assert_home();
  // A slow sender of a large request must not look silent.
  reader_.input().expect(*transport_, 0);
  if (phase() == Phase::kHandshake || lingers()) return watchdog_.check();
  access_monitor().on_tick();
  // The kernel reports free space only when there is much. A write shows a slow reader's progress.
  if (is_open() && output_.note_writable()) write_output();
  account_output();
  if (adds_replies_) resume_reading();
  watchdog_.check();
  if (has_ended()) return;
  if (large_input_ && !large_input_->waits()) review_large_input();
  if (client().throttle().tick()) go_on_later();
  // A blocked client may have got a delivery, and with it an allowance.
  if (VhostGate* gate = client().throttle().gate();
      gate != nullptr && gate->review(client().throttle().has_published()))
    on_alarm_changed();
  output_.tick();
  // A fleet has many idle connections, and each buffer takes at least 512 bytes.
  if (watchdog_.idle_ms() >= kBuffersKeptMs) {
    if (output_.empty()) output_.release();
    reader_.input().release_if_empty();
  }
}

void SocketConnection::on_heartbeats_missed() {
  loop_->assert_home();
  log_of(LogArea::kConnection)
      .warn("connection {} ({}): missed heartbeats from client, timeout: {}s", name(),
            client().user(), heartbeat_interval_ms() / 1000);
  end("missed heartbeats");
}

// Moving to another loop.

bool SocketConnection::move_towards(std::uint16_t loop, bool repeat_request) {
  loop_->assert_home();
  if (loop == loop_->index() || moves_ >= kMovesMax || is_paused() || !is_idle()) return false;
  // A request that has waited for the auth service is no longer in the input, so it cannot repeat.
  if (repeat_request && may_ask(client().rights())) return false;
  hold_input(Pause::kMove);
  if (repeat_request) hold_input(Pause::kRepeat);
  move_to_ = loop;
  // The request may have been held back while a read was already wanted.
  reader_.suspend();
  touch_output();
  return true;
}

void SocketConnection::try_move() {
  // What is still under way has to arrive first. on_published() and the socket lead here again.
  if (in_flight_bytes_ > 0 || !output_.empty() || waits_to_write() || reader_.is_reading() ||
      dirty_ || has_ended())
    return;
  end_pause(Pause::kRepeat);
  if (!is_idle()) return release_input(Pause::kMove);
  ++moves_;
  reader_.stop_batching();
  on_leaving_loop();
  Loop& from = *loop_;
  const auto self = std::static_pointer_cast<SocketConnection>(connections_of(from).take(id()));
  transport_->socket().unwatch();
  from.send(move_to_, Task([self](Loop& loop) { self->arrive(loop); }));
}

void SocketConnection::arrive(Loop& loop) {
  loop_ = &loop;
  connections_of(loop).add(shared_from_this());
  watch_socket();
  log_of(LogArea::kConnection).debug("connection {}: moved to loop {}", name(), loop.index());
  if (transport_->buffers_input()) transport_->socket().read_again();
  if (!client().find_vhost_again())
    return close_by_server(vhost_removed_error(client().vhost_name()));
  access_monitor().refresh();
  on_joined_loop();
  // An alarm or a shutdown may have been announced while this connection was between two loops.
  on_alarm_changed();
  if (loop.loops().stopping()) return close_by_server(shutdown_error());
  end_all_pauses();
  go_on();
}

}  // namespace leveret::server
