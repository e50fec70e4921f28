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

// The steps by which a planned stop lets clients finish their work. It covers all clients, or those
// of one follower. It polls the loops, so that the message path has to record almost nothing.
//
// Used on the control loop, where the callbacks run too. Each step ends the previous one without
// its callback. A running step keeps the object alive.
class ClientDrain : public std::enable_shared_from_this<ClientDrain> {
 public:
  using Then = std::function<void()>;

  ClientDrain(Loop& control, std::optional<std::string> follower)
      : control_(control), follower_(std::move(follower)) {}

  // Pauses the consumers, and waits for their acks for at most `limit_ms`. It ends earlier if acks
  // stop coming. Queues of replies and requests deliver for as long as other jobs are unacked.
  void finish_jobs(MonotonicMs limit_ms, Then then);
  // Stops reading, and waits briefly for the logins, publishes and commits that are under way.
  void finish_publishes(Then then);
  // Closes the connections, and waits for at most `limit_ms` until the clients have answered.
  void close(MonotonicMs limit_ms, Then then);

 private:
  enum class Stage : std::uint8_t { kJobs, kReplies, kPublishes, kClose, kAnswers };
  // What the clients of one loop, or of all, have not finished.
  struct Work;

  static void review(Connection& connection, Stage stage, const std::set<QueueId>& needed,
                     Work* work);
  static void review_consumers(Connection& connection, Stage stage, const std::set<QueueId>& needed,
                               Work* work);
  void begin(Stage stage, MonotonicMs limit_ms, Then then);
  void poll();
  void take(const Work& work);
  void end();

  Loop& control_;
  const std::optional<std::string> follower_;
  Stage stage_ = Stage::kJobs;
  Then then_;
  std::uint64_t step_ = 0;    // Timers and answers of other steps are ignored.
  std::set<QueueId> needed_;  // for replies
  std::uint64_t left_ = 0;    // at the last poll
  std::uint64_t stuck_ = 0;   // what kJobs has given up on
  std::uint64_t unsent_bytes_ = 0;
  MonotonicMs began_at_ = 0;
  MonotonicMs progress_at_ = 0;
  MonotonicMs patience_ms_ = 0;
  int idle_polls_ = 0;
};

}  // namespace leveret::server
