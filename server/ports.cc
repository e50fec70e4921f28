#include "server/ports.h"

#include <algorithm>
#include <cstddef>
#include <spdlog/spdlog.h>
#include <utility>

#include "server/amqp/sessions.h"
#include "server/metrics/metrics.h"
#include "server/net/listener.h"
#include "server/net/local_socket.h"
#include "server/net/tls_transport.h"
#include "server/page/page.h"
#include "server/process/memory.h"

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

}  // namespace

Ports::Ports(const Management& management, const config::Settings& settings,
             const Credentials& credentials)
    : node_(management.node),
      loop_(node_.loops.control()),
      data_dir_(settings.data_dir),
      api_(management, settings.management.allowed_origins),
      management_{[this](const HttpRequest& request) {
                    auto file = answer_for_page(request);
                    return file ? std::move(*file) : api_.answer(request);
                  },
                  settings.management.max_body,
                  settings.management.timeout_ms,
                  {"api", 16}},
      metrics_{std::bind_front(answer_metrics, std::ref(node_)),
               0,
               settings.metrics.timeout_ms,
               {"metrics", 1}},
      local_{
          [this](const HttpRequest& request) { return api_.answer_locally(request, local_key_); },
          settings.management.max_body,
          settings.management.timeout_ms,
          {"local", 8}},
      server_(node_.clock(), std::min<std::uint64_t>(128U << 20, available_memory() / 16)) {
  open_amqp(settings, credentials.amqp);
  open_http("management API", settings.management,
            beside_amqp(settings, settings.management.port.value_or(config::kManagementPort)),
            management_, credentials.management);
  open_http("metrics", settings.metrics,
            beside_amqp(settings, settings.metrics.port.value_or(config::kMetricsPort)), metrics_,
            credentials.metrics);
  open_local();
}

Ports::~Ports() {
  remove_control_file(data_dir_);
  for (HttpService* service : {&management_, &metrics_, &local_}) service->workers.stop();
}

void Ports::open_amqp(const config::Settings& settings, const Tls& tls) {
  const auto accept = [this, &tls](int descriptor, const config::Listener& where) {
    // Tasks are copied, sockets are not.
    const auto transport = std::make_shared<std::unique_ptr<Transport>>(
        accepted_transport(descriptor, where.proxy_protocol, where.tls ? tls : nullptr));
    if (!node_.serving) return;
    const auto to = static_cast<std::uint16_t>(last_connection_ % node_.loops.count());
    loop_.send(to, Task([transport, id = ConnectionId(++last_connection_)](Loop& loop) {
                 sessions_of(loop).accept(id, std::move(*transport));
               }));
  };
  for (auto& listener : open_listeners(loop_, accept, settings.listeners)) {
    const bool secure = listener->where().tls;
    node_.ports.push_back({secure ? "amqp/ssl" : "amqp", listener->where()});
    const std::string line =
        (secure ? "listening with TLS on " : "listening on ") + listener->address();
    open_.push_back({std::move(listener), line});
  }
}

void Ports::open_http(const std::string& purpose, const config::HttpSettings& http,
                      const std::vector<config::Listener>& usual, HttpService& service,
                      const Tls& tls) {
  if (!http.enabled) return;
  const auto accept = [this, &service, &tls](int descriptor, const config::Listener& where) {
    server_.accept(accepted_transport(descriptor, where.proxy_protocol, where.tls ? tls : nullptr),
                   service);
  };
  try {
    for (auto& listener :
         open_listeners(loop_, accept, http.listeners.empty() ? usual : http.listeners)) {
      const std::string scheme = listener->where().tls ? "https" : "http";
      node_.ports.push_back(
          {&service == &metrics_ ? scheme + "/prometheus" : scheme, listener->where()});
      const std::string line = fmt::format("{} on {}://{}", purpose, scheme, listener->address());
      open_.push_back({std::move(listener), line});
    }
  } catch (const ListenError& error) {
    if (http.port || !http.listeners.empty()) throw;
    spdlog::warn("no {}: {}", purpose, error.what());
  }
}

void Ports::open_local() {
  try {
    const LocalSocket socket = listen_locally(data_dir_);
    local_key_ = socket.key;
    const auto accept = [this](int descriptor, const config::Listener&) {
      server_.accept(std::make_unique<TcpTransport>(descriptor), local_);
    };
    open_.push_back({std::make_unique<Listener>(loop_, accept, socket.descriptor), ""});
  } catch (const std::runtime_error& error) {
    spdlog::warn("leveretctl needs --url: {}", error.what());
  }
}

void Ports::start() {
  for (const Open& one : open_) {
    one.listener->start();
    if (!one.log_line.empty()) spdlog::info("{}", one.log_line);
  }
}

void Ports::stop() {
  // The local socket stays to the end, by which `leveretctl shutdown` tells it.
  for (std::size_t i = 0; i < node_.ports.size(); ++i) open_[i].listener->stop();
}

std::vector<std::string> Ports::addresses() const {
  std::vector<std::string> all;
  for (std::size_t i = 0; i < node_.ports.size(); ++i) {
    if (node_.ports[i].protocol.starts_with("amqp")) all.push_back(open_[i].listener->address());
  }
  return all;
}

}  // namespace leveret::server
