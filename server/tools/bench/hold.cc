#include "server/tools/bench/hold.h"

#include <atomic>
#include <csignal>
#include <cstdio>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

namespace leveret::bench {
namespace {

constexpr int kHoldNapMs = 100;

std::atomic<bool> signalled{false};
static_assert(std::atomic<bool>::is_always_lock_free);  // for a signal handler

// Shells give their background jobs /dev/null, which is at its end from the beginning.
bool input_has_an_end() {
  struct stat info {};
  return ::fstat(STDIN_FILENO, &info) == 0 &&
         (S_ISFIFO(info.st_mode) || S_ISSOCK(info.st_mode) || ::isatty(STDIN_FILENO) == 1);
}

}  // namespace

void hold() {
  struct sigaction action {};
  action.sa_handler = [](int) { signalled = true; };
  ::sigaction(SIGINT, &action, nullptr);
  ::sigaction(SIGTERM, &action, nullptr);
  std::fputs("leveret-bench: holding, until SIGINT or the end of the input\n", stderr);
  pollfd wait{input_has_an_end() ? STDIN_FILENO : -1, POLLIN, 0};
  while (!signalled) {
    // Naps: a signal may go to another thread.
    if (::poll(&wait, 1, kHoldNapMs) <= 0) continue;
    char bytes[256];
    if (::read(STDIN_FILENO, bytes, sizeof bytes) <= 0) return;
  }
}

}  // namespace leveret::bench
