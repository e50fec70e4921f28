#include "server/links/shovels/destination_room.h"

#include <optional>

#include "server/core/clients/loop_connections.h"
#include "server/core/control/control.h"
#include "server/core/queues/home_queues.h"

namespace leveret::server {
namespace {

DestinationRoom measure_destination_room(Loop& home, const std::optional<QueueId>& id) {
  DestinationRoom room{INT64_MAX, INT64_MAX, !connections_of(home).alarm().empty()};
  const QueueHost* host = id ? queues_of(home).find(*id) : nullptr;
  if (host == nullptr) return room;
  const ByteLimits& limits = queues_of(home).vhost_bytes().limits();
  if (const auto at = limits.find(host->identity().vhost); at != limits.end())
    room.has_alarm |= at->second.account->bytes >= at->second.max_bytes;
  const queue::QueueCounts counts = host->counts();
  room.messages = host->settings().max_length.value_or(INT64_MAX) -
                  static_cast<std::int64_t>(counts.ready + counts.dead);
  room.body_bytes = host->settings().max_length_bytes.value_or(INT64_MAX) -
                    static_cast<std::int64_t>(counts.ready_bytes);
  room.has_idle_consumers = counts.ready == 0 && counts.consumers > 0;
  return room;
}

}  // namespace

std::shared_ptr<const DestinationRoomAnswer> ask_destination_room(const LinkContext& context,
                                                                  const std::string& vhost,
                                                                  const std::string& queue) {
  auto answer = std::make_shared<DestinationRoomAnswer>();
  context.services.loops.control().post([vhost, queue, answer, waker = context.waker](Loop& loop) {
    Vhost* found = loop.part<Control>().vhosts.find(vhost);
    const QueueRecord* record = found == nullptr ? nullptr : found->find_queue(queue);
    std::optional<QueueId> id;
    if (record != nullptr) id = record->id;
    loop.loops().at(id ? id->loop : std::uint16_t{0}).post([id, answer, waker](Loop& home) {
      answer->room = measure_destination_room(home, id);
      answer->is_complete = true;
      waker.wake();
    });
  });
  return answer;
}

}  // namespace leveret::server
