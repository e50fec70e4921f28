#include "server/core/clients/socket/socket_watchdog.h"

#include <algorithm>
#include <utility>

#include "server/core/clients/socket/socket_connection.h"
#include "server/core/queues/memory/paging.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

SocketWatchdog::SocketWatchdog(SocketConnection& connection)
    : connection_(connection),
      deadline_(now() + connection.settings().limits.handshake_timeout_ms) {}

MonotonicMs SocketWatchdog::now() const {
  return connection_.loop().now();
}

MonotonicMs SocketWatchdog::idle_ms() const {
  return now() - std::max(last_read_, last_write_);
}

void SocketWatchdog::extend_deadlines(MonotonicMs time) {
  last_read_ = std::min(last_read_ + time, now());
  deadline_ += time;
  // A connection that was accepted a moment ago has not lost that time.
  if (connection_.phase() == ConnectionPhase::kHandshake)
    deadline_ = std::min<MonotonicMs>(deadline_,
                                      now() + connection_.settings().limits.handshake_timeout_ms);
}

void SocketWatchdog::check() {
  if (connection_.lingers()) {
    if (now() < deadline_) return;
    // Timers run before the output is written, and one iteration can outlast the deadline.
    connection_.flush();
    return connection_.end("closed, the client did not answer");
  }
  if (connection_.phase() == ConnectionPhase::kHandshake) return check_handshake();
  connection_.waiting_input().review();
  if (connection_.is_open()) check_memory();
  if (!connection_.has_ended()) check_heartbeats();
}

void SocketWatchdog::check_handshake() {
  // The socket is not read while the login waits. Ending the connection drops that work.
  if (connection_.is_paused() && connection_.client().vhost() == nullptr &&
      connection_.has_hung_up() && !has_requests_behind_login())
    return connection_.end("closed by the client during its login");
  if (now() < deadline_) return;
  log_of(LogArea::kConnection).warn("connection {}: handshake took too long", connection_.name());
  connection_.end("handshake timeout");
}

// A sensor may send its login and a message, and hang up without waiting for an answer.
bool SocketWatchdog::has_requests_behind_login() {
  // A client that gives up may still send MQTT's DISCONNECT or a line end. Any message is longer.
  constexpr std::size_t kFarewellBytesMax = 4;
  constexpr std::size_t kSampleBytes = 1024;
  connection_.reader().read_ahead(kSampleBytes);
  return connection_.reader().input().kept().size() > kFarewellBytesMax;
}

void SocketWatchdog::check_heartbeats() {
  const MonotonicMs interval = connection_.heartbeat_interval_ms();
  // The end of a blocked publisher's stream may wait behind data that it could not send. If that
  // client has died, its kernel answers a heartbeat with a reset.
  constexpr MonotonicMs kBlockedProbeMs = 5000;
  const bool is_blocked =
      connection_.client().throttle().holds() && connection_.client().throttle().is_blocked();
  const bool due = interval == 0 ? is_blocked && now() - last_write_ >= kBlockedProbeMs
                                 : now() - last_write_ >= interval / 2;
  if (due && connection_.takes_heartbeat()) connection_.send_heartbeat();
  if (interval == 0) return;
  // The client's heartbeats may be unread because reading is paused. If the cause is its own
  // pending output, then it is alive if it takes some of that output or sends more input.
  if (!connection_.reader().is_reading()) {
    const int unread = connection_.reader().unread_bytes();
    const bool has_sent = std::exchange(unread_bytes_, unread) != unread;
    last_read_ = has_sent || connection_.input_waits() ? now() : std::max(last_read_, last_write_);
  }
  if (now() - last_read_ < interval * 5 / 2) return;
  connection_.note_forced_out();
  connection_.on_heartbeats_missed();
}

void SocketWatchdog::check_memory() {
  constexpr MonotonicMs kRepliesUnreadMs = 5000;
  constexpr MonotonicMs kLongAlarmMs = 10'000;

  const MonotonicMs unread_ms =
      connection_.client_output().waits_for_socket() ? now() - last_write_ : 0;
  if (unread_ms >= kRepliesUnreadMs && connection_.client_output().has_reply_backlog() &&
      connection_.replies_exceed_budget())
    return close_for_unread_output(unread_ms);

  // Each budget is below the watermark, but their sum is not. A watermark below the budgets was set
  // to block all publishers, and closing clients would not end that alarm.
  const LoopConnections& connections = connections_of(connection_.loop());
  const MemoryPlan& plan = connections.settings()->memory;
  if (plan.watermark <= plan.delivery_budget) return;
  const bool is_long_alarm = connections.memory_alarm_ms() >= kLongAlarmMs;
  // RabbitMQ closes such a client after the same time, even if nobody waits.
  constexpr MonotonicMs kHungMs = 30'000;
  const bool is_in_the_way =
      is_long_alarm ? unread_ms >= kLongAlarmMs
                    : unread_ms >= kHungMs && paging_of(connection_.loop()).meter().has_waiters();
  if (is_in_the_way && OutputShare::total() > plan.unread_output)
    return close_for_unread_output(unread_ms);
  if (!is_long_alarm) return;
  constexpr std::uint64_t kIncompleteMin = 256 * 1024;
  const bool is_silent = connection_.reader().is_reading() && !connection_.input_waits() &&
                         now() - last_read_ >= kLongAlarmMs;
  // Input that was held back may not have been read yet at the first tick.
  if (std::exchange(was_silent_, is_silent) && is_silent &&
      connection_.reader().input().kept().size() + connection_.incomplete_bytes() >=
          kIncompleteMin) {
    return connection_.interrupt(protocol::make_error(
        protocol::ReplyCode::kResourceError,
        "the client has stopped in the middle of a message, and is closed to end a memory alarm"));
  }
}

void SocketWatchdog::close_for_unread_output(MonotonicMs unread_ms) {
  log_of(LogArea::kConnection)
      .error(
          "connection {} ({}): closed to free memory, because the client has read nothing for {} s "
          "and {} KiB of output are waiting; make it read while it works, or set a prefetch count",
          connection_.name(), connection_.client().user(), unread_ms / 1000,
          connection_.client_output().size() >> 10);
  connection_.interrupt(
      protocol::make_error(protocol::ReplyCode::kResourceError, "too much unread output"));
  connection_.end("closed by the server");
}

}  // namespace leveret::server
