#pragma once

#include <functional>
#include <thread>

#include "protocol/base/mutex.h"

namespace leveret::server {

// SIGHUP, SIGINT, SIGTERM and SIGUSR1 for a process that serves. They are blocked in the thread
// that constructs this, and so in all threads that it starts later; one thread waits for them. So
// there is no moment at which they do what the system has them do, or nothing, as for process 1 of
// a container.
//
// While nobody receives them, which is during the start, SIGINT and SIGTERM end the process with
// exit code 0: nothing is served yet, and a start is as safe from its end as from a crash. SIGHUP
// is kept for the receiver.
//
// SIGHUP and SIGUSR1 reopen the log files, at any time. The receiver never gets SIGUSR1.
class Signals {
 public:
  using Receive = std::function<void(int signal)>;

  Signals();
  // What comes from then on is without effect: the process is ending.
  ~Signals();
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;

  // Before the process executes another program: what comes from now on waits for that.
  // REQUIRES: this is never destroyed.
  void leave_pending();

  // Gets the signals as long as it lives. `receive` is called on the thread that waits for them.
  class Receiver {
   public:
    Receiver(Signals& signals, Receive receive);
    ~Receiver();
    Receiver(const Receiver&) = delete;
    Receiver& operator=(const Receiver&) = delete;

   private:
    Signals& signals_;
  };

 private:
  void run();

  Mutex mutex_;
  Receive receive_ LV_GUARDED_BY(mutex_);
  bool hang_up_waits_ LV_GUARDED_BY(mutex_) = false;
  bool ending_ LV_GUARDED_BY(mutex_) = false;  // there was a receiver, or this is being destroyed
  bool leaves_ LV_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace leveret::server
