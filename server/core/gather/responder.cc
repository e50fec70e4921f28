#include "server/core/gather/responder.h"

#include <functional>
#include <string>

#include "queue/message/message_editor.h"
#include "server/core/gather/gather_address.h"

namespace leveret::server {

void name_responder_in_reply_to(std::string_view queue_name, queue::MessageRef* message) {
  const queue::Message& request = **message;
  // For an ordinary RPC request, this search costs less than parsing.
  if (request.properties().find(".gather-") == std::string_view::npos) return;
  queue::MessageEditor properties(request);
  auto address = parse_gather_address(properties.reply_to.value_or(""));
  if (!address || address->responder != kUnknownResponder) return;
  // An odd number is never kUnknownResponder.
  address->responder = std::hash<std::string_view>()(queue_name) | 1U;
  std::string reply_to;
  write_gather_address(*address, &reply_to);
  properties.reply_to = reply_to;
  *message = properties.build({.verified_sender = request.has_verified_sender()});
}

}  // namespace leveret::server
