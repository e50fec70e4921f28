#include "server/tools/ctl/migrate/old_broker.h"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>
#include <set>
#include <stdexcept>
#include <thread>
#include <utility>

#include "protocol/base/crypto.h"
#include "protocol/base/words.h"
#include "protocol/properties.h"

namespace leveret::ctl::migration {
namespace {

constexpr std::string_view kOwnConnection = "leveretctl migrate ";

std::string name_of_connection(const JsonFields& row) {
  return std::string(row.object("client_properties").all().string_or("connection_name"));
}

}  // namespace

std::string cluster_id_in(const Rows& global_parameters) {
  for (const JsonFields& row : global_parameters) {
    if (row.text("name") == "internal_cluster_id") return row.require("value").to_text();
  }
  return "";
}

OldBroker::OldBroker(const Settings& settings)
    : settings_(settings),
      connection_name_(fmt::format("{}{}", kOwnConnection, encode_hex(random_bytes(4)))) {
  if (settings.management.scheme == "https" || (settings.amqp && settings.amqp->scheme == "amqps"))
    tls_ = std::make_shared<server::TlsContext>(settings.tls);
  if (!has_word(get("whoami").words("tags"), "administrator")) {
    throw Failure(EX_NOPERM, fmt::format("User '{}' needs the tag administrator in RabbitMQ to "
                                         "export the definitions.",
                                         *settings.management.user));
  }
  overview_ = get("overview");
  cluster_id_ = cluster_id_in(list("global-parameters"));
  if (cluster_id_.empty()) cluster_id_ = overview_.text("cluster_name");
  amqp_ = settings.amqp ? *settings.amqp : find_amqp_url();
}

std::string OldBroker::fetch_json(const std::string& path, int expected_status) const {
  constexpr std::uint64_t kAnswerBytesMax = 1U << 30;
  const Url& url = settings_.management;
  server::HttpRequest request;
  request.target = "/api/" + path;
  server::HttpResponse response;
  try {
    response = server::fetch(url, tls_, {settings_.timeout}, request, kAnswerBytesMax);
  } catch (const std::runtime_error& error) {
    throw Outage(fmt::format("Cannot reach RabbitMQ's management API at {}: {}.", url.shown(),
                             error.what()));
  }
  if (response.status == 401) {
    throw Failure(EX_NOPERM,
                  fmt::format("RabbitMQ at {} refuses user '{}'. Check the password, and "
                              "that the user has the tag administrator.",
                              url.shown(), *url.user));
  }
  if (std::cmp_not_equal(response.status, expected_status) ||
      !response.header("content-type").starts_with("application/json")) {
    throw Outage(
        fmt::format("{}/api/{} answers with status {} and no data. Check that the URL is "
                    "that of RabbitMQ's management API.",
                    url.shown(), split_at(path, '?').first, response.status));
  }
  return std::move(response.body);
}

JsonFields OldBroker::get(const std::string& path) const {
  return JsonFields::parse(fetch_json(path));
}

bool OldBroker::includes(const JsonFields& row) const {
  return !settings_.vhost || row.text_or("vhost", *settings_.vhost) == *settings_.vhost;
}

Rows OldBroker::list(const std::string& path) const {
  Rows rows = parse_rows(fetch_json(path));
  std::erase_if(rows, [this](const JsonFields& row) { return !includes(row); });
  return rows;
}

// If the URL uses https, the password must not be sent unencrypted over AMQP either.
Url OldBroker::find_amqp_url() const {
  Url url = settings_.management;
  const bool secure = url.scheme == "https";
  url.scheme = secure ? "amqps" : "amqp";
  url.path.clear();
  for (const JsonFields& listener : overview_.objects("listeners")) {
    if (listener.text("protocol") != (secure ? "amqp/ssl" : "amqp") ||
        listener.text_or("node") != overview_.text_or("node"))
      continue;
    url.port = static_cast<std::uint16_t>(listener.count_or("port", 0, UINT16_MAX));
    return url;
  }
  if (const auto port =
          overview_.objects("listeners").empty() ? probe_amqp_port(secure) : std::nullopt) {
    url.port = *port;
    return url;
  }
  throw Failure(EX_USAGE,
                fmt::format("Cannot find RabbitMQ's AMQP listener {} TLS. Give its address "
                            "with --amqp-url {}://HOST:PORT.",
                            secure ? "with" : "without", secure ? "amqp" : "amqps"));
}

// A failed health check lists the node's ports, but not which protocol each of them has.
std::optional<std::uint16_t> OldBroker::probe_amqp_port(bool secure) const {
  const Url& url = settings_.management;
  const JsonFields check = JsonFields::parse(fetch_json("health/checks/port-listener/1", 503));
  std::set<std::uint16_t> ports;
  for (const protocol::FieldValue& port : check.get("ports").items())
    ports.insert(static_cast<std::uint16_t>(port.integer().value_or(0)));
  ports.erase(url.port);
  if (const std::uint16_t usual = secure ? 5671 : 5672; ports.contains(usual)) return usual;
  const std::chrono::seconds patience = std::min(settings_.timeout, std::chrono::seconds(5));
  for (const std::uint16_t port : ports) {
    try {
      // The password is sent only to a listener that has answered in AMQP.
      server::AmqpClient::Greeting greeting{settings_.vhost.value_or("/"), connection_name_};
      greeting.response = '\0' + *url.user + '\0' + url.password;
      server::ClientStream stream(url.host, port, secure ? tls_ : nullptr, {patience});
      server::AmqpClient(std::move(stream), greeting).try_close(patience);
      return port;
    } catch (const server::AmqpRefusal&) {
      return port;
    } catch (const std::runtime_error&) {
      // The listener has another protocol.
    }
  }
  return std::nullopt;
}

std::string OldBroker::shovel_uri(const std::string& vhost) const {
  Query options = amqp_.query;
  const auto add = [&](const char* key, const std::string& value) {
    if (amqp_.scheme == "amqps" && !value.empty() && !options.contains(key))
      options.emplace(key, value);
  };
  add("cacertfile", settings_.tls.ca_file);
  add("certfile", settings_.tls.certificate.file);
  add("keyfile", settings_.tls.certificate.key_file);
  add("verify", settings_.tls.verify ? "" : "verify_none");
  return fmt::format("{}://{}:{}@{}/{}{}{}", amqp_.scheme, percent_encode(*amqp_.user),
                     percent_encode(amqp_.password), amqp_.authority(), percent_encode(vhost),
                     options.empty() ? "" : "?", encode_query(options));
}

ClusterNodes OldBroker::nodes() const {
  ClusterNodes all;
  for (const JsonFields& node : list("nodes?columns=name,running")) {
    const bool is_stopped = node.has("running") && !node.flag("running");
    (is_stopped ? all.stopped : all.running).push_back(node.text_or("name"));
  }
  return all;
}

std::vector<QueueFacts> OldBroker::queues() const {
  const ClusterNodes states = nodes();
  std::vector<QueueFacts> all;
  for (JsonFields& row : list(fmt::format("queues?{}", QueueFacts::kColumns)))
    all.emplace_back(std::move(row)).apply_node_states(states);
  return all;
}

// With disable_stats, RabbitMQ answers from its table of open connections and not from statistics.
std::int64_t OldBroker::count_other_connections() const {
  return std::ssize(list("connections?disable_stats=true&columns=vhost")) -
         std::ssize(connections_);
}

Rows OldBroker::clients() const {
  Rows rows = list("connections?columns=vhost,user,peer_host,protocol,client_properties");
  std::erase_if(rows, [](const JsonFields& row) {
    const std::string name = name_of_connection(row);
    return name.starts_with(kOwnConnection) || name.starts_with("Shovel migrate-");
  });
  return rows;
}

std::set<std::string> OldBroker::connection_addresses() const {
  std::set<std::string> all;
  for (const JsonFields& row : list("connections?disable_stats=true&columns=name"))
    all.insert(row.text_or("name"));
  return all;
}

bool OldBroker::await_connection(const std::string& name,
                                 const std::set<std::string>& earlier) const {
  const bool lacks_names = overview_.flag("disable_stats");
  for (const auto& [vhost, client] : connections_) {
    if (lacks_names && client.peer_cluster_name() != overview_.text_or("cluster_name"))
      return false;
  }
  // RabbitMQ's statistics follow within its collect_statistics_interval, by default 5 s.
  const auto until =
      std::chrono::steady_clock::now() + std::min(settings_.timeout, std::chrono::seconds(60));
  const auto is_it = [&](const JsonFields& row) {
    return lacks_names ? row.text_or("user") == amqp_.user && !earlier.contains(row.text_or("name"))
                       : name_of_connection(row) == name;
  };
  for (std::chrono::milliseconds pause(20);; pause = std::min(2 * pause, decltype(pause)(500))) {
    const Rows rows = list("connections?columns=name,vhost,user,client_properties");
    if (std::any_of(rows.begin(), rows.end(), is_it)) return true;
    if (std::chrono::steady_clock::now() >= until) return false;
    std::this_thread::sleep_for(pause);
  }
}

void OldBroker::use(const std::string& vhost,
                    const std::function<void(server::AmqpClient&)>& work) {
  try {
    if (!connections_.contains(vhost)) {
      if (connection_count() >= connections_max_) disconnect(connections_.begin()->first);
      const std::string server_name = value_or(amqp_.query, "server_name_indication");
      server::ClientStream stream(amqp_.host, amqp_.port, amqp_.scheme == "amqps" ? tls_ : nullptr,
                                  {settings_.timeout}, server_name == "disable" ? "" : server_name);
      server::AmqpClient::Greeting greeting{vhost, connection_name_};
      greeting.response = '\0' + *amqp_.user + '\0' + amqp_.password;
      connections_.try_emplace(vhost, std::move(stream), greeting);
    }
    work(connections_.at(vhost));
  } catch (const server::AmqpRefusal&) {
    if (auto refused = connections_.extract(vhost))
      refused.mapped().try_close(std::chrono::seconds(1));
    throw;
  } catch (const std::runtime_error& error) {
    connections_.erase(vhost);
    throw Outage(fmt::format(
        "Cannot reach RabbitMQ at {}: {}. If it has another AMQP address, give it with --amqp-url.",
        amqp_.shown(), error.what()));
  }
}

void OldBroker::connect(const std::string& vhost) {
  use(vhost, [](server::AmqpClient&) {});
}

OldBroker::Depth OldBroker::depth(const QueueName& queue) {
  Depth found;
  use(queue.vhost, [&](server::AmqpClient& client) {
    protocol::QueueDeclare declare;
    declare.queue = queue.name;
    declare.passive = true;
    const server::AmqpClient::Event answer = client.call(declare);
    const auto counts = answer.as<protocol::QueueDeclareOk>();
    if (!counts) throw std::runtime_error("expected queue.declare-ok");
    found = {counts->message_count, counts->consumer_count};
  });
  return found;
}

StreamEnd OldBroker::stream_end(const QueueName& stream) {
  const bool has_messages = depth(stream).ready > 0;
  StreamEnd end;
  use(stream.vhost, [&](server::AmqpClient& client) {
    end = read_stream_end(client, stream.name, has_messages);
  });
  return end;
}

std::optional<std::int64_t> OldBroker::delayed_messages(const JsonFields& exchange) {
  if (is_leveret())
    return depth({exchange.text("vhost"), "amq.delayed-" + exchange.text("name")}).ready;
  return exchange.get("messages_delayed").integer();
}

bool OldBroker::head_expires(const QueueName& queue) {
  bool expires = false;
  use(queue.vhost, [&](server::AmqpClient& client) {
    protocol::BasicGet request;
    request.queue = queue.name;
    const server::AmqpClient::Event answer = client.call(request);
    if (!answer.as<protocol::BasicGetOk>()) return;
    expires = protocol::decode_properties(answer.properties).expiration.has_value();
    // After basic.reject, a quorum queue may put the message behind the others.
    client.call(protocol::ChannelClose{200, "", 0, 0});
    client.open_channel();
  });
  return expires;
}

void OldBroker::limit_connections(std::int64_t most) {
  connections_max_ = most;
  while (connection_count() > most) disconnect(connections_.begin()->first);
}

void OldBroker::disconnect(const std::string& vhost) {
  if (auto taken = connections_.extract(vhost)) taken.mapped().try_close(std::chrono::seconds(5));
}

void OldBroker::disconnect() {
  for (auto& [vhost, client] : connections_) client.try_close(std::chrono::seconds(5));
  connections_.clear();
}

}  // namespace leveret::ctl::migration
