#include "server/ha/network/tcp_state.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace leveret::server {
namespace {

// All fields are zero if the kernel does not answer.
tcp_info tcp_info_of(int descriptor) {
  tcp_info info{};
  socklen_t size = sizeof info;
  ::getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size);
  return info;
}

void set_socket_option(int descriptor, int level, int option, int value) {
  ::setsockopt(descriptor, level, option, &value, sizeof value);
}

}  // namespace

bool is_connecting(int descriptor) {
  return tcp_info_of(descriptor).tcpi_state == TCP_SYN_SENT;
}

bool is_established(int descriptor) {
  const int state = tcp_info_of(descriptor).tcpi_state;
  return state != TCP_SYN_SENT && state != TCP_CLOSE;
}

bool is_retransmitting(int descriptor) {
  return tcp_info_of(descriptor).tcpi_retransmits > 0;
}

void probe_when_idle(int descriptor) {
  set_socket_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_socket_option(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, 3);
  set_socket_option(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, 1);
  set_socket_option(descriptor, IPPROTO_TCP, TCP_KEEPCNT, 3);
}

void limit_stalls(int descriptor) {
  set_socket_option(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, 10'000);
}

void discard_on_close(int descriptor) {
  const linger none{1, 0};
  ::setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &none, sizeof none);
}

}  // namespace leveret::server
