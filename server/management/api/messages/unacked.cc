#include "server/management/api/messages/unacked.h"

#include <cstddef>
#include <cstdint>
#include <vector>

#include "server/management/api/endpoints.h"
#include "server/management/api/lists.h"
#include "server/management/api/messages/group_names.h"

namespace leveret::server {
namespace {

HttpResponse get_unacked(Call& call) {
  constexpr std::size_t kShown = 200;
  const QueueRows queues(call.node, {call["vhost"], call["name"]});
  require_found(!queues.empty());
  const std::vector<ConnectionState> connections =
      connections_with_unacked(call.node, queues.front().state);
  const std::vector<UnackedMessage> all =
      oldest_unacked_messages(call.node, connections, queues.front().listed.id, kShown);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const UnackedMessage& it : all) {
    const auto write = [&it, group = group_of_unacked(call, queues.front(), it.seq),
                        &stream = queues.front().state.stream](JsonWriter& out) {
      // The stream may have grown since its state was taken.
      out.field("id", stream ? queue::stream_offset_of(it.seq, stream->next_offset + UINT32_MAX)
                             : it.seq.value)
          .field("delivery_tag", it.delivery_tag);
      write_holder(out, it);
      if (group) out.field("group", *group);
    };
    list.add(write, it.connection->label() + " " + it.consumer);
  }
  return list.answer();
}

}  // namespace

std::vector<ConnectionState> connections_with_unacked(BrokerContext& node,
                                                      const QueueState& queue) {
  std::uint64_t of_consumers = 0;
  for (const auto& [id, unacked] : queue.unacked_by_consumer) of_consumers += unacked;
  // Any connection may hold a message by basic.get, or for a consumer that it has cancelled.
  return of_consumers == queue.depth.unacked && !queue.stream
             ? connection_states(node, queue.consumer_connections)
             : connection_states(node);
}

void write_holder(JsonWriter& out, const UnackedMessage& message) {
  out.field("held_ms", message.held_ms).field("consumer_tag", message.consumer);
  out.field("connection_name", message.connection->name)
      .field("user_provided_name", message.connection->client_name())
      .field("user", message.connection->user)
      .field("channel", message.channel);
}

Endpoints unacked_endpoints() {
  return {{"GET", "queues/:vhost/:name/unacked", Role::kManagement, get_unacked}};
}

}  // namespace leveret::server
