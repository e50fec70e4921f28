#include "server/management/api/messages/messages.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <stdexcept>
#include <utility>

#include "protocol/amqp10/stored_form.h"
#include "protocol/base/base64.h"
#include "protocol/base/crypto.h"
#include "protocol/named_properties.h"
#include "protocol/utf8.h"
#include "queue/message/message_view.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/messages/amqp10_message.h"
#include "server/management/statistics/full_vhosts.h"

// Publishes and gets messages with the same checks as an AMQP client.

namespace leveret::server {
namespace {

// A control character takes six bytes in JSON, so a large body of zeros is better sent in base64.
bool is_smaller_in_base64(std::string_view body) {
  constexpr std::size_t kAlwaysText = std::size_t{256} * 1024;
  if (body.size() <= kAlwaysText) return false;
  const auto controls = std::count_if(body.begin(), body.end(), [](unsigned char c) {
    return (c < ' ' && c != '\n') || c == 0x7F;
  });
  return static_cast<std::size_t>(controls) > body.size() / 4;
}

HttpResponse publish_message(Call& call) {
  const JsonFields& json = call.body();
  for (const char* key : {"properties", "payload", "payload_encoding"}) json.require(key);
  require_no_alarm(call.node);
  // The login comes first, so that only users of the vhost learn its limit.
  call.client();
  require_room_in_vhost(call);
  const PublishResult result =
      call.client().publish({call.exchange("name"), json.name("routing_key"), read_properties(json),
                             read_payload(json), /*mandatory=*/true});
  if (result.refused) throw std::invalid_argument("Unable to publish message. Check queue limits.");
  return call.object([&](JsonWriter& out) { out.field("routed", result.routed); });
}

void write_fetched(JsonWriter& out, const queue::Got& got, const PayloadFormat& format) {
  const queue::Message& message = *got.message;
  out.field("exchange", message.exchange()).field("routing_key", message.routing_key());
  out.field("redelivered", got.redelivered).field("message_count", got.ready_left);
  format.write(out, queue::MessageView(message), message.body());
  write_amqp10_properties(out, message);
}

HttpResponse get_messages(Call& call) {
  const JsonFields& json = call.body();
  for (const char* key : {"count", "encoding"}) json.require(key);
  const std::string mode = json.text("ackmode");
  constexpr std::array kModes{"ack_requeue_true", "ack_requeue_false", "reject_requeue_true",
                              "reject_requeue_false"};
  if (!has_word(kModes, mode))
    throw std::invalid_argument(
        fmt::format("ackmode should be one of {}", fmt::join(kModes, ", ")));
  const PayloadFormat format(json);
  JsonWriter out;
  BlockingClient client = call.client();
  out.array([&] {
    const std::uint64_t count = json.count_or("count", 1);
    for (std::uint64_t taken = 0; taken < count && out.size() < messages_bytes_max(); ++taken) {
      call.check_time();
      const auto got = client.get(call["name"]);
      if (!got) break;
      out.object([&] { write_fetched(out, *got, format); });
    }
  });
  SettleKind kind = SettleKind::kRequeue;
  if (mode == "ack_requeue_false") kind = SettleKind::kAck;
  if (mode == "reject_requeue_true") kind = SettleKind::kRequeueFailed;
  if (mode == "reject_requeue_false") kind = SettleKind::kReject;
  client.settle_and_close(kind);
  return HttpResponse(200, out.take());
}

HeldDeliveries::Key delivery_key(const Call& call, const std::string& id) {
  return {call.user.name, call["vhost"], call["name"], id};
}

HttpResponse begin_delivery(Call& call) {
  HeldDeliveries& deliveries = *call.management.deliveries;
  if (!deliveries.has_room_for(call.user.name)) {
    throw ApiError(429, "too_many_requests",
                   fmt::format("A user can have {} unacked deliveries. Acknowledge one first.",
                               HeldDeliveries::kPerUserMax));
  }
  // make_unique() would have to move the client.
  std::unique_ptr<BlockingClient> client(new BlockingClient(call.client()));
  const auto got = client->get(call["name"]);
  if (!got) return HttpResponse(204);
  const std::string id = random_text(16);
  deliveries.hold(delivery_key(call, id), std::move(client));
  const auto write = [&](JsonWriter& out) {
    out.field("id", id);
    out.object("message", [&] { write_fetched(out, *got, PayloadFormat(JsonFields())); });
  };
  return HttpResponse(201, json_object(write));
}

HttpResponse update_delivery(Call& call) {
  const std::string action = call.body().text("action");
  if (!has_word(std::array{"ack", "requeue", "renew"}, action))
    throw std::invalid_argument("action should be ack, requeue or renew");
  const HeldDeliveries::Key key = delivery_key(call, call["id"]);
  std::unique_ptr<BlockingClient> client = call.management.deliveries->take(key);
  if (!client) {
    throw ApiError(410, "gone",
                   "The delivery has ended: it was settled or not renewed in time, or the broker "
                   "has restarted. An unacked message will be delivered again.");
  }
  if (action == "renew") {
    call.management.deliveries->hold(key, std::move(client));
  } else {
    client->settle_and_close(action == "ack" ? SettleKind::kAck : SettleKind::kInterrupted);
  }
  return HttpResponse(204);
}

}  // namespace

PayloadFormat::PayloadFormat(const JsonFields& request)
    : always_base64_(request.text_or("encoding") == "base64"),
      truncate_(request.count_or("truncate", UINT64_MAX)) {
  if (!always_base64_ && request.text_or("encoding", "auto") != "auto")
    throw std::invalid_argument("encoding should be auto or base64");
}

void PayloadFormat::write(JsonWriter& out, const protocol::BasicProperties& properties,
                          std::string_view body, std::uint64_t bytes_left_out) const {
  out.field("properties", protocol::FieldTable(protocol::named_properties(properties)))
      .field("payload_bytes", body.size() + bytes_left_out);
  if (always_base64_ || !protocol::valid_utf8(body) ||
      is_smaller_in_base64(body.substr(0, truncate_))) {
    out.field("payload", encode_base64(body.substr(0, truncate_)))
        .field("payload_encoding", "base64");
  } else {
    out.field("payload", body.substr(0, protocol::utf8_cut(body, truncate_)))
        .field("payload_encoding", "string");
  }
  if (always_base64_ || properties.type != protocol::amqp10::kEncodedBodyType) return;
  if (const auto text = amqp10_body_text(body, bytes_left_out > 0, truncate_))
    out.field("payload_text", *text);
}

std::string read_payload(const JsonFields& json) {
  const std::string encoding = json.text_or("payload_encoding", "string");
  std::string payload = json.text_or("payload", json.text_or("body"));
  if (encoding == "string") return payload;
  if (encoding != "base64")
    throw std::invalid_argument("unsupported_encoding: expected string or base64");
  std::erase_if(payload, [](char c) { return c == '\n' || c == '\r'; });
  auto bytes = decode_base64(payload);
  if (!bytes) throw std::invalid_argument("not_base64: payload");
  return std::move(*bytes);
}

std::string read_properties(const JsonFields& json) {
  // Refuse huge properties early. They fit no frame, and would be copied several times first.
  for (const char* key : {"properties", "headers"}) {
    if (json.has(key) && json.require(key).payload.size() > 1U << 20)
      throw std::invalid_argument(fmt::format("{} should be at most 1 MiB large", key));
  }
  const JsonFields named = json.object("properties");
  const JsonFields headers = json.object("headers");
  protocol::BasicProperties properties;
  if (!headers.all().empty()) properties.headers = headers.all();
  protocol::set_named_properties(named.all(), &properties);
  return protocol::encode_properties(properties);
}

void require_no_alarm(BrokerContext& node) {
  const Alarms::State alarms = alarm_state(node);
  if (!alarms.memory_low && !alarms.disk_low) return;
  throw ApiError(
      503, "blocked",
      fmt::format("publishers are blocked: low on {}", alarms.disk_low ? "disk" : "memory"));
}

void require_room_in_vhost(Call& call) {
  const config::VhostDefinition* vhost = call.catalog->vhosts.get({call["vhost"]});
  if (vhost == nullptr || vhost->limits.max_bytes < 0) return;
  for (const FullVhost& full : find_full_vhosts(call.node)) {
    if (full.name != vhost->name) continue;
    throw ApiError(503, "blocked",
                   fmt::format("publishers are blocked: vhost '{}' has reached its limit "
                               "max-bytes of {} bytes",
                               full.name, full.max_bytes));
  }
}

Endpoints message_endpoints() {
  return {
      {"POST", "exchanges/:vhost/:name/publish", Role::kManagement, publish_message},
      {"POST", "queues/:vhost/:name/get", Role::kManagement, get_messages},
      // Clients poll this route, so the audit log gets only the request that settles the message.
      read_only({"POST", "queues/:vhost/:name/deliveries", Role::kManagement, begin_delivery}),
      {"POST", "queues/:vhost/:name/deliveries/:id", Role::kManagement, update_delivery},
  };
}

}  // namespace leveret::server
