#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <netdb.h>
#include <string>

#include "server/runtime/net/tls_transport.h"

namespace leveret::server {

// Where a connection goes.
struct ConnectTarget {
  // Fills `addresses`. It blocks unless `host` is an IP address. Throws std::runtime_error.
  void resolve();

  std::string host = {};
  std::uint16_t port = 0;
  std::shared_ptr<const TlsContext> tls = {};  // null: none
  std::string server_name = {};  // for SNI and the check of the certificate; empty: `host`
  std::shared_ptr<const addrinfo> addresses = {};
};

// Opens a connection and performs its TLS handshake, without ever waiting. Used by one thread.
class Connector {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // The addresses of the resolved `target` share the time until `deadline`.
  Connector(ConnectTarget target, Time deadline);

  // Returns the connection once it is open. After null, call it again when socket() is ready,
  // or at due_at(). Throws TimedOut or another std::runtime_error.
  std::unique_ptr<Transport> advance();
  Socket& socket() { return handshake_ ? handshake_->socket() : socket_; }
  // False: it waits until the socket is writable.
  bool waits_for_input() const { return handshake_ != nullptr; }
  Time due_at() const { return handshake_ ? deadline_ : address_deadline_; }

 private:
  // True: socket_ is connected.
  bool connect_socket();
  // These two return 0, EINPROGRESS or the errno value of the failure.
  int begin_attempt();
  int attempt_result() const;

  const ConnectTarget target_;
  const Time deadline_;
  const addrinfo* address_;
  Time address_deadline_;
  Socket socket_;
  std::unique_ptr<TlsTransport> handshake_;
};

}  // namespace leveret::server
