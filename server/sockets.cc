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

std::vector<config::Listener> protocol_listeners(const config::Settings& settings,
                                                 Service service) {
  using enum Service;
  if (service == kAmqp)
    return settings.listeners.empty() ? std::vector<config::Listener>(1) : settings.listeners;
  const auto protocol = service == kMqtt || service == kWebMqtt ? config::ListenerProtocol::kMqtt
                        : service == kStomp || service == kWebStomp
                            ? config::ListenerProtocol::kStomp
                            : config::ListenerProtocol::kAmqp;
  std::vector<config::Listener> all;
  for (const config::Listener& one : settings.other_listeners) {
    if (one.protocol == protocol && one.websocket == (service >= kWebAmqp))
      add_resolved(settings, one, &all);
  }
  return all;
}

const char* http_purpose(Service service) {
  return service == Service::kMetrics ? "metrics" : "management API";
}

void log_listener(Service service, const Listener& listener) {
  const bool secure = listener.where().tls;
  if (service == Service::kAmqp) {
    spdlog::info("listening {}on {}", secure ? "with TLS " : "", listener.address());
    // Testcontainers for Go waits for RabbitMQ's words.
    if (secure) spdlog::info("started TLS (SSL) listener on {}", listener.address());
  } else if (service == Service::kManagement || service == Service::kMetrics) {
    spdlog::info("{} on {}://{}", http_purpose(service), secure ? "https" : "http",
                 listener.address());
  } else if (service != Service::kLocal) {
    spdlog::info("{} on {}", listener_protocol(service, secure), listener.address());
  }
}

std::string describe_listener(Service service, const config::Listener& where) {
  return fmt::format("{} listener on port {} of {}", listener_protocol(service, where.tls),
                     where.port, where.address.empty() ? "localhost" : where.address);
}

bool is_trusted_proxy(const config::Settings& settings, const std::string& host) {
  const auto has_host = [&host](const config::IpNetwork& it) { return it.contains(host); };
  return settings.trusted_proxies.empty() ||
         std::ranges::any_of(settings.trusted_proxies, has_host);
}

// Whether the open group has a port that the other one needs.
bool holds_port_of(const auto& open, const auto& other) {
  return std::ranges::any_of(open.open, [&other](const auto& listener) {
    return listener->port() == other.wanted.front().port;
  });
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
    if (service == Service::kLocal) {
      open_local();
      continue;
    }
    services_.push_back(service);
    for (Group& group : groups_of(service, settings_))
      listen(&groups_.emplace_back(std::move(group)));
  }
}

void Sockets::open_for_clients() {
  open({Service::kAmqp, Service::kMqtt, Service::kStomp, Service::kWebAmqp, Service::kWebMqtt,
        Service::kWebStomp, Service::kManagement});
}

Sockets::Groups Sockets::groups_of(Service service, const config::Settings& settings) {
  const bool is_metrics = service == Service::kMetrics;
  const bool is_http = is_metrics || service == Service::kManagement;
  const config::HttpSettings& http = is_metrics ? settings.metrics : settings.management;
  if (is_http && !http.enabled) return {};
  const std::uint16_t usual_port = is_metrics ? config::kMetricsPort : config::kManagementPort;
  Groups groups;
  for (const config::Listener& one : is_http ? http_listeners(settings, http, usual_port)
                                             : protocol_listeners(settings, service)) {
    const auto same = std::ranges::find_if(groups, [&one](const Group& it) {
      return one.port != 0 && it.wanted.front().port == one.port;
    });
    if (same != groups.end()) {
      same->wanted.push_back(one);
    } else {
      groups.push_back({service, {one}, is_http && !http.port && http.listeners.empty()});
    }
  }
  return groups;
}

void Sockets::listen(Group* group) {
  const Service service = group->service;
  const auto& tls = service == Service::kManagement ? credentials_.management
                    : service == Service::kMetrics  ? credentials_.metrics
                                                    : credentials_.amqp;
  const auto accept = [this, service, &tls](int descriptor, const config::Listener& where) {
    auto transport =
        accepted_transport(descriptor, where.proxy_protocol, where.tls ? tls : nullptr);
    // Nothing has been read yet, so this is the socket's own peer.
    const std::string& host = transport->peer().host;
    if (where.proxy_protocol && !is_trusted_proxy(settings_, host))
      return spdlog::warn("refused a connection to port {}: {} is not in trusted_proxies",
                          where.port, host);
    accept_(service, std::move(transport));
  };
  try {
    for (auto& listener : open_listeners(loop_, accept, group->wanted))
      group->open.push_back(std::move(listener));
  } catch (const ListenError& error) {
    if (!group->is_optional) throw;
    spdlog::warn("no {}: {}", http_purpose(service), error.what());
  }
}

