#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/core/credentials/certificate_renewal.h"
#include "server/core/credentials/credentials.h"
#include "server/management/statistics/broker_context.h"
#include "server/runtime/net/local_socket.h"
#include "server/runtime/net/service.h"
#include "server/runtime/net/transport.h"

namespace leveret::server {

class Listener;

// Every socket that clients and operators connect to. Used on the loop given,
// and destroyed when that has ended.
class Sockets {
 public:
  using Accept = std::function<void(Service, std::unique_ptr<Transport>)>;

  // `credentials`: always those in force. From start() on, their TLS contexts are replaced when the
  // files change, and `on_renewed` is called then.
  Sockets(Loop& loop, config::Settings settings, Credentials& credentials, Accept accept,
          std::function<void()> on_renewed = {});
  ~Sockets();

  // For the file by which leveretctl finds the broker.
  void set_space_lender(SpaceLender lend) { lend_space_ = std::move(lend); }
  // A usual port of HTTP that is taken is a warning, and so is a local socket that cannot be made;
  // for any other failure it throws std::runtime_error.
  void open(std::initializer_list<Service> services);
  // Opens the listeners of every messaging protocol, and those of the management API.
  void open_for_clients();
  // Adds to *report what follow() would do, and fails it for a new port that is taken.
  void plan(const config::Settings& fresh, ReloadReport* report);
  // Opens and closes listeners of the services that are open. Connections stay. Call start() next.
  // Throws std::runtime_error, with the previous listeners open.
  void follow(const config::Settings& fresh);
  // Those that are open take connections from now on.
  void start();
  // The local socket stays to the end, by which `leveretctl shutdown` tells it.
  void stop();
  // For a process that is about to execute itself again; see inherited_listeners.h.
  // New clients wait from now on. Metrics and the local socket are still served.
  void pause_for_clients();
  // Of the open TCP listeners.
  std::vector<int> descriptors() const;

  std::vector<BrokerContext::Port> ports() const;
  // "127.0.0.1:5672" of each AMQP listener.
  std::vector<std::string> addresses() const;
  // What leveretctl has to show.
  const std::string& local_key() const { return local_key_; }

 private:
  // The listeners of one service on one port. They open together, because an IPv6 address takes
  // IPv4 clients only if no IPv4 address has the same port.
  struct Group {
    Service service;
    std::vector<config::Listener> wanted;
    bool is_optional = false;  // a default HTTP port
    std::vector<std::shared_ptr<Listener>> open = {};
    bool started = false;
  };
  using Groups = std::vector<Group>;

  static Groups groups_of(Service service, const config::Settings& settings);
  // Compares the open groups with `fresh`. Fills *kept and *added, and returns the removed ones.
  Groups split(const config::Settings& fresh, Groups* kept, Groups* added) const;
  void listen(Group* group);
  void close(Group* group);
  void reopen(Groups groups);
  void open_local();

  Loop& loop_;
  config::Settings settings_;
  const Credentials& credentials_;
  const Accept accept_;
  CertificateRenewal renewal_;
  std::string local_key_;
  SpaceLender lend_space_;
  std::vector<Service> services_;  // that open() was called for
  Groups groups_;
  // A closed listener may still have a handler queued, so it is not destroyed.
  std::vector<std::shared_ptr<Listener>> closed_;
  bool is_stopped_ = false;
};

}  // namespace leveret::server
