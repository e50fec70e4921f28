#include <cstddef>
#include <cstdint>
#include <vector>

#include "server/management/api/endpoints.h"
#include "server/management/api/group_names.h"
#include "server/management/api/lists.h"

namespace leveret::server {
namespace {

HttpResponse get_unacked(Call& call) {
  constexpr std::size_t kShown = 200;
  const QueueRows queues(call.node, {call["vhost"], call["name"]});
  require_found(!queues.empty());
  const QueueState& state = queues.front().state;
  std::uint64_t of_consumers = 0;
  for (const auto& [id, unacked] : state.unacked_by_consumer) of_consumers += unacked;
  // Any connection may hold a message by basic.get, or for a consumer that it has cancelled.
  const std::vector<ConnectionState> connections =
      of_consumers == state.depth.unacked && !state.stream
          ? connection_states(call.node, state.consumer_connections)
          : connection_states(call.node);
  const std::vector<UnackedMessage> all =
      oldest_unacked_messages(call.node, connections, queues.front().listed.id, kShown);
  Listing list(call, Listing::Pages::kOnRequest);
  for (const UnackedMessage& it : all) {
    const auto write = [&it, group = group_of_unacked(call, queues.front(), it.seq),
                        &stream = queues.front().state.stream](JsonWriter& out) {
      // The stream may have grown since its state was taken.
      out.field("id", stream ? queue::stream_offset_of(it.seq, stream->next_offset + UINT32_MAX)
                             : it.seq.value)
          .field("held_ms", it.held_ms)
          .field("delivery_tag", it.delivery_tag)
          .field("consumer_tag", it.consumer);
      out.field("connection_name", it.connection->name)
          .field("user_provided_name", it.connection->client_name())
          .field("user", it.connection->user)
          .field("channel", it.channel);
      if (group) out.field("group", *group);
    };
    list.add(write, it.connection->label() + " " + it.consumer);
  }
  return list.answer();
}

}  // namespace

Endpoints unacked_endpoints() {
  return {{"GET", "queues/:vhost/:name/unacked", Role::kManagement, get_unacked}};
}

}  // namespace leveret::server