void Sockets::close(Group* group) {
  for (const auto& listener : std::exchange(group->open, {})) {
    listener->stop();
    closed_.push_back(listener);
    spdlog::info("closed the {}", describe_listener(group->service, listener->where()));
  }
  group->started = false;
}

Sockets::Groups Sockets::split(const config::Settings& fresh, Groups* kept, Groups* added) const {
  for (const Service service : services_) {
    for (Group& group : groups_of(service, fresh)) added->push_back(std::move(group));
  }
  Groups removed;
  for (const Group& group : groups_) {
    const auto same = std::ranges::find_if(*added, [&group](const Group& it) {
      return it.service == group.service && it.wanted == group.wanted;
    });
    // A default port that was taken is tried again.
    if (group.open.empty()) continue;
    (same != added->end() || group.service == Service::kLocal ? *kept : removed).push_back(group);
    if (same != added->end()) added->erase(same);
  }
  return removed;
}

void Sockets::plan(const config::Settings& fresh, ReloadReport* report) {
  Groups kept, added;
  const Groups removed = split(fresh, &kept, &added);
  const auto list = [report](const char* action, const Group& group) {
    for (const config::Listener& one : group.wanted)
      report->add(action, describe_listener(group.service, one));
  };
  for (const Group& group : removed) list("remove", group);
  for (const Group& group : added) {
    try {
      // The sockets close again at once, and never accept a client.
      if (std::ranges::none_of(removed, [&](const Group& it) { return holds_port_of(it, group); }))
        open_listeners(loop_, {}, group.wanted);
      list("add", group);
    } catch (const std::runtime_error& error) {
      group.is_optional ? report->add("warning", error.what()) : report->fail(error.what());
    }
  }
}

void Sockets::follow(const config::Settings& fresh) {
  if (is_stopped_) throw std::runtime_error("the broker is shutting down");
  Groups kept, added;
  Groups removed = split(fresh, &kept, &added);
  groups_ = std::move(kept);
  for (Group& group : removed) {
    if (std::ranges::any_of(added, [&](const Group& it) { return holds_port_of(group, it); }))
      close(&group);
  }
  try {
    for (Group& group : added) listen(&group);
  } catch (const std::runtime_error&) {
    added.clear();
    reopen(std::move(removed));
    throw;
  }
  for (Group& group : removed) close(&group);
  groups_.insert(groups_.end(), added.begin(), added.end());
  settings_.data_dir = std::exchange(settings_, fresh).data_dir;
}

void Sockets::reopen(Groups groups) {
  for (Group& group : groups) {
    try {
      if (group.open.empty()) listen(&group);
      groups_.push_back(std::move(group));
    } catch (const std::runtime_error& error) {
      spdlog::error("a listener is closed until the next reload: {}", error.what());
    }
  }
  start();
}

void Sockets::open_local() {
  try {
    const LocalSocket socket = listen_locally(settings_.data_dir, lend_space_);
    local_key_ = socket.key;
    const auto accept = [this](int descriptor, const config::Listener&) {
      accept_(Service::kLocal, std::make_unique<TcpTransport>(descriptor));
    };
    groups_.push_back({Service::kLocal,
                       {},
                       false,
                       {std::make_shared<Listener>(loop_, accept, socket.descriptor)}});
  } catch (const std::runtime_error& error) {
    spdlog::warn("leveretctl needs --url: {}", error.what());
  }
}

void Sockets::start() {
  renewal_.start();
  for (Group& group : groups_) {
    if (std::exchange(group.started, true)) continue;
    for (const auto& listener : group.open) {
      listener->start();
      log_listener(group.service, *listener);
    }
  }
}

void Sockets::stop() {
  is_stopped_ = true;
  for (const Group& group : groups_) {
    if (group.service == Service::kLocal) continue;
    for (const auto& listener : group.open) listener->stop();
  }
}

void Sockets::pause_for_clients() {
  for (const Group& group : groups_) {
    if (group.service == Service::kLocal || group.service == Service::kMetrics) continue;
    for (const auto& listener : group.open) listener->pause();
  }
}

std::vector<int> Sockets::descriptors() const {
  std::vector<int> all;
  for (const Group& group : groups_) {
    if (group.service == Service::kLocal || is_stopped_) continue;
    for (const auto& listener : group.open) all.push_back(listener->descriptor());
  }
  return all;
}

std::vector<BrokerContext::Port> Sockets::ports() const {
  std::vector<BrokerContext::Port> all;
  for (const Group& group : groups_) {
    if (group.service == Service::kLocal) continue;
    for (const auto& listener : group.open)
      all.push_back({listener_protocol(group.service, listener->where().tls), listener->where()});
  }
  return all;
}

std::vector<std::string> Sockets::addresses() const {
  std::vector<std::string> all;
  for (const Group& group : groups_) {
    if (group.service != Service::kAmqp) continue;
    for (const auto& listener : group.open) all.push_back(listener->address());
  }
  return all;
}

}  // namespace leveret::server
