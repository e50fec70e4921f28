#include <utility>

#include "server/core/queues/loop_routes.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/session.h"
#include "server/frontends/amqp/sessions.h"
#include "server/runtime/process/log_area.h"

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
  return is_open() && !gate_.is_blocked();
}

bool Session::move_towards(std::uint16_t loop, bool repeat_method) {
  loop_->assert_home();
  if (loop == loop_->index() || moves_ >= kMovesMax || is_moving() || !is_quiet()) return false;
  // A method that has waited for the auth service is no longer in the input, to be repeated.
  if (repeat_method && client_.identity.source == Identity::Source::kService) return false;
  pause_ = repeat_method ? Pause::kMoveAndRepeat : Pause::kMove;
  move_to_ = loop;
  // What is handled now may have been held while the socket was waited for.
  input_.withdraw();
  touch_output();
  return true;
}

void Session::try_move() {
  // What is still under way here has to arrive first; on_published() and the socket call again.
  if (in_flight_bytes_ > 0 || !output_.empty() || waits_to_write() || input_.is_wanted() ||
      dirty_ || has_ended())
    return;
  if (!is_quiet()) return release_input();
  ++moves_;
  pace_.stop(loop_->now());
  // Nothing is unacknowledged; the timer belongs to this loop.
  ack_timer_at_ = 0;
  for (const auto& [number, channel] : channels_) channel->check_ack_timeouts();
  const std::shared_ptr<Session> self = sessions_of(*loop_).take(id_);
  Loop& from = *loop_;
  const std::uint16_t to = move_to_;
  sessions_of(from).events().forget(transport_->descriptor());
  from.send(to, Task([self](Loop& loop) { self->arrive(loop); }));
}

void Session::arrive(Loop& loop) {
  loop_ = &loop;
  input_.change_loop();
  sessions_of(loop).add(shared_from_this());
  if (!sessions_of(loop).events().watch(transport_->descriptor(), id_))
    return end("its socket cannot be watched");
  log_of(LogArea::kConnection).debug("connection {}: moved to loop {}", name(), loop.index());
  if (transport_->buffers_input()) sessions_of(loop).events().again(id_);
  auto vhost = routes_of(loop).find(vhost_->name);
  if (vhost == nullptr) return close_by_server(vhost_removed_error(vhost_->name));
  vhost_ = std::move(vhost);
  refresh_rights();
  // The other loop would have written these confirms a moment later.
  for (const auto& [number, channel] : channels_) channel->publisher().mark_confirms();
  // What was announced to all sessions while this one was between two loops.
  on_alarm_changed();
  if (loop.loops().stopping()) return close_by_server(shutdown_error());
  pause_ = Pause::kNone;
  go_on();
}

}  // namespace leveret::server
