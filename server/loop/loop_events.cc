#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include "protocol/base/thread.h"
#include "server/amqp/session.h"
#include "server/broker.h"
#include "server/durability/running_store.h"
#include "server/loop/loop.h"
#include "server/queues/queue_host.h"

// What a loop waits for: sockets, mail, time.
namespace leveret::server {
namespace {

// Sockets served before their output is written. Without a bound a publisher whose socket is always
// readable would keep the turn from ending.
constexpr int kHandledPerTurn = 4;
// Many clients that send little share a turn: its journal write, and its look at the mailbox.
constexpr int kSmallHandledPerTurn = 64;
// How often sessions look at their heartbeats and time-outs: a quarter of the shortest heartbeat
// would be exact enough; half a second costs nothing.
constexpr MonotonicMs kTick = 500;

}  // namespace

void Loop::start(const std::string& thread_name) {
  thread_ = start_thread(thread_name, [this] { run(); });
}

void Loop::stop() {
  stop_.store(true, std::memory_order_release);
  wake();
}

void Loop::join() {
  if (thread_.joinable()) thread_.join();
}

void Loop::wake() {
  if (events_) return events_->wake();
  if (!wake_posted_.exchange(true, std::memory_order_acq_rel)) {
    boost::asio::post(*io_, [this] { wake_posted_.store(false, std::memory_order_release); });
  }
}

void Loop::run() {
  affinity_.bind_here();
  refresh_now();
  if (io_) {
    run_control();
  } else {
    run_sessions();
  }
  for (const auto& host : queues_) {
    if (host) host->unmark_rest();
  }
  write_journal();
  if (store_) {
    // Whoever has waited for that may have something to say.
    durable_->store().journal().sync();
    run_durable();
    write_journal();
  }
  flush_outboxes();
}

void Loop::run_control() {
  auto work = boost::asio::make_work_guard(*io_);
  while (!stop_.load(std::memory_order_acquire)) {
    refresh_now();
    int handled = 0;
    while (handled < kSmallHandledPerTurn && io_->poll_one() > 0) ++handled;
    // A handler may have stopped the loop, and the next one taken the wake-up for it.
    if (!finish_turn(handled) && !stop_.load(std::memory_order_acquire)) io_->run_one();
  }
}

void Loop::run_sessions() {
  tick_sessions();
  for (bool busy = false; !stop_.load(std::memory_order_acquire);) {
    events_->wait(busy ? 0 : sleep_ms());
    refresh_now();
    store_->begin_turn();
    busy = finish_turn(handle_events());
  }
}

int Loop::handle_events() {
  bytes_read_ = 0;
  only_publishers_wait_ = true;
  int handled = 0;
  while (handled < kHandledPerTurn ||
         (handled < kSmallHandledPerTurn && bytes_read_ < kSmallTurnBytes)) {
    const SocketEvents::Event* event = events_->next();
    if (event == nullptr) {
      // What has come meanwhile shares the turn, and its sync. A single message is not held up.
      if (handled <= 1 && confirms_of_turn_.empty()) break;
      if (!events_->look()) break;
      continue;
    }
    ++handled;
    Session* session = find_session(event->id);
    if (session == nullptr) continue;
    const std::size_t waiting = confirms_of_turn_.size();
    const std::size_t read = bytes_read_;
    const bool writes = session->waits_to_write();
    session->on_event(*event);
    // The kernel also tells of what a session has found already.
    const bool nothing_new = bytes_read_ == read && !writes;
    only_publishers_wait_ &= nothing_new || confirms_of_turn_.size() > waiting;
  }
  return handled;
}

void Loop::tick_sessions() {
  // Stopped, or held up by a disk: what clients have sent meanwhile may not be read yet.
  const MonotonicMs away = tick_due_ == 0 ? 0 : now_ - tick_due_;
  for (const std::shared_ptr<Session>& session : sessions()) {
    if (away >= kTick) session->excuse(away);
    session->on_tick();
  }
  tick_due_ = now_ + kTick;
  call_at(tick_due_, [](Loop& loop) { loop.tick_sessions(); });
}

void Loop::schedule(const QueueId& id, MonotonicMs deadline) {
  timers_.push_back({deadline, id});
  std::push_heap(timers_.begin(), timers_.end(), std::greater<>{});
}

void Loop::call_at(MonotonicMs at, std::function<void(Loop&)> call) {
  calls_.push_back({at, std::move(call)});
  std::push_heap(calls_.begin(), calls_.end(), std::greater<>{});
}

int Loop::sleep_ms() const {
  MonotonicMs at = std::numeric_limits<MonotonicMs>::max();
  if (!timers_.empty()) at = timers_.front().at;
  if (!calls_.empty()) at = std::min(at, calls_.front().at);
  const MonotonicMs left = std::max<MonotonicMs>(at - clock_.now_ms(), 0);
  return static_cast<int>(std::min<MonotonicMs>(left, kTick));
}

void Loop::run_due_timers() {
  if (timers_.empty() && calls_.empty()) return;
  refresh_now();
  // Those that are set meanwhile wait for the next turn, even if they are due.
  for (std::size_t left = timers_.size(); left > 0 && timers_.front().at <= now_; --left) {
    std::pop_heap(timers_.begin(), timers_.end(), std::greater<>{});
    const Timer due = timers_.back();
    timers_.pop_back();
    if (QueueHost* host = find_queue(due.queue)) host->on_timer(due.at);
  }
  // Calls may ask for more, which are not due before the next turn.
  const MonotonicMs now = now_;
  while (!calls_.empty() && calls_.front().at <= now) {
    std::pop_heap(calls_.begin(), calls_.end(), std::greater<>{});
    const Call due = std::move(calls_.back());
    calls_.pop_back();
    due.call(*this);
  }
}

}  // namespace leveret::server
