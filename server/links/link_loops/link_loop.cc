#include "server/links/link_loops/link_loop.h"

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "protocol/base/thread.h"

namespace leveret::server {

void LinkWaker::wake(std::chrono::milliseconds delay) const {
  const Lock lock(loop->mutex_);
  loop->woken_.emplace_back(LinkClock::now() + delay, id);
  loop->has_inbox_ = true;
  loop->events_.wake();
}

void LinkWaker::watch(int descriptor) const {
  if (!loop->events_.watch(descriptor, ConnectionId(id)) && errno != EEXIST)
    throw std::system_error(errno, std::generic_category(), "cannot watch the socket");
}

LinkLoop::LinkLoop() : thread_(start_thread("links", [this] { run(); })) {}

void LinkLoop::start(std::shared_ptr<LinkTask> task) {
  const LinkWaker waker = task->waker();
  {
    const Lock lock(mutex_);
    started_.push_back(std::move(task));
  }
  waker.wake();
}

void LinkLoop::stop() {
  stop_ = true;
  events_.wake();
  if (thread_.joinable()) thread_.join();
}

void LinkLoop::run() {
  while (!stop_) {
    events_.wait(sleep_ms());
    if (has_inbox_.exchange(false)) take_inbox();
    while (const SocketEvents::Event* event = events_.next())
      schedule(event->id.value, LinkTask::kAtOnce);
    run_due();
  }
}

void LinkLoop::take_inbox() {
  const Lock lock(mutex_);
  for (const auto& task : started_) tasks_[task->waker().id].task = task;
  for (const auto& [at, id] : woken_) schedule(id, at);
  started_.clear();
  woken_.clear();
}

void LinkLoop::schedule(std::uint64_t id, LinkTime at) {
  const auto found = tasks_.find(id);
  if (found == tasks_.end() || found->second.due_at <= at) return;
  due_.erase({std::exchange(found->second.due_at, at), id});
  due_.emplace(at, id);
}

void LinkLoop::run_due() {
  const auto later = due_.upper_bound({LinkClock::now(), UINT64_MAX});
  const std::vector<Due> round(due_.begin(), later);
  due_.erase(due_.begin(), later);
  for (const auto& [at, id] : round) {
    Entry& entry = tasks_.at(id);
    entry.due_at = LinkTime::max();
    const LinkTime next = entry.task->step();
    if (entry.task->has_ended()) tasks_.erase(id);
    schedule(id, next);
  }
}

int LinkLoop::sleep_ms() const {
  // Timers that are close together share one wake-up.
  constexpr std::int64_t kShortestMs = 20;
  constexpr std::int64_t kLongestMs = 60'000;
  if (due_.empty()) return -1;
  const std::int64_t left =
      std::chrono::ceil<std::chrono::milliseconds>(due_.begin()->first - LinkClock::now()).count();
  return left <= 0 ? 0 : static_cast<int>(std::clamp(left, kShortestMs, kLongestMs));
}

}  // namespace leveret::server
