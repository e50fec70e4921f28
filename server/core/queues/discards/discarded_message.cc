#include "server/core/queues/discards/discarded_message.h"

#include "queue/message/message_editor.h"
#include "server/core/queues/discards/discarded_format.h"

namespace leveret::server {

queue::MessageRef as_discarded(const queue::Message& message, const DiscardLabel& label,
                               std::int64_t wall_ms) {
  queue::MessageEditor editor(message);
  protocol::FieldTableBuilder headers;
  headers.copy_unless(editor.header_table(), is_discard_header)
      .string(kDiscardReasonHeader, config::kDiscardReasonNames[index_of(label.reason)])
      .timestamp(kDiscardTimeHeader, static_cast<std::uint64_t>(wall_ms / 1000))
      .string(kDiscardExchangeHeader, message.exchange())
      .string(kDiscardRoutingKeyHeader, message.routing_key());
  if (!label.queue.empty()) headers.string(kDiscardQueueHeader, label.queue);
  if (!label.user.empty()) headers.string(kDiscardUserHeader, label.user);
  if (!label.because.empty()) headers.string(kDiscardDetailHeader, label.because);
  editor.headers = protocol::FieldTable(headers.bytes());
  // A delay queue has used the priority for its own purpose.
  return editor.build({.priority = editor.priority.value_or(0), .expiration_ms = -1});
}

}  // namespace leveret::server
