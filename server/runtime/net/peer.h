#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace leveret::server {

struct TlsInfo {
  std::string protocol;  // "tlsv1.3"
  std::string cipher;
  // These describe the client's verified certificate, and are empty if there is none.
  std::string subject, issuer, validity;
  std::string login_name;
};

// The other end of a connection. It is complete once the first bytes were read.
struct Peer {
  std::string host;
  std::uint16_t port = 0;
  std::string own_host;
  std::uint16_t own_port = 0;
  bool is_loopback = false;
  std::shared_ptr<const TlsInfo> tls;  // null without TLS
  bool websocket = false;
  bool is_foreign_page = false;    // a web page that was not loaded from this host
  std::string relaying_node = {};  // the follower through which it has come, if any

  // "127.0.0.1:40000 -> 127.0.0.1:5672", as RabbitMQ names connections.
  std::string name() const {
    return host + ":" + std::to_string(port) + " -> " + own_host + ":" + std::to_string(own_port);
  }
};

}  // namespace leveret::server
