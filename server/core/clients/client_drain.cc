#include "server/core/clients/client_drain.h"

#include <algorithm>

#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/loop_connections.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

struct ClientDrain::Work {
  // Deliveries, bytes or connections. It matters only whether the sum changes, and whether it is 0.
  std::uint64_t left = 0;
  std::uint64_t unsent_bytes = 0;  // for consumers without acks; also counted in `left`
  std::uint64_t handshakes = 0;
  std::set<QueueId> needed;
};

void ClientDrain::finish_jobs(MonotonicMs limit_ms, Then then) {
  // Celery holds its scheduled tasks unacked for hours.
  constexpr MonotonicMs kPatienceMinMs = 2000;
  patience_ms_ = std::max(kPatienceMinMs, limit_ms / 2);
  begin(Stage::kJobs, limit_ms, std::move(then));
}

void ClientDrain::finish_publishes(Then then) {
  constexpr MonotonicMs kLimitMs = 1000;
  begin(Stage::kPublishes, kLimitMs, std::move(then));
}

void ClientDrain::close(MonotonicMs limit_ms, Then then) {
  begin(Stage::kClose, limit_ms, std::move(then));
}

void ClientDrain::begin(Stage stage, MonotonicMs limit_ms, Then then) {
  stage_ = stage;
  then_ = std::move(then);
  stuck_ = 0;
  idle_polls_ = 0;
  began_at_ = progress_at_ = control_.now();
  // A loop that hangs answers no poll.
  control_.call_at(control_.now() + limit_ms, [self = shared_from_this(), step = ++step_](Loop&) {
    if (self->step_ == step) self->end();
  });
  poll();
}

void ClientDrain::end() {
  if (stage_ < Stage::kPublishes && unsent_bytes_ > 0)
    log_of(LogArea::kConnection)
        .warn(
            "consumers with automatic acks have yet to receive {} bytes, and may lose those "
            "messages; use acks, or raise shutdown.drain",
            unsent_bytes_);
  if (stage_ < Stage::kPublishes && left_ > unsent_bytes_)
    log_of(LogArea::kConnection)
        .info(
            "some consumers have not finished in time, and their unacked messages will be "
            "delivered again; see shutdown.drain");
  ++step_;
  std::exchange(then_, nullptr)();
}

void ClientDrain::poll() {
  const auto survey = [follower = follower_, stage = stage_, needed = needed_](Loop& loop) {
    LoopConnections& connections = connections_of(loop);
    if (!follower) connections.drain_all();
    std::vector<Work> work(1);
    for (const ConnectionId id : connections.ids()) {
      Connection* connection = connections.find(id);
      if (connection != nullptr && (!follower || (connection->kind() == ConnectionKind::kClient &&
                                                  connection->peer().relaying_node == *follower)))
        review(*connection, stage, needed, work.data());
    }
    return work;
  };
  gather<Work>(control_, survey,
               [self = shared_from_this(), step = step_](Loop&, std::vector<Work> parts) {
                 if (self->step_ != step) return;
                 Work all;
                 for (Work& part : parts) {
                   all.left += part.left;
                   all.unsent_bytes += part.unsent_bytes;
                   all.handshakes += part.handshakes;
                   all.needed.merge(part.needed);
                 }
                 self->take(all);
               });
}

