#include "server/core/queues/inspection/tracing.h"

#include <utility>

#include "config/model/exchange_types.h"
#include "protocol/limits.h"
#include "protocol/named_properties.h"
#include "protocol/utf8.h"
#include "queue/message/message_view.h"
#include "server/core/queues/discards/discarded_format.h"
#include "server/core/queues/inspection/vhost_observers.h"
#include "server/core/queues/memory/paging.h"
#include "server/core/queues/publish/unconfirmed_publish.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

struct PendingTrace {
  std::string vhost;
  std::string key;  // of the trace message
  TracedClient client;
  queue::MessageRef message;
  std::optional<bool> redelivered = {};  // empty for a publish
  // These two are the entries of field arrays.
  std::string extra_keys = {};
  std::string routed_queues = {};
};

// `truncated` leaves out the parts whose size has no small limit.
std::string trace_headers(const PendingTrace& trace, const std::string& node, bool truncated) {
  queue::MessageView original(*trace.message);
  std::string keys;
  protocol::append_array_string(keys, trace.message->routing_key());
  protocol::FieldTableBuilder headers;
  if (truncated) {
    headers.boolean("truncated", true);
    original.headers.reset();
  } else {
    keys += trace.extra_keys;
    if (!trace.redelivered) headers.array("routed_queues", trace.routed_queues);
  }
  if (trace.redelivered) headers.int32("redelivered", *trace.redelivered ? 1 : 0);
  return headers.string("exchange_name", trace.message->exchange())
      .array("routing_keys", keys)
      .table("properties", protocol::named_properties(original))
      .string("node", node)
      .string("vhost", trace.vhost)
      .string("connection", trace.client.connection)
      .int32("channel", trace.client.channel)
      .string("user", trace.client.user)
      .take();
}

void warn_of_dropped_trace(const Loop& loop, const VhostView& vhost) {
  constexpr MonotonicMs kWarningIntervalMs = 60'000;
  if (!vhost.observers || loop.now() < vhost.observers->next_drop_warning_at) return;
  vhost.observers->next_drop_warning_at = loop.now() + kWarningIntervalMs;
  log_of(LogArea::kQueue)
      .warn("trace messages of vhost '{}' are dropped, because memory or disk space is low",
            vhost.name);
}

void publish_trace(Loop& loop, const PendingTrace& trace) {
  const auto vhost = routes_of(loop).find(trace.vhost);
  if (vhost == nullptr) return;
  // Consumers must be able to end an alarm, so their deliveries must not fill another queue.
  if (!paging_of(loop).has_spare_room(trace.message->footprint()))
    return warn_of_dropped_trace(loop, *vhost);
  const std::string& node = routes_of(loop).node();
  std::string headers = trace_headers(trace, node, /*truncated=*/false);
  if (!are_deliverable(headers)) headers = trace_headers(trace, node, /*truncated=*/true);
  protocol::BasicProperties properties;
  properties.headers = protocol::FieldTable(headers);
  publish_as_broker(loop, *vhost, config::kTraceExchange, trace.key, properties,
                    trace.message->body());
}

void schedule_trace(Loop& loop, PendingTrace trace) {
  trace.key.resize(protocol::utf8_cut(trace.key, protocol::kShortStringMax));
  loop.send(loop.index(),
            Task([pending = std::move(trace)](Loop& same) { publish_trace(same, pending); }));
}

bool is_trace_message(const queue::Message& message) {
  return message.exchange() == config::kTraceExchange ||
         headers_of(message).get("x-first-death-exchange").payload == config::kTraceExchange;
}

}  // namespace

void trace_publish(Loop& loop, const VhostView& vhost, const TracedClient& client,
                   const queue::MessageRef& message, std::span<const std::string> extra_keys,
                   const std::vector<QueueId>& queues) {
  PendingTrace trace{vhost.name, std::string("publish.").append(message->exchange()), client,
                     message};
  for (const std::string& key : extra_keys) protocol::append_array_string(trace.extra_keys, key);
  for (const QueueId& id : queues) {
    const std::string_view name = vhost.observers->queue_names.find(id);
    if (!name.empty()) protocol::append_array_string(trace.routed_queues, name);
  }
  schedule_trace(loop, std::move(trace));
}

void trace_delivery(Loop& loop, const std::string& vhost, const TracedClient& client,
                    const queue::MessageRef& message, const std::string& queue_name,
                    bool redelivered) {
  // The readers of the trace need not be administrators.
  if (queue_name == kDiscardedQueue) {
    const auto view = routes_of(loop).find(vhost);
    if (view == nullptr || !view->routes->find_queue(queue_name)) return;
  }
  if (!is_trace_message(*message))
    schedule_trace(loop, {vhost, "deliver." + queue_name, client, message, redelivered});
}

}  // namespace leveret::server
