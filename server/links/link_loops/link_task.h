#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "server/runtime/loop/deadline_timer.h"
#include "server/runtime/loop/socket.h"
#include "server/runtime/loop/system_clock.h"

namespace leveret::server {

using LinkClock = std::chrono::steady_clock;
using LinkTime = LinkClock::time_point;

class LinkTasks;

// Schedules the steps of one LinkTask. It does nothing once the task has ended. Any thread.
struct LinkWaker {
  // The task takes a step within `delay`.
  void wake(std::chrono::milliseconds delay = {}) const;
  // The task takes a step whenever the socket is ready. Only a step may call this, and the task
  // must close the socket before it ends.
  void watch(Socket& socket) const;

  LinkTasks* tasks = nullptr;
  std::uint64_t id = 0;
};

// A shovel or a federation link, as its event loop sees it.
class LinkTask {
 public:
  static constexpr LinkTime kAtOnce{};

  explicit LinkTask(LinkWaker waker) : waker_(waker) {}
  virtual ~LinkTask() = default;

  // Does a bounded amount of work, and neither waits nor throws. Returns the latest time for the
  // next step. That must be kAtOnce while a socket may have unread bytes that the task wants.
  virtual LinkTime step() = 0;
  // These two are for any thread.
  const LinkWaker& waker() const { return waker_; }
  bool has_ended() const { return ended_; }

 protected:
  // The current step is the last one.
  void end() { ended_ = true; }

 private:
  const LinkWaker waker_;
  std::atomic<bool> ended_{false};
};

// The tasks that share one Loop. A task takes at most one step in each iteration. Any thread.
class LinkTasks {
 public:
  // Starts the loop. Throws std::runtime_error.
  LinkTasks();
  ~LinkTasks() { stop(); }

  // Keeps the task until it has ended.
  void start(std::shared_ptr<LinkTask> task);
  // Waits for the current steps. No step runs afterwards.
  void stop();

 private:
  friend struct LinkWaker;
  struct Entry {
    std::shared_ptr<LinkTask> task;
    std::unique_ptr<DeadlineTimer> timer;
  };

  // The task takes a step at `at` or earlier.
  void schedule(std::uint64_t id, LinkTime at);
  void run_due();

  SystemClock clock_;
  Loops loops_{0, clock_};
  Loop& loop_ = loops_.control();
  // Only the loop uses these two.
  std::map<std::uint64_t, Entry> tasks_;
  std::set<std::uint64_t> due_;
};

}  // namespace leveret::server
