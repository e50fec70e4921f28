#include "server/ha/cluster/leader_lease.h"

#include <algorithm>
#include <functional>
#include <vector>

namespace leveret::cluster {

void LeaderLease::note_echo(const StatusHeartbeat& heard) {
  const MonotonicMs now = node_.now();
  // Version 0.1.0 sends neither a timestamp nor an echo.
  const MonotonicMs echoed = heard.sent_at == 0 ? now : static_cast<MonotonicMs>(heard.echo);
  MonotonicMs& known = followed_at_[heard.self.id];
  known = std::max(known, std::min(echoed, now));
}

void LeaderLease::extend() {
  std::vector<MonotonicMs> times;
  for (const Member& member : node_.consensus->members().all) {
    if (member.votes)
      times.push_back(member.id == node_.hard_state.id ? node_.now() : followed_at_[member.id]);
  }
  std::sort(times.begin(), times.end(), std::greater());
  until_ = times.at(majority_of(times.size()) - 1) + node_.settings.election_timeout_ms;
}

}  // namespace leveret::cluster
