#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "server/runtime/loop/loop.h"

namespace leveret::server {

class Connection;
struct StopTerms;

// The steps by which a planned stop lets clients finish their work. It covers all clients, or those
// of one follower. It polls the loops, so that the message path has to record almost nothing.
//
// Used on the control loop, where the callbacks run too. Each step ends the previous one without
// its callback. A running step keeps the object alive.
class ClientDrain : public std::enable_shared_from_this<ClientDrain> {
 public:
  using Then = std::function<void()>;

  // `handover_bytes`: see StopTerms.
  ClientDrain(Loop& control, std::optional<std::string> follower, std::uint64_t handover_bytes)
      : control_(control), follower_(std::move(follower)), handover_bytes_(handover_bytes) {}

  // Has the queues withhold what can wait (see StopHold), and waits for the acks of the present
  // jobs. Queues of replies and requests deliver meanwhile. It then waits once more, for the jobs
  // that have begun since. All that takes at most `limit_ms`, and less if acks stop coming.
  void finish_jobs(MonotonicMs limit_ms, Then then);
  // Stops reading, and waits briefly for the logins, publishes and commits that are under way.
  void finish_publishes(Then then);
  // Closes the connections, and waits for at most `limit_ms` until the clients have answered.
  void close(MonotonicMs limit_ms, Then then);
  // After close(), if the broker is about to stop: ends the connections whose sockets have not
  // taken all messages without acks, and waits until those are back in their queues.
  void requeue_unsent(Then then);

 private:
  enum class Stage : std::uint8_t { kJobs, kLastJobs, kPublishes, kClose, kAnswers, kUnsent };
  // What the clients of one loop, or of all, have not finished.
  struct Work;
  // What each loop is told at a poll.
  struct Question {
    Stage stage = Stage::kJobs;
    std::shared_ptr<const StopTerms> terms;
    std::set<QueueId> needed;  // for replies
    // The stage waits for the deliveries up to this time, because a busy queue never comes to rest.
    // Empty: the terms may not have reached all queues yet, so all deliveries count.
    std::optional<MonotonicMs> cutoff;
  };

  static void review(Connection& connection, const Question& question, Work* work);
  static void review_consumers(Connection& connection, const Question& question, Work* work);
  void enter(Stage stage);
  void begin(Stage stage, MonotonicMs limit_ms, Then then);
  void poll();
  void take(const Work& work);
  void end();

  Loop& control_;
  const std::optional<std::string> follower_;
  const std::uint64_t handover_bytes_;
  Question question_;
  Then then_;
  std::uint64_t step_ = 0;   // Timers and answers of other steps are ignored.
  std::uint64_t left_ = 0;   // at the last poll
  std::uint64_t stuck_ = 0;  // what kJobs has given up on
  std::uint64_t unsent_bytes_ = 0;
  MonotonicMs began_at_ = 0;
  MonotonicMs progress_at_ = 0;
  MonotonicMs patience_ms_ = 0;
  int polls_ = 0;  // in this stage
  int idle_polls_ = 0;
};

}  // namespace leveret::server
