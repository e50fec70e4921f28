#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "server/runtime/net/transport.h"

namespace leveret::server {

class TcpTransport final : public Transport {
 public:
  // Takes a connected socket that does not block, and closes it in the end.
  explicit TcpTransport(int descriptor);

  Result read(char* into, std::size_t room) override;
  Result write(OutputQueue& output) override;
  void acknowledge() override;
  void wake_at(int bytes) override;
  void close() override { socket_.reset(); }
  Socket& socket() override { return socket_; }
  const Peer& peer() const override { return peer_; }
  std::string problem() const override { return bad_proxy_header_ ? "no valid PROXY header" : ""; }

  // The stream begins with a PROXY header, which says who the peer is.
  void expect_proxy_header() { proxy_header_.emplace(); }
  // Reads it, and no byte more. kMore: none is expected any more.
  Status take_proxy_header();
  void set_peer(Peer peer) { peer_ = std::move(peer); }
  void set_tls(TlsInfo facts) { peer_.tls = std::make_shared<TlsInfo>(std::move(facts)); }

 private:
  Result receive(char* into, std::size_t room, int flags);

  Socket socket_;
  bool bad_proxy_header_ = false;
  Peer peer_;
  std::optional<std::string> proxy_header_;  // as far as it has come
};

}  // namespace leveret::server
