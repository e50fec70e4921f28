#include "server/runtime/net/client_stream.h"

#include <cerrno>
#include <cstddef>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <utility>
#include <vector>

#include "server/runtime/net/connect.h"
#include "server/runtime/net/tls_transport.h"

namespace leveret::server {

ClientStream::ClientStream(int descriptor, WaitTimeout timeout)
    : timeout_(timeout), transport_(std::make_unique<TcpTransport>(descriptor)) {}

ClientStream::ClientStream(const std::string& host, std::uint16_t port,
                           const std::shared_ptr<const TlsContext>& tls, WaitTimeout timeout,
                           const std::string& server_name)
    : timeout_(timeout) {
  if (!tls) {
    transport_ = connect(host, port);
    return;
  }
  const Deadline until = deadline();
  auto secure = std::make_unique<TlsTransport>(connect(host, port), tls,
                                               server_name.empty() ? host : server_name);
  TlsTransport& handshake = *secure;
  transport_ = std::move(secure);
  while (handshake.continue_handshake() == Transport::Status::kWait) {
    check_deadline(until);
    wait({this});
  }
  if (!handshake.peer().tls) fail();
}

std::unique_ptr<TcpTransport> ClientStream::connect(const std::string& host,
                                                    std::uint16_t port) const {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int code = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found)) {
    throw std::runtime_error("cannot find " + host + ": " + ::gai_strerror(code));
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> addresses(found, freeaddrinfo);
  const Deadline until = deadline();
  int untried = 0;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) ++untried;
  int error = 0;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next, --untried) {
    const auto [descriptor, first_error] = begin_connect(at->ai_addr, at->ai_addrlen);
    error = first_error;
    if (error == EINPROGRESS) {
      // An address that does not answer must leave time for the remaining ones.
      const Deadline now = std::chrono::steady_clock::now();
      error = await_connection(descriptor, now + (until - now) / untried);
    }
    if (error == 0) return std::make_unique<TcpTransport>(descriptor);
    if (descriptor >= 0) ::close(descriptor);
    check_deadline(until);
  }
  throw std::system_error(error, std::generic_category(),
                          "cannot connect to " + host + ":" + std::to_string(port));
}

int ClientStream::await_connection(int descriptor, Deadline until) const {
  pollfd connected{descriptor, POLLOUT, 0};
  while (::poll(&connected, 1, static_cast<int>(kWaitSlice.count())) <= 0) {
    if (timeout_.give_up != nullptr && *timeout_.give_up) return ECANCELED;
    if (std::chrono::steady_clock::now() >= until) return ETIMEDOUT;
  }
  int error = 0;
  socklen_t size = sizeof error;
  ::getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

void ClientStream::fail() const {
  const std::string problem = transport_->problem();
  throw std::runtime_error(problem.empty() ? "the connection is lost" : problem);
}

void ClientStream::check_deadline(Deadline until) const {
  if (timeout_.give_up != nullptr && *timeout_.give_up) throw std::runtime_error("stopped");
  if (std::chrono::steady_clock::now() >= until) throw TimedOut("no answer in time");
}

bool ClientStream::exchange(bool reads) {
  constexpr std::size_t kReadBytes = 64 * 1024;
  reads_ = reads;
  const bool written = transport_->write(output_).status != Transport::Status::kLost;
  // After a failed write, read anyway: the peer's last bytes may explain the failure.
  if (!reads && written) return false;
  const Transport::Result read = transport_->read(input_.prepare(kReadBytes), kReadBytes);
  input_.commit(read.bytes);
  if (read.status == Transport::Status::kLost || (read.bytes == 0 && !written)) fail();
  ended_ = read.status == Transport::Status::kClosed;
  return read.bytes > 0;
}

void ClientStream::receive(Deadline until) {
  for (check_deadline(until); !exchange() && !ended_; check_deadline(until)) wait({this});
}

void ClientStream::wait(std::initializer_list<const ClientStream*> streams,
                        std::chrono::milliseconds most) {
  std::vector<pollfd> watched;
  for (const ClientStream* stream : streams) {
    if (stream == nullptr) continue;
    const int events = (stream->reads_ ? POLLIN : 0) | (stream->output_.empty() ? 0 : POLLOUT);
    if (events != 0)
      watched.push_back({stream->transport_->descriptor(), static_cast<short>(events), 0});
  }
  ::poll(watched.data(), watched.size(), static_cast<int>(most.count()));
}

}  // namespace leveret::server
