#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/clock.h"
#include "server/ha/cluster/messages.h"

namespace leveret::cluster {

// Both lists are sorted.
std::vector<std::string> differing_keys(const std::vector<Digest>& own,
                                        const std::vector<Digest>& other);

struct Peer {
  StatusHeartbeat status;
  std::string route;         // by which it has come
  MonotonicMs heard_at = 0;  // of any message
  // The last entry that it has ever reported as applied.
  replication::LogId reached = {};
};

// The last beacons of other nodes, members or not. Used by one thread.
class PeerTable {
 public:
  PeerTable(const Clock& clock, MonotonicMs silence_ms) : clock_(clock), silence_ms_(silence_ms) {}

  // True: that node is new, or has started anew, or has other files.
  bool note(const std::string& route, StatusHeartbeat status);
  // Another kind of message has come from that node.
  void note_message(std::uint64_t id);
  // Also if it has gone silent. Null: it is not known.
  const Peer* last_of(std::uint64_t id) const;
  // These know only those that are not silent.
  const Peer* find(std::uint64_t id) const;
  // One that is in no cluster yet.
  const Peer* find_unjoined(std::string_view name) const;
  std::vector<const Peer*> all() const;

  // Logs what is wrong with another node, unless that has been said in the last minute.
  void warn_once(const std::string& text);

 private:
  bool is_silent(const Peer& peer) const { return clock_.now_ms() - peer.heard_at > silence_ms_; }

  const Clock& clock_;
  const MonotonicMs silence_ms_;
  std::map<std::uint64_t, Peer> peers_;
  std::map<std::string, MonotonicMs> warnings_;
};

}  // namespace leveret::cluster
