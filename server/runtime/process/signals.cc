#include "server/runtime/process/signals.h"

#include <csignal>
#include <cstdlib>
#include <pthread.h>
#include <spdlog/spdlog.h>
#include <utility>

#include "protocol/base/thread.h"
#include "server/runtime/process/logging.h"

namespace leveret::server {
namespace {

sigset_t taken_signals() {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : {SIGHUP, SIGINT, SIGTERM, SIGUSR1}) sigaddset(&set, signal);
  return set;
}

}  // namespace

Signals::Signals() {
  const sigset_t taken = taken_signals();
  pthread_sigmask(SIG_BLOCK, &taken, nullptr);
  thread_ = start_thread("signals", [this] { run(); });
}

Signals::~Signals() {
  {
    const Lock lock(mutex_);
    ending_ = true;
  }
  // NOLINTNEXTLINE(bugprone-bad-signal-to-kill-thread): the thread takes it with sigwait().
  pthread_kill(thread_.native_handle(), SIGTERM);
  thread_.join();
}

void Signals::leave_pending() {
  {
    const Lock lock(mutex_);
    leaves_ = true;
  }
  pthread_kill(thread_.native_handle(), SIGHUP);
  thread_.join();
}

void Signals::run() {
  const sigset_t taken = taken_signals();
  while (true) {
    int signal = 0;
    sigwait(&taken, &signal);
    if (signal == SIGHUP || signal == SIGUSR1) reopen_log();
    if (signal == SIGUSR1) {
      spdlog::info("SIGUSR1 received, reopening the log files");
      continue;
    }
    const Lock lock(mutex_);
    if (leaves_ && signal == SIGHUP) return;
    if (receive_) {
      receive_(signal);
    } else if (ending_) {
      if (signal == SIGTERM) return;
    } else if (signal == SIGHUP) {
      hang_up_waits_ = true;
    } else {
      spdlog::info("{} received during startup, exiting", signal == SIGTERM ? "SIGTERM" : "SIGINT");
      flush_log();
      std::_Exit(EXIT_SUCCESS);
    }
  }
}

Signals::Receiver::Receiver(Signals& signals, Receive receive) : signals_(signals) {
  const Lock lock(signals_.mutex_);
  if (std::exchange(signals_.hang_up_waits_, false)) receive(SIGHUP);
  signals_.receive_ = std::move(receive);
}

Signals::Receiver::~Receiver() {
  const Lock lock(signals_.mutex_);
  signals_.receive_ = nullptr;
  signals_.ending_ = true;
}

}  // namespace leveret::server
