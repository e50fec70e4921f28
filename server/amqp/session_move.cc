#include <spdlog/spdlog.h>
#include <utility>

#include "server/amqp/channel.h"
#include "server/amqp/session.h"
#include "server/broker.h"

// Moving a quiet session to the loop of the queues it uses, so that its messages need no mail.
namespace leveret::server {
namespace {

// A client that works with queues of several loops settles somewhere.
constexpr int kMovesMax = 2;

}  // namespace

bool Session::is_quiet() const {
  for (const auto& [number, channel] : channels_) {
    if (!channel->is_quiet()) return false;
  }
  return opened_ && !ended_ && !cleaned_up_ && !blocked_sent_ && !fsm_.closing();
}

bool Session::move_towards(std::uint16_t loop, bool repeat_method) {
  if (loop == loop_->index() || moves_ >= kMovesMax || moving_ || !is_quiet()) return false;
  moving_ = true;
  move_to_ = loop;
  repeat_method_ = repeat_method;
  // What is handled now may have been held while the socket was waited for.
  reading_ = false;
  hold_input();
  touch_output();
  return true;
}

void Session::try_move() {
  // What is still under way here has to arrive first; on_published() and the socket call again.
  if (in_flight_bytes_ > 0 || !output_.empty() || writing_ || reading_ || dirty_ || ended_) return;
  if (!is_quiet()) {
    moving_ = false;
    release_input();
    return;
  }
  ++moves_;
  // Nothing is unacknowledged; the timer belongs to this loop.
  ack_timer_at_ = 0;
  for (const auto& [number, channel] : channels_) channel->check_ack_timeouts();
  const std::shared_ptr<Session> self = loop_->take_session(id_);
  Loop& from = *loop_;
  const std::uint16_t to = move_to_;
  from.events().forget(transport_.descriptor());
  from.send(to, Task([self](Loop& loop) { self->arrive(loop); }));
}

void Session::arrive(Loop& loop) {
  loop_ = &loop;
  vhost_ = loop.find_vhost(vhost_->name);
  moving_ = false;
  dirty_ = false;
  asked_again_ = false;
  loop.add_session(shared_from_this());
  if (!loop.events().watch(transport_.descriptor(), id_))
    return end("its socket cannot be watched");
  spdlog::debug("connection {}: moved to loop {}", name(), loop.index());
  refresh_access();
  refresh_publish_accounts();
  // The other loop would have written them a moment later.
  for (const auto& [number, channel] : channels_) channel->mark_confirms();
  // What was announced to all sessions while this one was between two loops.
  if (!loop.alarm().empty()) on_alarm_changed();
  if (loop.broker().stopping()) return close_by_server(loop.broker().shutdown_error());
  awaiting_ = false;
  answered();
}

}  // namespace leveret::server
