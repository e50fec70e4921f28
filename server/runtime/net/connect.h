#pragma once

#include <sys/socket.h>

namespace leveret::server {

struct ConnectAttempt {
  int descriptor = -1;  // the caller closes it, also after an error; -1 if there is no socket
  // 0: connected. EINPROGRESS: the socket becomes writable when the attempt has ended. Otherwise
  // the errno value of the failure.
  int error = 0;
};

// Opens a non-blocking TCP socket and starts to connect it. Never waits. Any thread.
ConnectAttempt begin_connect(const sockaddr* address, socklen_t address_bytes);

}  // namespace leveret::server
