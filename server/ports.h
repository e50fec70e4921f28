#pragma once

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "server/api/api.h"
#include "server/credentials.h"
#include "server/http/server.h"

namespace leveret::server {

class Listener;

// Every socket that the broker listens on, and the way from each to what serves it. Used on the
// control loop, and destroyed when the loops have ended.
class Ports {
 public:
  // Opens them, and notes them in the node. A usual port of HTTP that is taken is a warning; for
  // any other failure it throws std::runtime_error. `credentials`: always those in force.
  Ports(const Management& management, const config::Settings& settings,
        const Credentials& credentials);
  ~Ports();

  void start();
  void stop();
  // "127.0.0.1:5672" of each AMQP listener.
  std::vector<std::string> addresses() const;

 private:
  using Tls = std::shared_ptr<const TlsContext>;
  struct Open {
    std::unique_ptr<Listener> listener;
    std::string log_line;
  };

  void open_amqp(const config::Settings& settings, const Tls& tls);
  // `purpose`: "management API" or "metrics".
  void open_http(const std::string& purpose, const config::HttpSettings& http,
                 const std::vector<config::Listener>& usual, HttpService& service, const Tls& tls);
  void open_local();

  Node& node_;
  Loop& loop_;
  const std::string data_dir_;
  Api api_;
  std::string local_key_;
  HttpService management_, metrics_, local_;
  HttpServer server_;
  std::vector<Open> open_;  // as node_.ports, and then the local socket
  std::uint64_t last_connection_ = 0;
};

}  // namespace leveret::server
