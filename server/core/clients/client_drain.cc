#include "server/core/clients/client_drain.h"

#include <algorithm>

#include "server/core/clients/consume/client_consumers.h"
#include "server/core/clients/loop_connections.h"
#include "server/core/queues/delivery/stop_hold.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {

struct ClientDrain::Work {
  // Deliveries, bytes or connections. It matters only whether the sum changes, and whether it is 0.
  std::uint64_t left = 0;
  std::uint64_t unsent_bytes = 0;  // for consumers without acks; also counted in `left`
  std::uint64_t handshakes = 0;
  std::uint64_t last_acks = 0;  // those that can still be read in kPublishes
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

// The idle polls take longer than the mail to the queues.
void ClientDrain::requeue_unsent(Then then) {
  constexpr MonotonicMs kLimitMs = 1000;
  begin(Stage::kUnsent, kLimitMs, std::move(then));
}

void ClientDrain::enter(Stage stage) {
  const StopTerms terms{stage != Stage::kJobs, handover_bytes_, !follower_};
  question_ = {stage, std::make_shared<StopTerms>(terms), {}, {}};
  polls_ = idle_polls_ = 0;
  began_at_ = progress_at_ = control_.now();
}

void ClientDrain::begin(Stage stage, MonotonicMs limit_ms, Then then) {
  enter(stage);
  then_ = std::move(then);
  stuck_ = 0;
  // A loop that hangs answers no poll.
  control_.call_at(control_.now() + limit_ms, [self = shared_from_this(), step = ++step_](Loop&) {
    if (self->step_ == step) self->end();
  });
  poll();
}

void ClientDrain::end() {
  if (question_.stage < Stage::kPublishes && unsent_bytes_ > 0)
    log_of(LogArea::kConnection)
        .warn(
            "consumers with automatic acks have yet to receive {} bytes, and may lose those "
            "messages; use acks, or raise shutdown.drain",
            unsent_bytes_);
  if (question_.stage < Stage::kPublishes && left_ > unsent_bytes_)
    log_of(LogArea::kConnection)
        .info(
            "some consumers have not finished in time, and their unacked messages will be "
            "delivered again; see shutdown.drain");
  ++step_;
  std::exchange(then_, nullptr)();
}

void ClientDrain::poll() {
  const auto survey = [follower = follower_, question = question_](Loop& loop) {
    LoopConnections& connections = connections_of(loop);
    if (!follower) connections.drain_all(question.terms);
    std::vector<Work> work(1);
    for (const ConnectionId id : connections.ids()) {
      Connection* connection = connections.find(id);
      if (connection != nullptr && (!follower || (connection->kind() == ConnectionKind::kClient &&
                                                  connection->peer().relaying_node == *follower)))
        review(*connection, question, work.data());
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
                   all.last_acks += part.last_acks;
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
  // Publishers without confirms do not notice that they are no longer read, so this is short.
  constexpr MonotonicMs kLastAcksMs = 20;
  const MonotonicMs now = control_.now();
  if (question_.stage == Stage::kJobs) question_.needed = work.needed;
  if (++polls_ == kIdlePolls) question_.cutoff = control_.clock().now_ms();
  if (question_.stage == Stage::kClose) question_.stage = Stage::kAnswers;
  unsent_bytes_ = work.unsent_bytes;
  const std::uint64_t left = work.left + (now < began_at_ + kHandshakeMs ? work.handshakes : 0) +
                             (now < began_at_ + kLastAcksMs ? work.last_acks : 0);
  // TCP can hide the progress of a slow reader for many seconds.
  if (std::exchange(left_, left) != left || unsent_bytes_ > 0) progress_at_ = now;
  idle_polls_ = left_ <= stuck_ ? idle_polls_ + 1 : 0;
  if (idle_polls_ == kIdlePolls ||
      (question_.stage < Stage::kPublishes && now - progress_at_ >= patience_ms_)) {
    if (question_.stage != Stage::kJobs) return end();
    enter(Stage::kLastJobs);
    stuck_ = left_;
  }
  if (left_ <= stuck_) return poll();
  control_.call_at(now + kPollMs, [self = shared_from_this(), step = step_](Loop&) {
    if (self->step_ == step) self->poll();
  });
}

void ClientDrain::review(Connection& connection, const Question& question, Work* work) {
  const Stage stage = question.stage;
  if (stage == Stage::kUnsent) return connection.end_if_unsent();
  if (stage >= Stage::kClose) {
    if (stage == Stage::kClose) connection.interrupt(shutdown_error());
    if (!connection.has_ended() && connection.phase() != ConnectionPhase::kClosed) ++work->left;
    return;
  }
  if (connection.kind() != ConnectionKind::kClient) return;
  connection.drain(question.terms);
  if (stage == Stage::kPublishes && connection.phase() == ConnectionPhase::kHandshake)
    ++work->handshakes;
  if (!connection.is_open()) return;
  if (stage < Stage::kPublishes) return review_consumers(connection, question, work);
  if (connection.has_publishes_under_way()) ++work->left;
  // A consumer may need its acks to be read in order to get the last confirmed messages.
  bool consumes = false;
  std::uint64_t unacked = 0;
  for (ListedChannel& listed : connection.channel_list()) {
    auto& channel = static_cast<ClientConsumers&>(listed);
    consumes |= !channel.is_quiet();
    unacked += channel.unacked().size();
  }
  if (!consumes || connection.client().throttle().has_published())
    return connection.hold_input(Pause::kRefused);
  work->last_acks += unacked;
}

void ClientDrain::review_consumers(Connection& connection, const Question& question, Work* work) {
  const auto is_awaited = [&question](const ClientConsumers::Entry& entry) {
    return !question.cutoff ||
           static_cast<std::int32_t>(entry.delivered_at -
                                     static_cast<std::uint32_t>(*question.cutoff)) <= 0;
  };
  std::set<QueueId> job_queues;
  bool has_auto_ack = false;
  for (ListedChannel& listed : connection.channel_list()) {
    auto& channel = static_cast<ClientConsumers&>(listed);
    for (const auto& [key, consumer] : channel.all()) {
      // Such queues usually carry replies, and nobody waits for a slow subscriber.
      const bool is_temporary = consumer->has_exclusive_queue || consumer->has_auto_delete_queue;
      const bool is_needed = question.stage == Stage::kJobs
                                 ? is_temporary || question.needed.contains(consumer->queue)
                                 : is_temporary && consumer->terms.no_ack;
      channel.set_stop_terms(*consumer, is_needed ? nullptr : question.terms);
      has_auto_ack |= !is_temporary && consumer->terms.no_ack;
    }
    // This runs at each poll, and a consumer without a prefetch limit may hold millions.
    constexpr std::size_t kInspectedMax = 1000;
    std::size_t inspected = 0;
    std::size_t jobs = 0;
    channel.unacked().find_oldest([&](const ClientConsumers::Entry& entry) {
      if (is_awaited(entry)) ++jobs;
      job_queues.insert(entry.queue);
      return ++inspected == kInspectedMax;
    });
    // A job counts twice, so that its ack in a transaction shows as progress.
    work->left += 2 * (jobs == kInspectedMax ? channel.unacked().size() : jobs);
    for (const ClientConsumers::Deferred& pending : channel.deferred()) {
      if (!pending.entries.empty() && is_awaited(pending.entries.front()))
        work->left += pending.entries.size();
    }
  }
  if (!question.cutoff) connection.mark_output();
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
