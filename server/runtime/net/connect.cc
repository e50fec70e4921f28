#include "server/runtime/net/connect.h"

#include <cerrno>

namespace leveret::server {

ConnectAttempt begin_connect(const sockaddr* address, socklen_t address_bytes) {
  const int descriptor =
      ::socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0 || ::connect(descriptor, address, address_bytes) != 0)
    return {descriptor, errno};
  return {descriptor, 0};
}

}  // namespace leveret::server
