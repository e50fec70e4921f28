#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include <boost/asio/error.hpp>

#include "protocol/frame_encoder.h"
#include "server/amqp/channel.h"
#include "server/amqp/session.h"

// The part of a session that writes: confirms, output and its bounds, heartbeats.
namespace leveret::server {
namespace {

// Idle connections keep no more than this of their output buffer.
constexpr std::size_t kIdleOutput = 16 * 1024;

}  // namespace

void Session::mark_confirms(Channel& channel) {
  confirming_.push_back(channel.address());
  touch_output();
}

void Session::write_confirms(bool all) {
  const std::size_t waiting = output_.size();
  for (const ChannelAddress& address : confirming_) {
    Channel* channel = find_channel(address.channel);
    if (channel != nullptr && channel->address().generation == address.generation) {
      channel->write_confirms(all);
    }
  }
  confirming_.clear();
  unasked_output_ += output_.size() - waiting;
}

void Session::flush() {
  dirty_ = false;
  if (ended_) return;
  write_confirms(!loses_early_confirms_);
  if (!writing_) write_output();
  if (!ended_) return_credits();
  if (moving_) try_move();
}

bool Session::may_write() {
  // What an answer relies on comes before it.
  if (loop_->write_journal()) relies_on_journal_ = false;
  if (!relies_on_journal_) return true;
  loop_->hold_output(shared_from_this());
  return false;
}

void Session::write_output() {
  if (!may_write()) return;
  if (output_.empty()) {
    if (output_.buffer().capacity() > kIdleOutput) output_.release();
    return;
  }
  boost::system::error_code error;
  if (transport_.write(output_, &error) > 0) last_write_ = loop_->now();
  if (error == boost::asio::error::would_block || error == boost::asio::error::try_again) {
    writing_ = true;
  } else if (error) {
    end("connection lost");
    return;
  }
  output_drained();
}

void Session::note_output() {
  touch_output();
  // Whoever is paused because it is full hears of its end from output_drained() alone.
  if (output_full_ || output_.size() <= settings_->limits.output_buffer_bytes) return;
  // Written at once while the socket takes it, so that a fast consumer is never paused. An error is
  // met again, and handled, at the end of the turn: here a queue is in the middle of a command.
  if (!writing_ && may_write()) {
    boost::system::error_code error;
    if (transport_.write(output_, &error) > 0) last_write_ = loop_->now();
    if (error == boost::asio::error::would_block || error == boost::asio::error::try_again) {
      writing_ = true;
    }
  }
  output_full_ = output_.size() > settings_->limits.output_buffer_bytes / 2;
}

void Session::remember_paused(const QueueId& queue, ConsumerId consumer) {
  paused_consumers_.emplace_back(queue, consumer);
}

void Session::output_drained() {
  // Requests may have waited for their answers to leave.
  if (requests_held_ && !replies_wait()) {
    requests_held_ = false;
    handle_held_input();
  }
  wait_readable();
  if (output_.size() > settings_->limits.output_buffer_bytes / 2) return;
  unasked_output_ = 0;
  if (!output_full_) return;
  output_full_ = false;
  const auto paused = std::exchange(paused_consumers_, {});
  for (const auto& [queue, consumer] : paused) {
    if (QueueHost* host = loop_->find_queue(queue)) host->resume(consumer, kPausedByOutput);
  }
  return_credits();
}

void Session::on_tick() {
  const MonotonicMs now = loop_->now();
  if (lingering_) {
    if (now >= linger_until_) end("closed, the client did not answer");
    return;
  }
  if (!opened_) {
    if (now - started_at_ >= settings_->limits.handshake_timeout_ms) {
      spdlog::warn("connection {}: handshake took too long", name());
      end("handshake timeout");
    }
    return;
  }
  take_content_slowly();
  const MonotonicMs interval = MonotonicMs{fsm_.heartbeat_s()} * 1000;
  // The end of a blocked publisher's stream may wait behind what it could not send. If it has died,
  // its kernel answers a heartbeat with a reset.
  constexpr MonotonicMs kBlockedProbeMs = 5000;
  const bool due = interval == 0
                       ? publish_held_ && blocked_sent_ && now - last_write_ >= kBlockedProbeMs
                       : now - last_write_ >= interval / 2;
  if (due && output_.empty()) {
    protocol::write_heartbeat(output_.buffer());
    touch_output();
  }
  if (interval == 0) return;
  // What the peer sent may be unread because reading is paused. If that is because of what waits
  // for the peer itself, it shows that it lives by taking some of it.
  if (!reading_) last_read_ = input_waits() ? now : std::max(last_read_, last_write_);
  if (now - last_read_ >= interval * 5 / 2) {
    spdlog::warn("connection {} ({}): missed heartbeats from client, timeout: {}s", name(), user_,
                 fsm_.heartbeat_s());
    end("missed heartbeats");
  }
}

void Session::excuse(MonotonicMs time) {
  const MonotonicMs now = loop_->now();
  started_at_ = std::min(started_at_ + time, now);
  last_read_ = std::min(last_read_ + time, now);
  linger_until_ += time;
}

}  // namespace leveret::server
