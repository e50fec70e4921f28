#include "server/tools/ctl/checked_output.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstring>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>

#include "server/tools/ctl/invocation.h"

namespace leveret::ctl {
namespace {

[[noreturn]] void fail_output() {
  const std::string reason = std::strerror(errno);
  throw Failure(EX_IOERR, "Cannot write to standard output: " + reason + ".");
}

// An error on the descriptor counts as an event too.
bool has_output_event(short events, int timeout_ms) {
  pollfd output{STDOUT_FILENO, events, 0};
  return ::poll(&output, 1, timeout_ms) > 0;
}

// A reader such as `head` exits and leaves the rest in the pipe. No event reports an empty pipe.
bool wait_until_pipe_is_read(const std::function<void()>& while_waiting) {
  constexpr std::chrono::microseconds kPauseMax(20'000);
  for (std::chrono::microseconds pause(50);; pause = std::min(2 * pause, kPauseMax)) {
    const bool was_closed = is_output_closed();
    int unread = 0;
    if (::ioctl(STDOUT_FILENO, FIONREAD, &unread) != 0) fail_output();
    if (unread == 0 || was_closed) return unread == 0;
    while_waiting();
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace

bool is_output_closed() {
  return has_output_event(0, 0);
}

bool write_checked(std::string_view bytes, const std::function<void()>& while_waiting) {
  struct stat output {};
  if (::fstat(STDOUT_FILENO, &output) != 0) fail_output();
  while (!bytes.empty()) {
    while_waiting();
    if (!has_output_event(POLLOUT, /*timeout_ms=*/100)) continue;
    // A larger write to a pipe could block.
    const ssize_t written =
        ::write(STDOUT_FILENO, bytes.data(), std::min<std::size_t>(bytes.size(), PIPE_BUF));
    if (written >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(written));
    } else if (errno == EPIPE) {
      return false;
    } else if (errno != EINTR && errno != EAGAIN) {
      fail_output();
    }
  }
  if (S_ISREG(output.st_mode) && ::fdatasync(STDOUT_FILENO) != 0) fail_output();
  return !S_ISFIFO(output.st_mode) || wait_until_pipe_is_read(while_waiting);
}

}  // namespace leveret::ctl
