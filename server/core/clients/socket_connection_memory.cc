// The part of SocketConnection that keeps all clients together within the memory plan.
#include <algorithm>
#include <map>

#include "server/core/clients/socket_connection.h"
#include "server/core/queues/discards.h"
#include "server/core/queues/home_queues.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

void SocketConnection::note_reply(std::size_t size_before) {
  loop_->assert_home();
  output_.note_reply(size_before);
  note_delivery(size_before);
}

bool SocketConnection::replies_exceed_budget() const {
  return ReplyShare::total() > connections_of(*loop_).settings()->memory.unread_replies;
}

void SocketConnection::account_output() {
  output_.account(connections_of(*loop_).settings()->memory.unread_output);
}

void SocketConnection::review_memory() {
  constexpr MonotonicMs kRepliesUnreadMs = 5000;
  constexpr MonotonicMs kLongAlarmMs = 10'000;
  // The kernel reports free space only when there is much. A write shows a slow reader's progress.
  if (output_.note_writable()) write_output();
  if (!is_open()) return;
  account_output();
  if (adds_replies_) resume_reading();

  const MonotonicMs unread_ms = output_.waits_for_socket() ? loop_->now() - last_write_ : 0;
  if (unread_ms >= kRepliesUnreadMs && output_.has_reply_backlog() && replies_exceed_budget())
    return close_for_unread_output(unread_ms);

  // Each budget is below the watermark, but their sum is not. A watermark below the budgets was set
  // to block all publishers, and closing clients would not end that alarm.
  const LoopConnections& connections = connections_of(*loop_);
  const MemoryPlan& plan = connections.settings()->memory;
  if (connections.memory_alarm_ms() < kLongAlarmMs || plan.watermark <= plan.delivery_budget)
    return;
  if (transaction_memory().bytes() > 0 && !is_paused() &&
      TransactionShare::total() > plan.delivery_budget / 4) {
    return interrupt(protocol::make_error(
        protocol::ReplyCode::kResourceError,
        "the open transaction is rolled back to end a memory alarm; commit more often, or raise "
        "memory_watermark"));
  }
  constexpr std::uint64_t kIncompleteMin = 256 * 1024;
  const bool is_silent =
      input_.is_wanted() && !input_waits() && loop_->now() - last_read_ >= kLongAlarmMs;
  // Input that was held back may not have been read yet at the first tick.
  if (std::exchange(was_silent_, is_silent) && is_silent &&
      input_.kept().size() + incomplete_bytes() >= kIncompleteMin) {
    return interrupt(protocol::make_error(
        protocol::ReplyCode::kResourceError,
        "the client has stopped in the middle of a message, and is closed to end a memory alarm"));
  }
  if (unread_ms >= kLongAlarmMs && OutputShare::total() > plan.unread_output)
    close_for_unread_output(unread_ms);
}

void SocketConnection::close_for_unread_output(MonotonicMs unread_ms) {
  log_of(LogArea::kConnection)
      .error(
          "connection {} ({}): closed to free memory, because the client has read nothing for {} s "
          "and {} KiB of output are waiting; make it read while it works, or set a prefetch count",
          name(), client().user(), unread_ms / 1000, output_.size() >> 10);
  discard_unsent();
  interrupt(protocol::make_error(protocol::ReplyCode::kResourceError, "too much unread output"));
  end("closed by the server");
}

void SocketConnection::discard_unsent() {
  static constexpr std::string_view kBecause =
      "a client that does not use acks had stopped reading, and was disconnected";
  Unsent unsent = find_unsent(output_.buffer().view());
  std::map<QueueId, std::uint64_t> counts;
  for (const QueueId& queue : unsent.deliveries) ++counts[queue];
  // A partly written message no longer names its consumer, so it counts for the likeliest one.
  if (unsent.is_cut) {
    const std::vector<ConsumerState> all = consumers();
    if (!unsent.deliveries.empty()) {
      ++counts[unsent.deliveries.front()];
    } else if (output_.has_reply_backlog()) {
      ++unsent.replies;
    } else if (!all.empty() &&
               std::ranges::all_of(all, [](const ConsumerState& it) { return it.terms.no_ack; })) {
      ++counts[all.front().queue];
    }
  }
  if (unsent.replies > 0)
    discard(*client().vhost(), "", {.count = unsent.replies, .because = kBecause});
  for (const auto& [queue, count] : counts) {
    tell_queue(*loop_, queue, [found = count](QueueHost& host) {
      if (host.stream() != nullptr) return;
      const std::uint64_t lost = std::min(found, host.core().balance().acknowledged);
      host.core().count_as_discarded(lost);
      discard(host, {.count = lost, .because = kBecause});
    });
  }
}

}  // namespace leveret::server
