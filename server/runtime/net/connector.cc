#include "server/runtime/net/connector.h"

#include <cerrno>
#include <poll.h>
#include <system_error>
#include <utility>

#include "server/runtime/net/client_stream.h"
#include "server/runtime/net/connect.h"

namespace leveret::server {

void ConnectTarget::resolve() {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int code = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found))
    throw std::runtime_error("cannot find " + host + ": " + ::gai_strerror(code));
  addresses.reset(found, ::freeaddrinfo);
}

Connector::Connector(ConnectTarget target, Time deadline)
    : target_(std::move(target)), deadline_(deadline), address_(target_.addresses.get()) {}

std::unique_ptr<Transport> Connector::advance() {
  if (std::chrono::steady_clock::now() >= deadline_) throw TimedOut("no answer in time");
  if (!handshake_) {
    if (!connect_socket()) return nullptr;
    auto plain = std::make_unique<TcpTransport>(socket_.release());
    if (!target_.tls) return plain;
    handshake_ = std::make_unique<TlsTransport>(
        std::move(plain), target_.tls,
        target_.server_name.empty() ? target_.host : target_.server_name);
  }
  if (handshake_->continue_handshake() == Transport::Status::kWait) return nullptr;
  if (!handshake_->peer().tls) throw_connection_lost(*handshake_);
  return std::move(handshake_);
}

bool Connector::connect_socket() {
  int error = 0;
  for (; address_ != nullptr; address_ = address_->ai_next) {
    error = socket_.descriptor() < 0 ? begin_attempt() : attempt_result();
    if (error == EINPROGRESS) socket_.await_output();
    if (error == 0 || error == EINPROGRESS) return error == 0;
    socket_.reset();
  }
  throw std::system_error(error, std::generic_category(),
                          "cannot connect to " + target_.host + ":" + std::to_string(target_.port));
}

int Connector::begin_attempt() {
  // An address that does not answer must leave time for the remaining ones.
  int untried = 1;
  for (const addrinfo* at = address_->ai_next; at != nullptr; at = at->ai_next) ++untried;
  const Time now = std::chrono::steady_clock::now();
  address_deadline_ = now + (deadline_ - now) / untried;
  const ConnectAttempt attempt = begin_connect(address_->ai_addr, address_->ai_addrlen);
  socket_.reset(attempt.descriptor);
  return attempt.error;
}

int Connector::attempt_result() const {
  pollfd connected{socket_.descriptor(), POLLOUT, 0};
  if (::poll(&connected, 1, 0) <= 0)
    return std::chrono::steady_clock::now() < address_deadline_ ? EINPROGRESS : ETIMEDOUT;
  int error = 0;
  socklen_t size = sizeof error;
  ::getsockopt(socket_.descriptor(), SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

}  // namespace leveret::server
