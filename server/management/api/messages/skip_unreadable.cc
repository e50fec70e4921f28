#include <algorithm>
#include <optional>
#include <stdexcept>
#include <string>

#include "server/core/queues/home_queues.h"
#include "server/management/api/endpoints.h"
#include "server/management/api/messages/browsing.h"
#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

bool can_fetch_files(const replication::Status& status) {
  return std::ranges::any_of(status.peers, [](const replication::PeerStatus& peer) {
    return peer.role == "follower" && peer.is_current;
  });
}

HttpResponse skip_unreadable(Call& call) {
  using queue::store::ReadOutcome;
  const QueueRows rows(call.node, {call["vhost"], call["name"]});
  require_found(!rows.empty());
  if (!may_browse(call, rows.front().listed)) throw ApiError::not_authorised();
  const bool is_dry_run = call.strict_flag_or("dry_run", false);
  const auto failed = rows.front().state.read_error;
  if (!failed)
    throw std::invalid_argument("queue '" + call["name"] +
                                "' has no read error, so nothing was skipped");
  if (can_fetch_files(call.node.replication_status())) {
    throw std::invalid_argument("another node has a copy of " + failed->error->file +
                                ", and takes over if the error lasts; nothing was skipped");
  }
  const QueueId id = rows.front().listed.id;
  const auto skip = [id](Loop& home, const Reply<ReadOutcome>& reply) {
    ReadErrors& errors = queues_of(home).read_errors();
    QueueHost* host = queues_of(home).find(id);
    if (host == nullptr || !errors.first_of(*host)) return reply(home, {});
    errors.skip(*host, [&home, reply](const ReadOutcome& outcome) { reply(home, outcome); });
  };
  const ReadOutcome outcome = is_dry_run
                                  ? ReadOutcome{.messages = failed->messages}
                                  : await_reply<ReadOutcome>(call.node.loops.at(id.loop), skip);
  if (outcome.error) {
    throw std::invalid_argument("cannot " + outcome.error->what +
                                "; the file is not at fault, so nothing was skipped");
  }
  return call.object([&](JsonWriter& out) {
    out.field("file", failed->error->file).field("read_error", failed->error->what);
    out.field("messages", outcome.messages);
  });
}

}  // namespace

Endpoints read_error_endpoints() {
  return {{"POST", "queues/:vhost/:name/skip-unreadable", Role::kAdministrator, skip_unreadable}};
}

}  // namespace leveret::server
