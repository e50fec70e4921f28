#include "server/frontends/amqp/methods/dispatch.h"

#include <string>
#include <utility>

#include "config/model/refusals.h"
#include "server/frontends/amqp/methods/reply.h"

namespace leveret::server {

void dispatch_method(Channel& channel, std::uint16_t class_id, std::uint16_t method_id,
                     std::string_view args) {
  switch (class_id) {
    case protocol::BasicPublish::class_id:
      return on_basic_method(channel, method_id, args);
    case protocol::QueueDeclare::class_id:
      return on_queue_method(channel, method_id, args);
    case protocol::ExchangeDeclare::class_id:
      return on_exchange_method(channel, method_id, args);
    case protocol::ConfirmSelect::class_id:
      return on_confirm_method(channel, method_id, args);
    case protocol::TxSelect::class_id:
      return on_tx_method(channel, method_id, args);
    case protocol::ChannelOpen::class_id:
      return on_channel_method(channel, method_id, args);
    case protocol::AccessRequest::class_id:
      return on_access_method(channel, method_id, args);
    default:
      return refuse_unknown_method(channel);
  }
}

std::optional<protocol::AmqpError> refuse_access(Channel& channel, config::Access access,
                                                 std::string_view kind, std::string_view name) {
  Session& session = channel.session();
  const std::string_view checked = kind == "exchange" && name.empty() ? "amq.default" : name;
  if (session.access()->allows_resource(access, kind, checked)) return std::nullopt;
  return config::refused_error(kind, name, session.vhost_name(), session.user());
}

bool require_access(Channel& channel, config::Access access, std::string_view kind,
                    std::string_view name) {
  auto refusal = refuse_access(channel, access, kind, name);
  if (refusal) channel.fail(std::move(*refusal));
  return !refusal;
}

void refuse_unknown_method(Channel& channel) {
  channel.fail(protocol::make_error(protocol::ReplyCode::kCommandInvalid, "unimplemented method"));
}

}  // namespace leveret::server
