#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "server/runtime/net/tcp_transport.h"
#include "server/runtime/net/tls_context.h"

namespace leveret::server {

// TLS over a socket. Many records share one system call, in both directions, and a connection that
// has nothing under way keeps no buffer. The first reads do the handshake.
class TlsTransport final : public Transport {
 public:
  // With `server_name` this is the client, and expects a certificate for that name or address.
  TlsTransport(std::unique_ptr<TcpTransport> socket, std::shared_ptr<const TlsContext> context,
               const std::string& server_name = "");
  TlsTransport(const TlsTransport&) = delete;
  TlsTransport& operator=(const TlsTransport&) = delete;
  ~TlsTransport() override;

  // kMore: it is over. kWait: for the peer's bytes.
  Status shake_hands();
  Result read(char* into, std::size_t room) override;
  // REQUIRES: the handshake is over.
  Result write(OutputQueue& output) override;
  void acknowledge() override { socket_->acknowledge(); }
  void close() override;
  // Closes the socket without close_notify, so the peer sees a lost connection.
  void abort();
  // Sends close_notify and ends this direction; reading goes on. kWait: call it again when the
  // socket is writable. REQUIRES: write() has taken all output.
  Status end_output();
  // The handshake has failed because of what one side sent, and not because the connection ended.
  bool handshake_was_refused() const { return !peer().tls && is_protocol_error_; }
  int descriptor() const override { return socket_->descriptor(); }
  const Peer& peer() const override { return socket_->peer(); }
  std::string problem() const override { return problem_.empty() ? socket_->problem() : problem_; }

 private:
  // Of a call to OpenSSL that has moved nothing.
  Status status_after(int result);
  // Encrypts the front of `output` into records_. False: it has failed.
  bool seal(OutputQueue& output);

  const std::unique_ptr<TcpTransport> socket_;
  const std::shared_ptr<const TlsContext> context_;
  SSL* const ssl_;
  OutputQueue records_;
  // Bytes of the caller's output that are in records_. They stay there until all of those are sent,
  // or the caller would not call again.
  std::size_t sealed_ = 0;
  bool kernel_encrypts_ = false;
  bool is_protocol_error_ = false;
  std::optional<Status> end_;
  std::string problem_;
};

// The stream of a connection that a listener has accepted. `tls`: null for none.
std::unique_ptr<Transport> accepted_transport(int descriptor, bool proxy_protocol,
                                              const std::shared_ptr<const TlsContext>& tls);

}  // namespace leveret::server
