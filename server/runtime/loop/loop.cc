#include "server/runtime/loop/loop.h"

#include <algorithm>
#include <optional>

#include "protocol/base/large_scratch.h"
#include "protocol/base/thread.h"
#include "server/runtime/loop/reactor.h"

namespace leveret::server {

Loop::Loop(Loops& loops, std::uint16_t index, const Clock& clock)
    : loops_(loops),
      index_(index),
      clock_(clock),
      reactor_(std::make_unique<Reactor>()),
      now_(clock.now_ms()),
      outboxes_(loops.control_index()) {
  on_mail<Task>([this](const Task& task) { task(*this); });
  // Not through at(), because another loop may construct this one.
  steps_[static_cast<std::size_t>(Step::kMail)].emplace_back([this] { take_mail(); });
  steps_[static_cast<std::size_t>(Step::kSend)].emplace_back([this] { flush_outboxes(); });
}

Loop::~Loop() {
  join();
  while (!owned_.empty()) owned_.pop_back();
}

std::size_t Loop::take_slot() noexcept {
  static std::size_t next = 0;
  return next++;
}

void Loop::at(Step step, std::function<void()> work) {
  assert_home();
  steps_[static_cast<std::size_t>(step)].push_back(std::move(work));
}

void Loop::busy_while(std::function<bool()> busy) {
  assert_home();
  busy_.push_back(std::move(busy));
}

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

void Loop::run() {
  assert_home();
  const LoopAffinity::Running running(affinity_);
  for (bool busy = true; !stop_.load(std::memory_order_acquire); busy = finish_turn()) {
    serve_sockets(busy || has_more_events_);
  }
  take(Step::kCloseQueues);
  take(Step::kCloseJournal);
  flush_outboxes();
}

bool Loop::run_turn() {
  assert_home();
  const LoopAffinity::Running running(affinity_);
  begin_turn();
  return finish_turn();
}

// The steps run between the calls of the io_context. As a posted handler, they would cost another
// epoll_wait in each turn.
void Loop::serve_sockets(bool busy) {
  // Output is written after so many sockets. More of them share a turn if they send little.
  constexpr int kSocketsPerTurn = 4;
  constexpr int kHandlersPerTurn = 64;
  // Only a system call shows that no further socket is ready. While sockets become ready one at a
  // time, most turns save that call. A socket that is missed gets the next turn.
  constexpr int kPollsSkipped = 6;

  has_more_events_ = reactor_->wait(busy ? 0 : sleep_ms());
  begin_turn();
  if (!has_more_events_) return;
  if (polls_to_skip_ > 0 && !busy && !traffic_.awaits_sync) {
    --polls_to_skip_;
    has_more_events_ = false;
    return;
  }
  int handlers = 1;
  while (handlers < kHandlersPerTurn &&
         (traffic_.sockets < kSocketsPerTurn || traffic_.is_small()) &&
         (has_more_events_ = reactor_->poll()))
    ++handlers;
  polls_to_skip_ = handlers == 1 ? kPollsSkipped : 0;
}

bool Loop::sockets_ready() const {
  assert_home();
  return has_more_events_ || reactor_->has_deferred();
}

void Loop::begin_socket_event() {
  assert_home();
  begin_turn();
  ++traffic_.sockets;
}

void Loop::begin_turn() {
  if (std::exchange(in_turn_, true)) return;
  now_ = clock_.now_ms();
  traffic_ = {};
  take(Step::kBegin);
}

bool Loop::finish_turn() {
  for (auto step = static_cast<std::size_t>(Step::kRead);
       step <= static_cast<std::size_t>(Step::kEnd); ++step) {
    for (const auto& work : steps_[step]) work();
  }
  in_turn_ = false;
  if (LargeScratch::take_note()) [[unlikely]]
    shrink_soon();
  return std::any_of(busy_.begin(), busy_.end(), [](const auto& busy) { return busy(); });
}

void Loop::shrink_soon() {
  // A steady flow of large messages allocates its buffers only this often.
  constexpr MonotonicMs kKeptMs = 50;
  if (std::exchange(shrinks_soon_, true)) return;
  call_at(now_ + kKeptMs, [this](Loop&) {
    shrinks_soon_ = false;
    take(Step::kShrink);
  });
}

void Loop::take(Step step) {
  assert_home();
  for (const auto& work : steps_[static_cast<std::size_t>(step)]) work();
}

void Loop::take_mail() {
  now_ = clock_.now_ms();
  traffic_.mail = mailbox_.drain([this](Mail& mail) { handlers_[mail.index()](mail); });
  if (traffic_.mail) now_ = clock_.now_ms();
  timers_.run_due(now_, *this);
}

TimerId Loop::call_at(MonotonicMs at, Task task) {
  assert_home();
  return timers_.add(at, std::move(task));
}

void Loop::cancel_timer(const TimerId& id) {
  assert_home();
  timers_.cancel(id);
}

int Loop::sleep_ms() const {
  const std::optional<MonotonicMs> next = timers_.next();
  if (!next) return -1;
  // The clock goes on while the machine is suspended, and a sleep does not.
  constexpr MonotonicMs kSleepMost = 500;
  return static_cast<int>(std::clamp<MonotonicMs>(*next - clock_.now_ms(), 0, kSleepMost));
}

void Loop::send(std::uint16_t to, Mail mail) {
  assert_home();
  outboxes_.add(to, std::move(mail));
}

void Loop::deliver(std::vector<Mail>&& mails) {
  mailbox_.push(std::move(mails));
  wake();
}

void Loop::tell(std::uint16_t to, Mail mail) {
  assert_home();
  if (to != index_) return send(to, std::move(mail));
  handlers_[mail.index()](mail);
}

void Loop::flush_outboxes() {
  assert_home();
  if (outboxes_.empty()) return;
  const Clearance clearance = guard_ ? guard_() : Clearance::kAll;
  outboxes_.deliver([this, clearance](std::uint16_t to, std::vector<Mail>&& mails) {
    if (clearance != Clearance::kAll && to != index_ && to != loops_.control_index()) {
      if (clearance == Clearance::kNotYet) return false;
      std::erase_if(mails,
                    [](const Mail& mail) { return !std::holds_alternative<PublishedMail>(mail); });
    }
    loops_.at(to).deliver(std::move(mails));
    return true;
  });
}

void Loop::post(Task task) {
  post_without_waking(std::move(task));
  wake();
}

void Loop::post_without_waking(Task task) {
  std::vector<Mail> mails;
  mails.emplace_back(std::move(task));
  mailbox_.push(std::move(mails));
}

void Loop::wake() {
  reactor_->wake();
}

Loops::Loops(std::uint16_t count, const Clock& clock) : count_(count) {
  for (std::uint16_t i = 0; i <= count; ++i) {
    loops_.push_back(std::make_unique<Loop>(*this, i, clock));
  }
}

void Loops::send_to_all(Loop& from, const Task& task) const {
  for (std::uint16_t i = 0; i < count_; ++i) from.send(i, task);
}

}  // namespace leveret::server
