#include "server/sockets.h"

#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include "server/runtime/net/listener.h"
#include "server/runtime/net/local_socket.h"
#include "server/runtime/net/tls_transport.h"

namespace leveret::server {
namespace {

std::vector<config::Listener> beside_amqp(const config::Settings& settings, std::uint16_t port) {
  std::vector<config::Listener> all;
  for (const config::Listener& amqp : settings.listeners) {
    const config::Listener one{amqp.address, port};
    // No address can have the port beside one that stands for all.
    if (amqp.address == "*" || amqp.address == "::") return {one};
    if (std::find(all.begin(), all.end(), one) == all.end()) all.push_back(one);
  }
  if (std::any_of(all.begin(), all.end(), [](const auto& it) { return it.address == "0.0.0.0"; })) {
    std::erase_if(all, [](const auto& it) {
      return it.address != "0.0.0.0" && it.address.find(':') == std::string::npos;
    });
  }
  if (all.empty()) all.push_back({"", port});
  return all;
}

void add_resolved(const config::Settings& settings, config::Listener wanted,
                  std::vector<config::Listener>* all) {
  if (!wanted.beside_amqp) return all->push_back(std::move(wanted));
  for (const config::Listener& one : beside_amqp(settings, wanted.port)) {
    wanted.address = one.address;
    all->push_back(wanted);
  }
}

std::vector<config::Listener> http_listeners(const config::Settings& settings,
                                             const config::HttpSettings& http,
                                             std::uint16_t usual_port) {
  if (http.listeners.empty()) return beside_amqp(settings, http.port.value_or(usual_port));
  std::vector<config::Listener> all;
  for (const config::Listener& wanted : http.listeners) add_resolved(settings, wanted, &all);
  return all;
}

}  // namespace

Sockets::Sockets(Loop& loop, config::Settings settings, Credentials& credentials, Accept accept,
                 std::function<void()> on_renewed)
    : loop_(loop),
      settings_(std::move(settings)),
      credentials_(credentials),
      accept_(std::move(accept)),
      renewal_(loop, credentials, std::move(on_renewed), /*logs=*/true) {}

Sockets::~Sockets() {
  if (!local_key_.empty()) remove_control_file(settings_.data_dir);
}

void Sockets::open(std::initializer_list<Service> services) {
  for (const Service service : services) {
    switch (service) {
      case Service::kAmqp:
        open_amqp();
        break;
      case Service::kMqtt:
      case Service::kWebMqtt:
        open_protocol(service, config::ListenerProtocol::kMqtt, service == Service::kWebMqtt);
        break;
      case Service::kStomp:
      case Service::kWebStomp:
        open_protocol(service, config::ListenerProtocol::kStomp, service == Service::kWebStomp);
        break;
      case Service::kWebAmqp:
        open_protocol(service, config::ListenerProtocol::kAmqp, /*websocket=*/true);
        break;
      case Service::kManagement:
        open_http(service, settings_.management, config::kManagementPort, credentials_.management);
        break;
      case Service::kMetrics:
        open_http(service, settings_.metrics, config::kMetricsPort, credentials_.metrics);
        break;
      case Service::kLocal:
        open_local();
    }
  }
}

void Sockets::open_for_clients() {
  open({Service::kAmqp, Service::kMqtt, Service::kStomp, Service::kWebAmqp, Service::kWebMqtt,
        Service::kWebStomp, Service::kManagement});
}

std::vector<std::unique_ptr<Listener>> Sockets::listen(Service service,
                                                       const std::vector<config::Listener>& wanted,
                                                       const Tls& tls) {
  const auto accept = [this, service, &tls](int descriptor, const config::Listener& where) {
    accept_(service,
            accepted_transport(descriptor, where.proxy_protocol, where.tls ? tls : nullptr));
  };
  return open_listeners(loop_, accept, wanted);
}

void Sockets::open_amqp() {
  for (auto& listener : listen(Service::kAmqp, settings_.listeners, credentials_.amqp)) {
    const bool secure = listener->where().tls;
    ports_.push_back({listener_protocol(Service::kAmqp, secure), listener->where()});
    const std::string line =
        (secure ? "listening with TLS on " : "listening on ") + listener->address();
    open_.push_back({Service::kAmqp, std::move(listener), line});
  }
}

void Sockets::open_protocol(Service service, config::ListenerProtocol protocol, bool websocket) {
  std::vector<config::Listener> wanted;
  for (const config::Listener& one : settings_.other_listeners) {
    if (one.protocol == protocol && one.websocket == websocket)
      add_resolved(settings_, one, &wanted);
  }
  if (wanted.empty()) return;
  for (auto& listener : listen(service, wanted, credentials_.amqp)) {
    const std::string name = listener_protocol(service, listener->where().tls);
    ports_.push_back({name, listener->where()});
    const std::string line = fmt::format("{} on {}", name, listener->address());
    open_.push_back({service, std::move(listener), line});
  }
}

void Sockets::open_http(Service service, const config::HttpSettings& http, std::uint16_t usual_port,
                        const Tls& tls) {
  if (!http.enabled) return;
  const char* purpose = service == Service::kMetrics ? "metrics" : "management API";
  try {
    for (auto& listener : listen(service, http_listeners(settings_, http, usual_port), tls)) {
      const std::string scheme = listener->where().tls ? "https" : "http";
      ports_.push_back({listener_protocol(service, listener->where().tls), listener->where()});
      const std::string line = fmt::format("{} on {}://{}", purpose, scheme, listener->address());
      open_.push_back({service, std::move(listener), line});
    }
  } catch (const ListenError& error) {
    if (http.port || !http.listeners.empty()) throw;
    spdlog::warn("no {}: {}", purpose, error.what());
  }
}

void Sockets::open_local() {
  try {
    const LocalSocket socket = listen_locally(settings_.data_dir);
    local_key_ = socket.key;
    const auto accept = [this](int descriptor, const config::Listener&) {
      accept_(Service::kLocal, std::make_unique<TcpTransport>(descriptor));
    };
    open_.push_back(
        {Service::kLocal, std::make_unique<Listener>(loop_, accept, socket.descriptor), ""});
  } catch (const std::runtime_error& error) {
    spdlog::warn("leveretctl needs --url: {}", error.what());
  }
}

void Sockets::start() {
  renewal_.start();
  for (Open& one : open_) {
    if (std::exchange(one.started, true)) continue;
    one.listener->start();
    if (!one.log_line.empty()) spdlog::info("{}", one.log_line);
  }
}

void Sockets::stop() {
  for (const Open& one : open_) {
    if (one.service != Service::kLocal) one.listener->stop();
  }
}

std::vector<std::string> Sockets::addresses() const {
  std::vector<std::string> all;
  for (const Open& one : open_) {
    if (one.service == Service::kAmqp) all.push_back(one.listener->address());
  }
  return all;
}

}  // namespace leveret::server
