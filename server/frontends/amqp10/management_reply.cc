#include "server/frontends/amqp10/management_reply.h"

#include <algorithm>

#include "protocol/amqp10/field_values.h"
#include "protocol/utf8.h"
#include "server/core/clients/publish/direct_reply.h"
#include "server/frontends/amqp10/errors.h"
#include "server/frontends/amqp10/management_request.h"

namespace leveret::server::amqp10 {
namespace {

// RabbitMQ's JavaScript client takes the short encoding of true for false.
std::string_view two_byte_boolean(bool value) {
  return {value ? "\x56\1" : "\x56\0", 2};
}

}  // namespace

ManagementReply ManagementReply::failure(Status status, std::string_view explanation) {
  constexpr std::size_t kExplanationBytes = 2048;
  std::string text;
  while (!explanation.empty() && text.size() < kExplanationBytes) {
    const std::size_t bytes = protocol::utf8_character_size(explanation);
    text += bytes == 0 ? "?" : explanation.substr(0, bytes);
    explanation.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  ManagementReply reply{status};
  wire::Writer(reply.body).string(text);
  return reply;
}

ManagementReply ManagementReply::of_queue(const ClientContext::DeclaredQueue& queue,
                                          std::string_view vhost, std::string_view node) {
  const QueueDescription& description = queue.description;
  const bool is_direct_reply = queue.name.starts_with(kReplyTo);
  const std::string_view type =
      is_direct_reply ? "rabbit_volatile_queue" : config::name_of(description.type);

  ManagementReply reply{description.is_new ? kCreated : kOk};
  wire::Writer writer(reply.body);
  const auto map = writer.begin_map();
  writer.string("name").string(queue.name);
  writer.string("vhost").string(vhost);
  writer.string("durable").raw(two_byte_boolean(description.durable));
  writer.string("exclusive").raw(two_byte_boolean(description.exclusive));
  writer.string("auto_delete").raw(two_byte_boolean(description.auto_delete || is_direct_reply));
  writer.string("type").string(type);
  wire::write_field_table(writer.string("arguments"), protocol::FieldTable(description.arguments));
  writer.string("message_count").uint64(queue.ready);
  writer.string("consumer_count").uint32(static_cast<std::uint32_t>(queue.consumers));
  // Clients look for a connection to one of these nodes. Only the leader serves connections.
  writer.string("leader").string(node);
  const auto replicas = writer.string("replicas").begin_array(wire::Type::kString);
  writer.string(node).end(replicas).end(map);
  return reply;
}

ManagementReply ManagementReply::of_message_count(std::uint64_t count) {
  ManagementReply reply{kOk};
  wire::Writer writer(reply.body);
  const auto map = writer.begin_map();
  writer.string("message_count").uint64(count).end(map);
  return reply;
}

ManagementReply ManagementReply::of_bindings(const std::vector<exchange::Binding>& bindings) {
  ManagementReply reply{kOk};
  wire::Writer writer(reply.body);
  const auto list = writer.begin_list();
  for (const exchange::Binding& binding : bindings) {
    const auto map = writer.begin_map();
    writer.string("source").string(binding.source);
    writer.string(binding.to_exchange ? "destination_exchange" : "destination_queue")
        .string(binding.destination);
    writer.string("binding_key").string(binding.routing_key);
    wire::write_field_table(writer.string("arguments"), protocol::FieldTable(binding.arguments));
    writer.string("location").string(binding_location(binding)).end(map);
  }
  writer.end(list);
  return reply;
}

std::string ManagementReply::encode(std::string_view request_id) const {
  std::string message;
  wire::Writer writer(message);
  const auto properties = writer.begin_fields(wire::Descriptor::kProperties);
  writer.null().null().null().string(std::to_string(status));  // subject
  writer.null().raw(request_id).end(properties);               // correlation-id
  const auto map = writer.described(wire::Descriptor::kApplicationProperties).begin_map();
  writer.string("http:response").string("1.1").end(map);
  writer.described(wire::Descriptor::kAmqpValue).value(wire::Value::of(body));
  return message;
}

}  // namespace leveret::server::amqp10
