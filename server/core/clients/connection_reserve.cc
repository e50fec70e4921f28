#include "server/core/clients/connection_reserve.h"

#include <algorithm>
#include <fmt/format.h>
#include <utility>

#include "server/core/clients/connection.h"
#include "server/core/clients/consume/client_consumers.h"

namespace leveret::server {

namespace {

void close_idle_member(Loop& loop, ConnectionId id) {
  Connection* idle = connections_of(loop).find(id);
  if (idle == nullptr) return;
  idle->interrupt(make_error(
      protocol::ReplyCode::kResourceError,
      fmt::format("this idle connection is closed, because memory is short and the clients of "
                  "vhost '{}' hold much of it; close unused connections and channels, or raise "
                  "limits.memory_watermark",
                  idle->client().vhost_name())));
  // A leaked connection does not answer.
  idle->flush();
  idle->stop_lingering();
}

}  // namespace

std::size_t ConnectionReserve::capacity() const {
  // The reserves of all loops take at most a sixteenth of the watermark.
  constexpr std::uint64_t kBytesPerMember = ClientObjects::kFew * 2048;
  constexpr std::uint64_t kLeast = 8;
  constexpr std::uint64_t kMost = 256;
  const std::uint64_t watermark = connections_of(loop_).settings()->memory.watermark;
  return std::clamp(watermark / 16 / loop_.loops().count() / kBytesPerMember, kLeast, kMost);
}

// Also forgets the members that have left, or whose vhost has room again.
void ConnectionReserve::sort_by_activity() {
  std::vector<Member> active;
  for (const Member& member : std::exchange(members_, {})) {
    Connection* connection = connections_of(loop_).find(member.id);
    if (connection == nullptr || connection->phase() > ConnectionPhase::kOpen ||
        !connection->client().objects().uses_reserve())
      continue;
    std::uint64_t messages = 0;
    bool has_unacked = false;
    for (ListedChannel& listed : connection->channel_list()) {
      auto& channel = static_cast<ClientConsumers&>(listed);
      messages += channel.last_tag() + channel.counts()[Count::kPublish];
      has_unacked |= !channel.unacked().empty();
    }
    (has_unacked || messages != member.messages ? active : members_)
        .push_back({member.id, messages});
  }
  members_.insert(members_.end(), active.begin(), active.end());
}

void ConnectionReserve::admit(const Connection& connection) {
  if (std::ranges::count(members_, connection.id(), &Member::id) > 0) return;
  if (members_.size() >= capacity()) sort_by_activity();
  if (members_.size() >= capacity()) {
    // Later, because the caller is in the middle of a request.
    loop_.send(loop_.index(),
               Task([id = members_.front().id](Loop& later) { close_idle_member(later, id); }));
    members_.erase(members_.begin());
  }
  members_.push_back({connection.id()});
}

}  // namespace leveret::server
