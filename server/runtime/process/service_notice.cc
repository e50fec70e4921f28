#include "server/runtime/process/service_notice.h"

#include <cstdlib>
#include <string>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "protocol/base/words.h"

namespace leveret::server {

void notify_systemd(std::string_view state) {
  const char* variable = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = variable == nullptr ? "" : variable;
  sockaddr_un address{AF_UNIX, {}};
  if (path.empty() || path.size() > sizeof address.sun_path) return;
  path.copy(address.sun_path, path.size());
  if (path.starts_with('@')) address.sun_path[0] = '\0';
  // The socket is kept, since the watchdog must be fed when no descriptor is left, too.
  static const int descriptor = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  ::sendto(descriptor, state.data(), state.size(), MSG_NOSIGNAL,
           reinterpret_cast<const sockaddr*>(&address),
           static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
}

void notify_systemd_of_stop(std::int64_t drain_ms) {
  // For links, the last confirms, a handover and the store.
  constexpr std::int64_t kAfterDrainMs = 60'000;
  notify_systemd("STOPPING=1");
  notify_systemd("EXTEND_TIMEOUT_USEC=" + std::to_string((drain_ms + kAfterDrainMs) * 1000));
}

std::int64_t watchdog_interval_ms() {
  const char* limit_us = std::getenv("WATCHDOG_USEC");
  return limit_us == nullptr ? 0 : whole_number<std::int64_t>(limit_us).value_or(0) / 1000 / 4;
}

}  // namespace leveret::server
