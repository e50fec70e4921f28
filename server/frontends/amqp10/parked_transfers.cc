#include <string>
#include <string_view>

#include "server/frontends/amqp10/connection.h"
#include "server/frontends/amqp10/session.h"

// When a disk alarm begins, more messages may be on their way than the disk can take. The credit
// and the settlements that would end the alarm stand behind them. So these transfers wait in
// memory, and frames that do not depend on them go ahead.
namespace leveret::server::amqp10 {
namespace {

// For the node of the list and the allocator.
constexpr std::size_t kParkedFrameOverhead = 96;

bool has_only_disk_alarm(const Loop& loop) {
  const std::string& reason = connections_of(loop).alarm();
  return !reason.empty() && reason.find("memory") == std::string::npos;
}

}  // namespace

bool Amqp10Connection::take_or_park(const wire::Frame& frame, std::string_view bytes) {
  if (parked_.empty() && on_frame(frame)) return true;
  std::string_view body = frame.body;
  wire::Value performative;
  if (wire::read_value(&body, &performative) != wire::DecodeError::kNone) return on_frame(frame);
  const auto session = sessions_.find(frame.channel);
  const bool keeps_place =
      performative.descriptor() == wire::Descriptor::kClose ||
      (session != sessions_.end() && session->second->must_follow_publishes(performative));
  if (!keeps_place) return !parked_.empty() && on_frame(frame);

  if (!may_park(performative, bytes.size())) {
    // Frames are read past parked ones only during an alarm, so this stops the socket.
    if (!parked_.empty()) admits_unpromised();
    return false;
  }
  parked_.emplace_back(bytes);
  parked_memory_.set(parked_memory_.bytes() + bytes.size() + kParkedFrameOverhead);
  client().throttle().reopen();
  return true;
}

bool Amqp10Connection::may_park(const wire::Value& performative, std::size_t bytes) const {
  wire::Transfer transfer;
  if (performative.descriptor() != wire::Descriptor::kTransfer ||
      !wire::decode(performative, &transfer))
    return false;
  // Such a publisher may exit without waiting. WaitingInput then keeps its unread messages a while.
  if (transfer.settled.value_or(false) && !has_consumers()) return false;
  return has_only_disk_alarm(loop()) && ParkedInputShare::total() + bytes <= alarm_budget();
}

bool Amqp10Connection::replay_parked() {
  // The pause between slices lets the alarm return before the disk is full.
  constexpr std::size_t kSliceBytes = std::size_t{256} << 10;
  for (std::size_t done = 0; !parked_.empty();) {
    run_deferred();
    if (!is_open() || !accepts_requests()) return false;
    if (done >= kSliceBytes) {
      pause_for(1, [] {});
      return false;
    }
    wire::Frame frame;
    wire::parse_frame(parked_.front(), UINT32_MAX, &frame);
    client().throttle().reopen();
    if (!on_frame(frame)) {
      if (!has_only_disk_alarm(loop())) return false;
      client().throttle().reopen();
      return true;
    }
    done += frame.size;
    parked_memory_.set(parked_memory_.bytes() - frame.size - kParkedFrameOverhead);
    parked_.pop_front();
  }
  return true;
}

}  // namespace leveret::server::amqp10