void ClientDrain::take(const Work& work) {
  // A pause needs one poll to reach its queue, and the last deliveries need another to arrive.
  constexpr int kIdlePolls = 3;
  constexpr MonotonicMs kPollMs = 10;
  // A client gets a reason for the close only after its login. A TCP probe never logs in.
  constexpr MonotonicMs kHandshakeMs = 250;
  const MonotonicMs now = control_.now();
  needed_ = work.needed;
  if (stage_ == Stage::kClose) stage_ = Stage::kAnswers;
  unsent_bytes_ = work.unsent_bytes;
  const std::uint64_t left = work.left + (now < began_at_ + kHandshakeMs ? work.handshakes : 0);
  // TCP can hide the progress of a slow reader for many seconds.
  if (std::exchange(left_, left) != left || unsent_bytes_ > 0) progress_at_ = now;
  idle_polls_ = left_ <= stuck_ ? idle_polls_ + 1 : 0;
  if (idle_polls_ == kIdlePolls ||
      (stage_ < Stage::kPublishes && now - progress_at_ >= patience_ms_)) {
    if (stage_ != Stage::kJobs) return end();
    stage_ = Stage::kReplies;
    stuck_ = left_;
    idle_polls_ = 0;
    progress_at_ = now;
  }
  if (left_ <= stuck_) return poll();
  control_.call_at(now + kPollMs, [self = shared_from_this(), step = step_](Loop&) {
    if (self->step_ == step) self->poll();
  });
}

void ClientDrain::review(Connection& connection, Stage stage, const std::set<QueueId>& needed,
                         Work* work) {
  if (stage >= Stage::kClose) {
    if (stage == Stage::kClose) connection.interrupt(shutdown_error());
    if (!connection.has_ended() && connection.phase() != ConnectionPhase::kClosed) ++work->left;
    return;
  }
  if (connection.kind() != ConnectionKind::kClient) return;
  connection.begin_drain();
  if (stage == Stage::kPublishes) {
    if (connection.phase() == ConnectionPhase::kHandshake) ++work->handshakes;
    if (connection.is_open()) connection.hold_input(Pause::kRefused);
    if (connection.is_open() && connection.has_publishes_under_way()) ++work->left;
  } else if (connection.is_open()) {
    review_consumers(connection, stage, needed, work);
  }
}

void ClientDrain::review_consumers(Connection& connection, Stage stage,
                                   const std::set<QueueId>& needed, Work* work) {
  std::set<QueueId> job_queues;
  bool has_auto_ack = false;
  for (ListedChannel& listed : connection.channel_list()) {
    auto& channel = static_cast<ClientConsumers&>(listed);
    bool are_all_stopped = true;
    for (const auto& [key, consumer] : channel.all()) {
      // Such queues carry replies, and their messages would not outlast the connection anyway.
      const bool is_temporary = consumer->has_exclusive_queue || consumer->has_auto_delete_queue;
      const bool goes_on = stage == Stage::kJobs ? is_temporary || needed.contains(consumer->queue)
                                                 : is_temporary && consumer->terms.no_ack;
      channel.set_stopped(*consumer, !goes_on);
      are_all_stopped &= !goes_on;
      has_auto_ack |= !goes_on && consumer->terms.no_ack;
    }
    // This runs at each poll, and a consumer without a prefetch limit may hold millions.
    constexpr std::size_t kInspectedMax = 1000;
    std::size_t inspected = 0;
    std::size_t of_running = 0;
    channel.unacked().find_oldest([&](const ClientConsumers::Entry& entry) {
      const ClientConsumer* consumer = are_all_stopped ? nullptr : channel.find(entry.consumer);
      if (consumer != nullptr && !consumer->is_stopped) ++of_running;
      job_queues.insert(entry.queue);
      return ++inspected == kInspectedMax;
    });
    // A job counts twice, so that its ack in a transaction shows as progress.
    work->left += 2 * (channel.unacked().size() - of_running);
    for (const ClientConsumers::Deferred& pending : channel.deferred())
      work->left += pending.entries.size();
  }
  const std::uint64_t unsent_bytes = has_auto_ack ? connection.undelivered_bytes() : 0;
  work->unsent_bytes += unsent_bytes;
  work->left += unsent_bytes;
  for (const RecentRequests::Request& request : connection.recent_requests().all()) {
    if (const auto replies = connection.client().vhost()->routes->find_queue(request.reply_to))
      work->needed.insert(*replies);
    // Most tasks have reply_to, so only the requests of a worker keep their queue open.
    if (!job_queues.empty() && !job_queues.contains(request.queue))
      work->needed.insert(request.queue);
  }
}

}  // namespace leveret::server
