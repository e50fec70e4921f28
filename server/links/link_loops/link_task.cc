#include "server/links/link_loops/link_task.h"

#include <utility>

namespace leveret::server {

void LinkWaker::wake(std::chrono::milliseconds delay) const {
  tasks->loop_.post([*this, at = LinkClock::now() + delay](Loop&) { tasks->schedule(id, at); });
}

void LinkWaker::watch(Socket& socket) const {
  socket.watch(tasks->loop_, [*this](Socket::Ready) { tasks->due_.insert(id); });
}

LinkTasks::LinkTasks() {
  loop_.post([this](Loop& loop) {
    loop.at(Step::kDeliver, [this] { run_due(); });
    loop.busy_while([this] { return !due_.empty(); });
  });
  loop_.start("links");
}

void LinkTasks::start(std::shared_ptr<LinkTask> task) {
  loop_.post([this, task = std::move(task)](Loop& loop) {
    const std::uint64_t id = task->waker().id;
    tasks_[id] = {task, std::make_unique<DeadlineTimer>(loop, [this, id] { due_.insert(id); })};
    due_.insert(id);
  });
}

void LinkTasks::stop() {
  loop_.stop();
  loop_.join();
}

void LinkTasks::schedule(std::uint64_t id, LinkTime at) {
  // Timers that are close together share one wake-up.
  constexpr MonotonicMs kGridMs = 20;
  const auto found = tasks_.find(id);
  if (found == tasks_.end() || at == LinkTime::max()) return;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(at - LinkClock::now()).count();
  if (left > 0)
    return found->second.timer->run_by(((clock_.now_ms() + left) / kGridMs + 1) * kGridMs);
  due_.insert(id);
}

void LinkTasks::run_due() {
  for (const std::uint64_t id : std::exchange(due_, {})) {
    LinkTask& task = *tasks_.at(id).task;
    const LinkTime next = task.step();
    if (task.has_ended()) tasks_.erase(id);
    schedule(id, next);
  }
}

}  // namespace leveret::server
