#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "protocol/base/mutex.h"
#include "server/runtime/loop/socket_events.h"

namespace leveret::server {

using LinkClock = std::chrono::steady_clock;
using LinkTime = LinkClock::time_point;

class LinkLoop;

// Schedules the steps of one LinkTask. It does nothing once the task has ended. Any thread.
struct LinkWaker {
  // The task takes a step within `delay`.
  void wake(std::chrono::milliseconds delay = {}) const;
  // The task takes a step whenever the socket becomes readable or writable (edge-triggered), until
  // the socket is closed. Throws std::system_error.
  void watch(int descriptor) const;

  LinkLoop* loop = nullptr;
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

// One thread that runs the steps of many tasks in turn. Any thread.
class LinkLoop {
 public:
  // Throws std::system_error.
  LinkLoop();
  ~LinkLoop() { stop(); }

  // Keeps the task until it has ended.
  void start(std::shared_ptr<LinkTask> task);
  // Waits for the current steps. No step runs afterwards.
  void stop();

 private:
  friend struct LinkWaker;
  using Due = std::pair<LinkTime, std::uint64_t>;
  struct Entry {
    std::shared_ptr<LinkTask> task;
    LinkTime due_at = LinkTime::max();
  };

  void run();
  void take_inbox();
  // Moves the task's next step forward to `at`.
  void schedule(std::uint64_t id, LinkTime at);
  void run_due();
  int sleep_ms() const;

  SocketEvents events_;
  std::atomic<bool> stop_{false};
  std::atomic<bool> has_inbox_{false};
  Mutex mutex_;
  std::vector<std::shared_ptr<LinkTask>> started_ LV_GUARDED_BY(mutex_);
  std::vector<Due> woken_ LV_GUARDED_BY(mutex_);
  // Only the loop's thread uses these two.
  std::map<std::uint64_t, Entry> tasks_;
  std::set<Due> due_;
  std::thread thread_;
};

}  // namespace leveret::server
