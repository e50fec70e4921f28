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
  if (applied.term != 0) peer.reached = std::max(peer.reached, applied);
  if (peer.status.self.address != status.self.address) {
    peer.address_since = clock_.now_ms();
    peer.is_address_confirmed = false;
  }
  if (is_new) peer.wall_clock = peer.cluster_clock = {};
  peer.wall_clock.note(status.wall_ms, clock_.now_ms());
  peer.cluster_clock.note(status.cluster_time_ms, clock_.now_ms());
  foreign_.erase(status.self.address);
  peer.status = std::move(status);
  peer.route = route;
  peer.heard_at = peer.status_at = clock_.now_ms();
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

void PeerTable::confirm_address(const AddressProbe& answer) {
  const auto at = peers_.find(answer.id);
  if (at != peers_.end() && at->second.status.self.address == answer.address)
    at->second.is_address_confirmed = true;
}

bool PeerTable::is_probing(const Peer& peer) const {
  constexpr MonotonicMs kProbingMs = 3000;
  return !peer.is_address_confirmed && clock_.now_ms() - peer.address_since < kProbingMs;
}

bool PeerTable::is_duplicate(const Member& sender) const {
  const Peer* known = last_of(sender.id);
  return known != nullptr && known->status.self.address != sender.address &&
         !known->status.is_leaving && clock_.now_ms() - known->status_at <= silence_ms_;
}

void PeerTable::note_foreign(const Member& sender) {
  foreign_[sender.address] = {sender, clock_.now_ms()};
}

std::vector<Member> PeerTable::foreign() const {
  constexpr MonotonicMs kRememberedMs = 3'600'000;
  std::vector<Member> recent;
  for (const auto& [address, heard] : foreign_) {
    if (clock_.now_ms() - heard.second < kRememberedMs) recent.push_back(heard.first);
  }
  return recent;
}

void PeerTable::warn_once(const std::string& text) {
  const MonotonicMs now = clock_.now_ms();
  std::erase_if(warnings_, [now](const auto& said) { return now - said.second > 60'000; });
  if (warnings_.emplace(text, now).second)
    server::log_of(config::LogArea::kCluster).warn("{}", text);
}

}  // namespace leveret::cluster
