#include "server/links/shovels/ends.h"

#include <chrono>
#include <filesystem>
#include <memory>
#include <stdexcept>
#include <system_error>
#include <utility>

#include "server/core/control/control.h"
#include "server/links/amqp_client/inner_stream.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

// Reading a pipe or a device could block forever, and keep the broker from shutting down.
std::string tls_file_option(const Url& uri, const char* key) {
  std::string path = value_or(uri.query, key);
  std::error_code ignored;
  if (!path.empty() && !std::filesystem::is_regular_file(path, ignored))
    throw std::runtime_error(std::string(key) + " '" + path + "' is missing or not a regular file");
  return path;
}

ClientStream open_remote_stream(const Url& uri, const std::atomic<bool>& give_up) {
  const auto option = [&uri](const char* key) { return value_or(uri.query, key); };
  WaitTimeout timeout{.give_up = &give_up};
  const auto timeout_ms = whole_number<std::uint32_t>(option("connection_timeout"));
  if (timeout_ms && *timeout_ms > 0) timeout.time = std::chrono::milliseconds(*timeout_ms);
  std::shared_ptr<const TlsContext> tls;
  if (uri.scheme == "amqps") {
    TlsClientSettings settings;
    settings.ca_file = tls_file_option(uri, "cacertfile");
    settings.certificate.file = tls_file_option(uri, "certfile");
    settings.certificate.key_file = tls_file_option(uri, "keyfile");
    settings.certificate.key_password = option("password");
    settings.verify = option("verify") != "verify_none";
    tls = std::make_shared<TlsContext>(settings);
  }
  // RabbitMQ reserves the word "disable". It is not a host name to check the certificate against.
  const std::string name = option("server_name_indication");
  const std::uint16_t usual = tls ? 5671 : 5672;
  return {uri.host, uri.port == 0 ? usual : uri.port, tls, timeout, name == "disable" ? "" : name};
}

}  // namespace

AmqpClient connect_shovel_end(Loops& loops, const std::string& name, const Url& uri,
                              const ShovelRights& rights, const std::atomic<bool>& give_up,
                              const std::string& fixed_queue) {
  AmqpClient::Greeting greeting{config::vhost_of(uri), "Shovel " + name};
  if (uri.host.empty()) {
    return {open_inner_stream(loops, rights.identity_for(uri), rights.host(), {.give_up = &give_up},
                              fixed_queue),
            greeting};
  }
  ClientStream stream = open_remote_stream(uri, give_up);
  if (stream.peer_is_loopback()) rights.check_loopback_login(uri);
  greeting.heartbeat_s = whole_number<std::uint16_t>(value_or(uri.query, "heartbeat")).value_or(10);
  if (uses_external_login(uri)) {
    greeting.mechanism = "EXTERNAL";
  } else {
    greeting.response =
        '\0' + uri.user.value_or("guest") + '\0' + (uri.user ? uri.password : "guest");
  }
  return {std::move(stream), greeting};
}

ProvidedQueue provide_queue(AmqpClient& client, const config::ShovelSettings::End& end,
                            const std::string& queue) {
  protocol::QueueDeclare declare;
  declare.queue = queue;
  declare.passive = true;
  try {
    const auto found = client.call(declare).as<protocol::QueueDeclareOk>();
    if (!found) throw std::runtime_error("expected queue.declare-ok");
    return {found->message_count, false};
  } catch (const AmqpRefusal& refusal) {
    if (refusal.code != protocol::ReplyCode::kNotFound || end.predeclared) throw;
  }
  client.open_channel();
  declare.passive = false;
  declare.durable = true;
  declare.arguments = protocol::FieldTable(end.queue_arguments);
  client.call(declare);
  return {0, true};
}

void prepare_destination(AmqpClient& client, const config::ShovelSettings::End& end) {
  try {
    if (end.queue) provide_queue(client, end, *end.queue);
    if (end.exchange && !end.exchange->empty()) {
      protocol::ExchangeDeclare declare;
      declare.exchange = *end.exchange;
      declare.type = "direct";
      declare.passive = true;
      client.call(declare);
    }
    client.call(protocol::ConfirmSelect{});
  } catch (const AmqpRefusal&) {
    client.try_close(std::chrono::seconds(1));
    throw;
  }
}

bool is_local_plain_queue(Loops& loops, const std::string& vhost, const std::string& name) {
  bool is_plain = false;
  call_on(loops.control(), [&](Loop& loop) {
    const Vhost* found = loop.part<Control>().vhosts.find(vhost);
    if (found == nullptr) return;
    const auto queue = found->queues.find(name);
    is_plain =
        queue != found->queues.end() && queue->second.in_force.type != config::QueueType::kStream;
  });
  return is_plain;
}

}  // namespace leveret::server
