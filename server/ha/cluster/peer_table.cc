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

bool PeerTable::note(const std::string& route, StatusHeartbeat status) {
  std::erase_if(peers_, [&](const auto& other) {
    return other.first != status.self.id && other.second.status.self.name == status.self.name &&
           is_silent(other.second);
  });
  Peer& peer = peers_[status.self.id];
  const bool is_new = peer.status.incarnation != status.incarnation;
  const replication::LogId applied{status.applied_term, status.applied};
  const replication::LogId reached =
      applied.term == 0 ? peer.reached : std::max(peer.reached, applied);
  peer = {std::move(status), route, clock_.now_ms(), reached};
  return is_new;
}

void PeerTable::note_message(std::uint64_t id) {
  if (const auto at = peers_.find(id); at != peers_.end()) at->second.heard_at = clock_.now_ms();
}

const Peer* PeerTable::last_of(std::uint64_t id) const {
  const auto at = peers_.find(id);
  return at == peers_.end() ? nullptr : &at->second;
}

const Peer* PeerTable::find(std::uint64_t id) const {
  const Peer* peer = last_of(id);
  return peer == nullptr || is_silent(*peer) ? nullptr : peer;
}

const Peer* PeerTable::find_unjoined(std::string_view name) const {
  const Peer* newest = nullptr;
  for (const Peer* peer : all()) {
    if (peer->status.self.name == name && peer->status.cluster_id == 0 &&
        (newest == nullptr || peer->heard_at > newest->heard_at))
      newest = peer;
  }
  return newest;
}

std::vector<const Peer*> PeerTable::all() const {
  std::vector<const Peer*> heard;
  for (const auto& [id, peer] : peers_) {
    if (!is_silent(peer)) heard.push_back(&peer);
  }
  return heard;
}

void PeerTable::warn_once(const std::string& text) {
  const MonotonicMs now = clock_.now_ms();
  std::erase_if(warnings_, [now](const auto& said) { return now - said.second > 60'000; });
  if (warnings_.emplace(text, now).second)
    server::log_of(config::LogArea::kCluster).warn("{}", text);
}

}  // namespace leveret::cluster
