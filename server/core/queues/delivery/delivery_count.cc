#include "server/core/queues/delivery/delivery_count.h"

#include "queue/message/message_editor.h"

namespace leveret::server {

queue::MessageRef with_delivery_count(const queue::Message& message, std::uint32_t count) {
  queue::MessageEditor editor(message);
  editor.replace_headers({kDeliveryCountHeader}).int64(kDeliveryCountHeader, count);
  return editor.build();
}

queue::MessageRef without_delivery_count(const queue::MessageRef& message, std::uint32_t count) {
  if (queue::headers_of(*message).integer_or(kDeliveryCountHeader, -1) != std::int64_t{count})
    return message;
  queue::MessageEditor editor(*message);
  editor.replace_headers({kDeliveryCountHeader});
  return editor.build();
}

}  // namespace leveret::server
