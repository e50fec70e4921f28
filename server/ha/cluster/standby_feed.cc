#include "server/ha/cluster/standby_feed.h"

#include <utility>
#include <vector>

namespace leveret::cluster {

void StandbyFeed::answer(const std::string& route, const replication::Pull& pull,
                         replication::Replica::Reply reply) {
  if (!node_.replica.exists()) return reply(std::nullopt);
  const replication::EntryLog& log = node_.replica.log();
  const std::uint64_t applied = node_.replica.applied().log_id.index;
  // A standby may be ahead after this node has restarted and is applying its log again.
  const bool is_ahead = pull.after.index > applied;
  replication::Pulled pulled;
  pulled.after = pull.after;
  pulled.wall_ms = static_cast<std::uint64_t>(node_.cluster_time().value_or(0));
  pulled.needs_snapshot =
      pull.cluster_id != node_.cluster_id() || (!is_ahead && !log.has(pull.after));
  std::vector<replication::LoggedEntry> run;
  if (!pulled.needs_snapshot && !is_ahead) {
    run = log.run(pull.after.index, applied, 4 * node_.env.sizes.entry);
    pulled.bytes_left = log.bytes_after(pull.after.index + run.size()) - log.bytes_after(applied);
  }
  tracker_.note(route, pull, pulled);
  log.read(std::move(run), [pulled, reply = std::move(reply)](auto loaded) mutable {
    if (loaded) {
      pulled.entries = std::move(*loaded);
    } else {
      pulled.needs_snapshot = true;
    }
    reply(replication::encode(pulled));
  });
}

}  // namespace leveret::cluster
