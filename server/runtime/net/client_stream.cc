#include "server/runtime/net/client_stream.h"

#include <cstddef>
#include <poll.h>
#include <utility>
#include <vector>

#include "server/runtime/net/connector.h"

namespace leveret::server {

ClientStream::ClientStream(int descriptor, WaitTimeout timeout)
    : timeout_(timeout), transport_(std::make_unique<TcpTransport>(descriptor)) {}

ClientStream::ClientStream(const std::string& host, std::uint16_t port,
                           const std::shared_ptr<const TlsContext>& tls, WaitTimeout timeout,
                           const std::string& server_name)
    : timeout_(timeout) {
  ConnectTarget target{host, port, tls, server_name};
  target.resolve();
  const Deadline until = deadline();
  Connector connector(std::move(target), until);
  for (transport_ = connector.advance(); !transport_; transport_ = connector.advance()) {
    check_deadline(until);
    pollfd ready{connector.socket().descriptor(),
                 static_cast<short>(connector.waits_for_input() ? POLLIN : POLLOUT), 0};
    ::poll(&ready, 1, static_cast<int>(kWaitSlice.count()));
  }
}

ClientStream::ClientStream(std::unique_ptr<Transport> transport, WaitTimeout timeout)
    : timeout_(timeout), transport_(std::move(transport)) {}

void ClientStream::start_tls(const std::shared_ptr<const TlsContext>& tls,
                             const std::string& server_name) {
  if (!input_.empty()) throw std::runtime_error("unexpected bytes before the TLS handshake");
  auto secure = std::make_unique<TlsTransport>(std::make_unique<TcpTransport>(socket().release()),
                                               tls, server_name);
  for (const Deadline until = deadline(); secure->continue_handshake() == Transport::Status::kWait;
       check_deadline(until)) {
    pollfd ready{secure->descriptor(), POLLIN, 0};
    ::poll(&ready, 1, static_cast<int>(kWaitSlice.count()));
  }
  if (!secure->peer().tls) throw_connection_lost(*secure);
  transport_ = std::move(secure);
}

void throw_connection_lost(const Transport& transport) {
  const std::string problem = transport.problem();
  throw std::runtime_error(problem.empty() ? "the connection is lost" : problem);
}

void ClientStream::release_empty_buffers() {
  if (input_.empty()) input_.release();
  if (output_.empty()) output_.release();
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
  if (read.status == Transport::Status::kLost || (read.bytes == 0 && !written))
    throw_connection_lost(*transport_);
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
