#include <algorithm>
#include <vector>

#include "server/amqp/channel.h"
#include "server/amqp/session.h"

// The part of a session that has its channels look for deliveries that are not acknowledged in
// time. Without any such timeout there is no timer.
namespace leveret::server {

void Session::watch_acks(MonotonicMs interval_ms) {
  const MonotonicMs at = loop_->now() + interval_ms;
  if (ack_timer_at_ != 0 && ack_timer_at_ <= at) return;
  ack_timer_at_ = at;
  loop_->call_at(at, [id = id_, at](Loop& loop) {
    Session* session = loop.find_session(id);
    // An earlier one may have taken its place.
    if (session == nullptr || session->ack_timer_at_ != at) return;
    session->ack_timer_at_ = 0;
    session->check_ack_timeouts();
  });
}

void Session::check_ack_timeouts() {
  if (ended_ || cleaned_up_) return;
  // An answer that is under way may need its channel.
  constexpr MonotonicMs kSoonMs = 20;
  if (awaiting_) return watch_acks(kSoonMs);
  std::vector<ChannelId> numbers;
  for (const auto& [number, channel] : channels_) numbers.push_back(ChannelId{number});
  for (const ChannelId number : numbers) {
    Channel* channel = find_channel(number);
    if (channel == nullptr) continue;
    if (const auto again = channel->check_ack_timeouts()) watch_acks(*again);
  }
}

}  // namespace leveret::server
