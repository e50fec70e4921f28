#include "server/core/clients/socket/waiting_input.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "server/core/clients/socket/socket_connection.h"
#include "server/core/control/control.h"
#include "server/core/queues/managed_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

// The alarm may be about memory, so only a few connections read far ahead.
constexpr std::size_t kReadAheadMin = std::size_t{8} << 10;
constexpr std::size_t kReadAheadMax = std::size_t{256} << 10;
constexpr std::size_t kReadAheadBudget = std::size_t{4} << 20;
// Connections without a client must not use up the limits that the consumers need to end an alarm.
constexpr std::size_t kAbandonedMax = 256;
constexpr MonotonicMs kAbandonedWaitMs = 60'000;

// Of all loops.
std::atomic<std::size_t> bytes_read_ahead{0};
std::atomic<std::size_t> abandoned_connections{0};

}  // namespace

WaitingInput::~WaitingInput() {
  set_share(0);
  if (is_abandoned_) --abandoned_connections;
}

void WaitingInput::set_share(std::size_t bytes) {
  if (bytes == share_) return;
  bytes_read_ahead += bytes;
  bytes_read_ahead -= std::exchange(share_, static_cast<std::uint32_t>(bytes));
}

void WaitingInput::review() {
  if (!connection_.is_open()) return;
  const bool has_alarm = connection_.client().throttle().is_stopped();
  if (has_alarm && connection_.looks_ahead() && connection_.input_waits()) {
    const std::size_t limit = bytes_read_ahead < kReadAheadBudget ? kReadAheadMax : kReadAheadMin;
    if (!connection_.client_output().replies_wait()) look_ahead(limit);
    const std::size_t kept = connection_.reader().input().kept().size();
    set_share(std::min(kept, kReadAheadMax));
    is_out_of_sight_ = kept >= limit;
  } else {
    set_share(0);
    is_out_of_sight_ = false;
  }
  review_hang_up(/*is_blocked=*/has_alarm && connection_.input_waits() && !connection_.is_paused());
}

void WaitingInput::look_ahead(std::size_t bytes_max) {
  connection_.reader().read_ahead(bytes_max);
  connection_.reader().input().inspect(
      [this](Buffer& input, std::size_t from) { return connection_.look_ahead(input, from); });
}

void WaitingInput::look_at_rest() {
  if (!connection_.looks_ahead()) return;
  const auto unread = static_cast<std::size_t>(connection_.reader().unread_bytes());
  // TLS may have some more in its own buffer.
  look_ahead(connection_.reader().input().kept().size() + unread + kReadAheadMax);
}

void WaitingInput::review_hang_up(bool is_blocked) {
  if (!connection_.client_output().is_lost() && !(is_blocked && connection_.has_hung_up())) return;
  const MonotonicMs now = connection_.loop().now();
  if (give_up_at_ == 0) give_up_at_ = now + kAbandonedWaitMs;
  if (now >= give_up_at_ && connection_.input_waits()) return give_up();
  if (!is_blocked) return;
  // A shovel's source keeps the messages.
  if (connection_.kind() != ConnectionKind::kClient || connection_.keeps_others_waiting())
    return give_up();
  if (std::exchange(is_abandoned_, true)) return;
  ++abandoned_connections > kAbandonedMax ? give_up() : end_if_owner_of_queues();
}

// The client's next connection may want to declare the same exclusive queue. That of a
// session is no obstacle, because the next connection takes the session over.
void WaitingInput::end_if_owner_of_queues() {
  const ConnectionId id = connection_.id();
  const auto question = [id](Loop& control, const Reply<bool>& reply) {
    const auto* known = control.part<Control>().connections.find(id);
    const auto is_obstacle = [](const std::string& name) {
      return !managed_queues->traits_of(name).is_session;
    };
    reply(control, known != nullptr && std::ranges::any_of(known->exclusive_queues, is_obstacle));
  };
  Loop& loop = connection_.loop();
  ask<bool>(loop, loop.loops().control_index(), question, [id](Loop& back, bool is_owner) {
    auto* same = connections_of(back).find_as<SocketConnection>(id);
    if (is_owner && same != nullptr) same->waiting_input().give_up();
  });
}

void WaitingInput::give_up() {
  look_at_rest();
  log_of(LogArea::kConnection)
      .warn("connection {} ({}): the client has gone, and its waiting requests are dropped",
            connection_.name(), connection_.client().user());
  connection_.end("closed by the client while it was blocked");
}

}  // namespace leveret::server
