#include <algorithm>
#include <vector>

#include "protocol/frame_encoder.h"
#include "server/frontends/amqp/session.h"
#include "server/frontends/amqp/sessions.h"
#include "server/runtime/process/log_area.h"

// What a session does as time passes: heartbeats, and time-outs of handshakes, closes and
// acknowledgements.
namespace leveret::server {

void Session::on_tick() {
  loop_->assert_home();
  const MonotonicMs now = loop_->now();
  if (lingers()) {
    if (now >= deadline_) end("closed, the client did not answer");
    return;
  }
  if (life_ == Life::kHandshake) {
    // The socket is not read while the login waits. Ending the session drops that work.
    if (pause_ == Pause::kAnswer && vhost_ == nullptr && input_.hung_up())
      return end("closed by the client during its login");
    if (now >= deadline_) {
      log_of(LogArea::kConnection).warn("connection {}: handshake took too long", name());
      end("handshake timeout");
    }
    return;
  }
  check_expiry();
  if (has_ended()) return;
  if (gate_.tick()) go_on_later();
  const MonotonicMs interval = MonotonicMs{fsm_.heartbeat_s()} * 1000;
  // The end of a blocked publisher's stream may wait behind what it could not send. If it has died,
  // its kernel answers a heartbeat with a reset.
  constexpr MonotonicMs kBlockedProbeMs = 5000;
  const bool due = interval == 0
                       ? gate_.holds() && gate_.is_blocked() && now - last_write_ >= kBlockedProbeMs
                       : now - last_write_ >= interval / 2;
  if (due && output_.empty()) {
    protocol::write_heartbeat(output_.buffer());
    touch_output();
  }
  if (interval == 0) return;
  // What the peer sent may be unread because reading is paused. If that is because of what waits
  // for the peer itself, it shows that it lives by taking some of it.
  if (!input_.is_wanted()) last_read_ = input_waits() ? now : std::max(last_read_, last_write_);
  if (now - last_read_ >= interval * 5 / 2) {
    log_of(LogArea::kConnection)
        .warn("connection {} ({}): missed heartbeats from client, timeout: {}s", name(), user(),
              fsm_.heartbeat_s());
    end("missed heartbeats");
  }
}

void Session::excuse(MonotonicMs time) {
  loop_->assert_home();
  const MonotonicMs now = loop_->now();
  last_read_ = std::min(last_read_ + time, now);
  deadline_ += time;
  // A session that was accepted a moment ago has not lost that time.
  if (life_ == Life::kHandshake) {
    deadline_ = std::min<MonotonicMs>(deadline_, now + settings_->limits.handshake_timeout_ms);
  }
}

void Session::watch_acks(MonotonicMs interval_ms) {
  loop_->assert_home();
  const MonotonicMs at = loop_->now() + interval_ms;
  if (ack_timer_at_ != 0 && ack_timer_at_ <= at) return;
  ack_timer_at_ = at;
  loop_->call_at(at, [id = id_, at](Loop& loop) {
    Session* session = sessions_of(loop).find(id);
    // A timer for an earlier time may have replaced this one.
    if (session == nullptr || session->ack_timer_at_ != at) return;
    session->ack_timer_at_ = 0;
    session->check_ack_timeouts();
  });
}

void Session::check_ack_timeouts() {
  if (!is_open()) return;
  // An answer that is under way may need its channel.
  constexpr MonotonicMs kSoonMs = 20;
  if (pause_ != Pause::kNone) return watch_acks(kSoonMs);
  std::vector<ChannelId> numbers;
  for (const auto& [number, channel] : channels_) numbers.push_back(ChannelId{number});
  for (const ChannelId number : numbers) {
    Channel* channel = find_channel(number);
    if (channel == nullptr) continue;
    if (const auto again = channel->check_ack_timeouts()) watch_acks(*again);
  }
}

}  // namespace leveret::server
