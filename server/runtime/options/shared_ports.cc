#include "server/runtime/options/shared_ports.h"

#include <string>
#include <vector>

#include "config/listener_kinds.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::server {
namespace {

bool address_covers(const std::string& wide, const std::string& other) {
  if (wide == other || wide == "*") return true;
  if (wide == "0.0.0.0") return other.find(':') == std::string::npos;
  return (wide.empty() || wide == "localhost") && (other.empty() || other == "127.0.0.1");
}

struct PortClaim {
  std::string service, address;
  std::uint16_t port;
};

void claim_port(const PortClaim& wanted, std::vector<PortClaim>* claims) {
  if (wanted.port == 0) return;
  for (const PortClaim& other : *claims) {
    if (other.port == wanted.port && other.service != wanted.service &&
        (address_covers(other.address, wanted.address) ||
         address_covers(wanted.address, other.address))) {
      throw config::ConfigError(other.service + " and " + wanted.service + " both listen on port " +
                                std::to_string(wanted.port) + "; give each its own port");
    }
  }
  claims->push_back(wanted);
}

}  // namespace

void refuse_shared_ports(const config::Settings& settings) {
  const auto amqp =
      settings.listeners.empty() ? std::vector<config::Listener>(1) : settings.listeners;
  std::vector<PortClaim> claims;
  const auto claim = [&](const std::string& service, const config::Listener& listener) {
    for (const config::Listener& at : listener.beside_amqp ? amqp : std::vector{listener})
      claim_port({service, at.address, listener.port}, &claims);
  };
  for (const config::Listener& it : amqp) claim("amqp", it);
  for (const config::Listener& it : settings.other_listeners) {
    const std::string name(config::kListenerProtocols[static_cast<std::size_t>(it.protocol)]);
    claim(it.websocket ? name + " over WebSocket" : name, it);
  }
  const auto claim_http = [&claim](const std::string& service, const config::HttpSettings& http) {
    if (!http.enabled) return;
    for (const config::Listener& it : http.listeners) claim(service, it);
    // The broker starts without a default port that is taken.
    if (http.listeners.empty() && http.port)
      claim(service, {.address = "", .port = *http.port, .beside_amqp = true});
  };
  claim_http("management", settings.management);
  claim_http("metrics", settings.metrics);
}

}  // namespace leveret::server
