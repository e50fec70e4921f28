#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/core/credentials/certificate_renewal.h"
#include "server/core/credentials/credentials.h"
#include "server/management/statistics/broker_context.h"
#include "server/runtime/net/service.h"
#include "server/runtime/net/transport.h"

namespace leveret::server {

class Listener;

// Every socket that clients and operators connect to. Used on the loop given, which has AsioEvents,
// and destroyed when that has ended.
class Sockets {
 public:
  using Accept = std::function<void(Service, std::unique_ptr<Transport>)>;

  // `credentials`: always those in force. From start() on, their TLS contexts are replaced when the
  // files change, and `on_renewed` is called then.
  Sockets(Loop& loop, config::Settings settings, Credentials& credentials, Accept accept,
          std::function<void()> on_renewed = {});
  ~Sockets();

  // A usual port of HTTP that is taken is a warning, and so is a local socket that cannot be made;
  // for any other failure it throws std::runtime_error.
  void open(std::initializer_list<Service> services);
  // Opens the listeners of every messaging protocol, and those of the management API.
  void open_for_clients();
  // Those that are open take connections from now on.
  void start();
  // The local socket stays to the end, by which `leveretctl shutdown` tells it.
  void stop();

  const std::vector<BrokerContext::Port>& ports() const { return ports_; }
  // "127.0.0.1:5672" of each AMQP listener.
  std::vector<std::string> addresses() const;
  // What leveretctl has to show.
  const std::string& local_key() const { return local_key_; }

 private:
  using Tls = std::shared_ptr<const TlsContext>;
  struct Open {
    Service service;
    std::unique_ptr<Listener> listener;
    std::string log_line;
    bool started = false;
  };

  std::vector<std::unique_ptr<Listener>> listen(Service service,
                                                const std::vector<config::Listener>& wanted,
                                                const Tls& tls);
  void open_amqp();
  void open_protocol(Service service, config::ListenerProtocol protocol, bool websocket);
  void open_http(Service service, const config::HttpSettings& http, std::uint16_t usual_port,
                 const Tls& tls);
  void open_local();

  Loop& loop_;
  const config::Settings settings_;
  const Credentials& credentials_;
  const Accept accept_;
  CertificateRenewal renewal_;
  std::string local_key_;
  std::vector<BrokerContext::Port> ports_;
  std::vector<Open> open_;
};

}  // namespace leveret::server
