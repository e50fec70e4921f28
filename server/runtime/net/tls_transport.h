#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "server/runtime/net/encoded_batch.h"
#include "server/runtime/net/tcp_transport.h"
#include "server/runtime/net/tls_context.h"

namespace leveret::server {

// TLS over a socket. One system call reads or writes many records, and an idle connection keeps no
// buffer. The first calls of read() perform the handshake.
class TlsTransport final : public Transport {
 public:
  // With `server_name` this is the client, and expects a certificate for that name or address.
  TlsTransport(std::unique_ptr<TcpTransport> socket, std::shared_ptr<const TlsContext> context,
               const std::string& server_name = "");
  TlsTransport(const TlsTransport&) = delete;
  TlsTransport& operator=(const TlsTransport&) = delete;
  ~TlsTransport() override;

  // Continues the handshake. Returns kMore when it is complete, and kWait when it needs more input.
  Status continue_handshake();
  Result read(char* into, std::size_t room) override;
  // REQUIRES: the handshake is over.
  Result write(OutputQueue& output) override;
  std::size_t sent_ahead() const override { return batch_.sent_through(*socket_); }
  void acknowledge() override { socket_->acknowledge(); }
  void close() override;
  // Closes the socket without close_notify, so the peer sees a lost connection.
  void abort();
  // Sends close_notify and ends this direction; reading goes on. kWait: call it again when the
  // socket is writable. REQUIRES: write() has taken all output.
  Status end_output();
  // The handshake has failed because of what one side sent, and not because the connection ended.
  bool handshake_was_refused() const { return !peer().tls && is_protocol_error_; }
  Socket& socket() override { return socket_->socket(); }
  const Peer& peer() const override { return socket_->peer(); }
  std::string problem() const override { return problem_.empty() ? socket_->problem() : problem_; }

 private:
  // Translates the result of an OpenSSL call that has transferred no bytes.
  Status status_after(int result);
  // Encrypts the front of `output` into records_. Returns false after a failure.
  bool encrypt_front(OutputQueue& output);

  const std::unique_ptr<TcpTransport> socket_;
  const std::shared_ptr<const TlsContext> context_;
  SSL* const ssl_;
  OutputQueue records_;
  // How many bytes of the caller's output are encrypted in records_. They stay in the caller's
  // output until the records are sent, because a caller with empty output would not write again.
  std::size_t encrypted_bytes_ = 0;
  EncodedBatch batch_;
  bool kernel_encrypts_ = false;
  bool is_protocol_error_ = false;
  std::optional<Status> end_;
  std::string problem_;
};

// Wraps a socket that a listener has accepted. `tls` is null for a plain connection.
std::unique_ptr<Transport> accepted_transport(int descriptor, bool proxy_protocol,
                                              const std::shared_ptr<const TlsContext>& tls);

}  // namespace leveret::server
