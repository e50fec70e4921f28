#include "server/ha/cluster/peer_table.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "server/runtime/process/log_area.h"

namespace leveret::cluster {

std::vector<std::string> differing_keys(const std::vector<Digest>& own,
                                        const std::vector<Digest>& other) {
  std::vector<Digest> differing;
  std::set_symmetric_difference(own.begin(), own.end(), other.begin(), other.end(),
                                std::back_inserter(differing));
  std::set<std::string> keys;
  for (const Digest& digest : differing) keys.insert(digest.key);
  return {keys.begin(), keys.end()};
}

bool Peers::note(const std::string& route, Beacon beacon) {
  std::erase_if(peers_, [&](const auto& other) {
    return other.first != beacon.self.id && other.second.beacon.self.name == beacon.self.name &&
           is_silent(other.second);
  });
  Peer& peer = peers_[beacon.self.id];
  const bool is_new = peer.beacon.life != beacon.life;
  const replication::Place applied{beacon.applied_term, beacon.applied};
  const replication::Place reached =
      applied.term == 0 ? peer.reached : std::max(peer.reached, applied);
  peer = {std::move(beacon), route, clock_.now_ms(), reached};
  return is_new;
}

void Peers::note_message(std::uint64_t id) {
  if (const auto at = peers_.find(id); at != peers_.end()) at->second.heard_at = clock_.now_ms();
}

const Peer* Peers::last_of(std::uint64_t id) const {
  const auto at = peers_.find(id);
  return at == peers_.end() ? nullptr : &at->second;
}

const Peer* Peers::find(std::uint64_t id) const {
  const Peer* peer = last_of(id);
  return peer == nullptr || is_silent(*peer) ? nullptr : peer;
}

const Peer* Peers::find_blank(std::string_view name) const {
  const Peer* newest = nullptr;
  for (const Peer* peer : all()) {
    if (peer->beacon.self.name == name && peer->beacon.origin == 0 &&
        (newest == nullptr || peer->heard_at > newest->heard_at))
      newest = peer;
  }
  return newest;
}

std::vector<const Peer*> Peers::all() const {
  std::vector<const Peer*> heard;
  for (const auto& [id, peer] : peers_) {
    if (!is_silent(peer)) heard.push_back(&peer);
  }
  return heard;
}

void Peers::complain(const std::string& text) {
  const MonotonicMs now = clock_.now_ms();
  std::erase_if(complaints_, [now](const auto& said) { return now - said.second > 60'000; });
  if (complaints_.emplace(text, now).second)
    server::log_of(config::LogArea::kCluster).warn("{}", text);
}

}  // namespace leveret::cluster
