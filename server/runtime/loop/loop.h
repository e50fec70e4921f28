#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/loop_affinity.h"
#include "server/runtime/loop/mail.h"
#include "server/runtime/loop/mailbox.h"
#include "server/runtime/loop/outboxes.h"
#include "server/runtime/loop/step.h"
#include "server/runtime/loop/timers.h"

namespace leveret::server {

class Loops;
class Reactor;

// An event loop: one thread with an Asio io_context, a mailbox and timers. Each iteration (a turn)
// runs the handlers of some ready Sockets, and then the Steps of the parts that live on the loop.
// Other threads reach a part only by mail. The loop sleeps only when no part has work left.
//
// Home loop: itself.
class Loop {
 public:
  // Which mail may leave for loops other than this one and the control loop.
  enum class Clearance : std::uint8_t {
    kAll,
    kNotYet,
    kOnlyOutcomes,  // PublishedMail leaves, and the rest is dropped
  };

  Loop(Loops& loops, std::uint16_t index, const Clock& clock);
  ~Loop();

  std::uint16_t index() const { return index_; }
  Loops& loops() const { return loops_; }
  const Clock& clock() const { return clock_; }
  // Checked in the debug and sanitizer builds. In a release it would cost a twentieth of a message.
  void assert_home() const {
#ifdef LEVERET_CHECK_LOOPS
    affinity_.assert_here();
#endif
  }

  // Parts: a loop has at most one of a type, gets them before it runs, and destroys the last first.

  template <typename Part, typename... Arguments>
  Part& add_part(Arguments&&... arguments) {
    auto part = std::make_shared<Part>(std::forward<Arguments>(arguments)...);
    parts_.at(kSlot<Part>) = part.get();
    owned_.push_back(part);
    return *part;
  }
  // REQUIRES: the loop has it.
  template <typename Part>
  Part& part() const {
    return *static_cast<Part*>(parts_[kSlot<Part>]);
  }
  void at(Step step, std::function<void()> work);
  // The loop does not sleep after a turn at whose end this is true.
  void busy_while(std::function<bool()> busy);
  // handle(Kind&) gets all mail of that kind.
  template <typename Kind, typename Handle>
  void on_mail(Handle handle) {
    handlers_[Mail(Kind{}).index()] = [handle](Mail& mail) { handle(*std::get_if<Kind>(&mail)); };
  }
  // Asked before collected mail leaves.
  void guard_mail(std::function<Clearance()> guard) {
    guard_ = std::move(guard);
  }
  Reactor& reactor() const {
    return *reactor_;
  }

  // Running.

  // Any thread.
  void start(const std::string& thread_name);
  // Runs turns on the calling thread until stop().
  void run();
  // One turn on the calling thread, for simulations. True: there is more to do.
  bool run_turn();
  // Any thread. run() returns after the current turn.
  void stop();
  // Any thread but the loop's own.
  void join();
  // Takes a step ahead of its time, too.
  void take(Step step);
  Traffic& traffic() {
    return traffic_;
  }
  // This turn has left input for the next one, which follows without a sleep.
  bool sockets_ready() const;
  // A Socket calls this before its handler.
  void begin_socket_event();

  // Time.

  // As of this turn.
  MonotonicMs now() const {
    return now_;
  }
  std::int64_t wall_ms() const {
    return clock_.wall_ms();
  }
  // Runs the task at that time or soon after. If that may be far ahead, the owner must cancel the
  // timer when it ends, or the task takes memory until then. DeadlineTimer does that.
  TimerId call_at(MonotonicMs at, Task task);
  // Frees the task. Does nothing if the timer has run or was cancelled.
  void cancel_timer(const TimerId& id);

  // Mail; see also ask.h.

  // Sends at the end of the turn, to any loop, this one included.
  void send(std::uint16_t to, Mail mail);
  // As send(), but mail for this loop is handled at once.
  void tell(std::uint16_t to, Mail mail);
  // Sends what was collected so far.
  void flush_outboxes();
  bool has_mail_for_control() const {
    return outboxes_.has_for_control();
  }
  // Any thread, also one that is no loop.
  void post(Task task);
  // Any thread. As post(), but a sleeping loop is not woken. The task runs before any later mail.
  void post_without_waking(Task task);
  // Any thread. The loop takes a turn soon.
  void wake();

 private:
  static constexpr std::size_t kPartTypesMax = 32;
  static std::size_t take_slot() noexcept;
  template <typename Part>
  static inline const std::size_t kSlot = take_slot();

  void serve_sockets(bool busy);
  // Does nothing if the turn has begun.
  void begin_turn();
  bool finish_turn();
  void take_mail();
  void deliver(std::vector<Mail>&& mails);
  void shrink_soon();
  // Until the next timer; -1: there is none.
  int sleep_ms() const;

  // Fixed once the loop runs.
  LoopAffinity affinity_;
  Loops& loops_;
  const std::uint16_t index_;
  const Clock& clock_;
  const std::unique_ptr<Reactor> reactor_;  // outlives the sockets in parts, mail and timers
  std::array<void*, kPartTypesMax> parts_{};
  std::vector<std::shared_ptr<void>> owned_;
  std::array<std::vector<std::function<void()>>, kSteps> steps_;
  std::vector<std::function<bool()>> busy_;
  std::array<std::function<void(Mail&)>, std::variant_size_v<Mail>> handlers_;
  std::function<Clearance()> guard_;
  std::thread thread_;

  // Shared with other threads.
  std::atomic<bool> stop_{false};
  Mailbox<Mail> mailbox_;

  MonotonicMs now_;
  bool in_turn_ = false;
  bool shrinks_soon_ = false;
  bool has_more_events_ = false;  // serve_sockets() has stopped at its limit
  int polls_to_skip_ = 0;
  Traffic traffic_;
  Timers timers_;
  Outboxes<Mail> outboxes_;
};

// The loops of a broker: count() for sessions and queues, and behind them the control loop. Any
// thread.
class Loops {
 public:
  Loops(std::uint16_t count, const Clock& clock);

  std::uint16_t count() const { return count_; }
  std::uint16_t control_index() const { return count_; }
  Loop& at(std::uint16_t index) const { return *loops_[index]; }
  Loop& control() const { return *loops_[count_]; }
  // Sends the task to every loop but the control loop. REQUIRES: the caller is `from`.
  void send_to_all(Loop& from, const Task& task) const;

  // The broker shuts down. False: it did so already.
  bool begin_stopping() { return !stopping_.exchange(true, std::memory_order_acq_rel); }
  bool stopping() const { return stopping_.load(std::memory_order_acquire); }

  // No loop runs any more, so nobody need wait for one.
  void note_ended() { ended_ = true; }
  const std::atomic<bool>& ended() const { return ended_; }

 private:
  const std::uint16_t count_;
  std::atomic<bool> ended_{false};
  std::atomic<bool> stopping_{false};
  std::vector<std::unique_ptr<Loop>> loops_;
};

}  // namespace leveret::server
