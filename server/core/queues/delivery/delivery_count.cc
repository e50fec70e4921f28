#include "server/core/queues/delivery/delivery_count.h"

#include "queue/message/message_editor.h"

namespace leveret::server {

queue::MessageRef with_delivery_count(const queue::Message& message, std::uint32_t count) {
  queue::MessageEditor editor(message);
  editor.replace_headers({kDeliveryCountHeader}).int64(kDeliveryCountHeader, count);
  return editor.build();
}

}  // namespace leveret::server
