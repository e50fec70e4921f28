#include "server/links/transfer/ends.h"

namespace leveret::server {

void provide_queue(AmqpClient& client, const config::ShovelSettings::End& end,
                   const OnQueueProvided& then, const AmqpClient::OnRefusal& on_failure) {
  protocol::QueueDeclare declare;
  if (end.queue) declare.queue = *end.queue;
  declare.passive = true;
  const auto found = [then](const AmqpClient::Event& answer) {
    then({answer.expect<protocol::QueueDeclareOk>().message_count, false});
  };
  const auto create = [&client, &end, then, on_failure, declare](const AmqpRefusal& refusal) {
    if (refusal.code != protocol::ReplyCode::kNotFound || end.predeclared) {
      if (on_failure) on_failure(refusal);
      throw AmqpRefusal(refusal);
    }
    protocol::QueueDeclare active = declare;
    active.passive = false;
    active.durable = end.durable;
    active.auto_delete = end.auto_delete;
    active.arguments = protocol::FieldTable(end.queue_arguments);
    client.request(active, [then](const AmqpClient::Event&) { then({0, true}); });
  };
  client.request(declare, found, create);
}

protocol::ExchangeDeclare exchange_probe(const std::string& name) {
  protocol::ExchangeDeclare declare;
  declare.exchange = name;
  declare.type = "direct";
  declare.passive = true;
  return declare;
}

void prepare_destination(AmqpClient& client, const config::ShovelSettings::End& end) {
  if (end.queue) {
    return provide_queue(client, end,
                         [&client](ProvidedQueue) { client.request(protocol::ConfirmSelect{}); });
  }
  if (end.exchange && !end.exchange->empty()) client.request(exchange_probe(*end.exchange));
  client.request(protocol::ConfirmSelect{});
}

}  // namespace leveret::server
