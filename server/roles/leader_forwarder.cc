#include "server/roles/leader_forwarder.h"

#include <chrono>

#include "server/runtime/http/client.h"

namespace leveret::server {

void LeaderForwarder::set_leader(const std::string& target) {
  if (target == *leader_.get()) return;
  leader_.set(target);
  loops_.post_to_relay([target](Relay& relay) { relay.set_leader(target); });
}

void LeaderForwarder::relay(Service service, std::unique_ptr<Transport> client) {
  // The relay must become the only owner, because a watched socket is destroyed on its loop. This
  // thread's copy of the task can outlive the connection.
  const auto holder = std::make_shared<std::unique_ptr<Transport>>(std::move(client));
  loops_.post_to_relay(
      [service, holder](Relay& target) { target.accept(service, std::move(*holder)); });
}

std::optional<HttpResponse> LeaderForwarder::forward(const HttpRequest& request) const {
  return send_to(replication::Target::parse(*leader_.get()), Service::kLocal, request);
}

std::optional<HttpResponse> LeaderForwarder::send_to(const replication::Target& target,
                                                     Service service,
                                                     const HttpRequest& request) const {
  const auto node = config::PeerAddress::parse(target.address);
  if (!node) return std::nullopt;
  const auto own = loops_.identity().get();
  const TunnelRequest tunnel{service, {}, {}, own->node, own->with_node(target.node)};
  std::optional<ClientStream> stream;
  try {
    stream.emplace(node->host, node->port, loops_.tls(), WaitTimeout{std::chrono::seconds(1)});
    append_framed(replication::encode(tunnel), stream->output());
    stream->receive(stream->deadline());
  } catch (const std::runtime_error&) {
    return std::nullopt;
  }
  if (stream->input().empty()) return std::nullopt;
  stream->input().consume(1);
  // A node answers a question about its file at once, and a new leader may be waiting for that.
  if (service != kNodeService || request.method != "GET")
    stream->set_timeout({std::chrono::minutes(10)});
  HttpRequest forwarded;
  forwarded.method = request.method;
  forwarded.target = request.target;
  forwarded.body = request.body;
  for (const auto& [name, value] : request.headers) {
    if (name == "content-type" || name.starts_with("x-")) forwarded.headers[name] = value;
  }
  HttpResponse answer = fetch(*stream, std::move(forwarded), 1U << 30);
  // These describe the connection to the leader. The other headers belong to the answer.
  for (const char* name : {"connection", "content-length", "keep-alive", "transfer-encoding"})
    answer.headers.erase(name);
  return answer;
}

}  // namespace leveret::server
