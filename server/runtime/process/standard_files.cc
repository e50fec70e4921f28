#include "server/runtime/process/standard_files.h"

#include <algorithm>
#include <fcntl.h>
#include <poll.h>
#include <string>
#include <unistd.h>

namespace leveret::server {
namespace {

constexpr int kPatienceMs = 1000;
// A pipe that can be written to takes as much at once.
constexpr std::size_t kErrorPiece = 4096;

}  // namespace

void keep_standard_files() {
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    // The lowest free number is the one that is missing.
    if (::fcntl(descriptor, F_GETFD) < 0) static_cast<void>(::open("/dev/null", O_RDWR));
  }
}

void print_error(std::string_view text) {
  const std::string line = std::string(text) + '\n';
  std::string_view rest = line;
  while (!rest.empty()) {
    pollfd ready{STDERR_FILENO, POLLOUT, 0};
    if (::poll(&ready, 1, kPatienceMs) <= 0) return;
    const ssize_t size = ::write(STDERR_FILENO, rest.data(), std::min(rest.size(), kErrorPiece));
    if (size <= 0) return;
    rest.remove_prefix(static_cast<std::size_t>(size));
  }
}

}  // namespace leveret::server
