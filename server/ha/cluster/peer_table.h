#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "server/ha/cluster/messages.h"
#include "server/ha/replication/remote_clock.h"

namespace leveret::cluster {

// Returns the keys whose digests differ or are missing on one side. Both lists must be sorted.
std::vector<std::string> differing_keys(const std::vector<Digest>& own,
                                        const std::vector<Digest>& other);

struct Peer {
  StatusHeartbeat status;
  std::string route;         // the connection on which the status arrived
  MonotonicMs heard_at = 0;  // when the last message of any kind arrived
  // The highest entry that this peer has ever reported as applied.
  replication::LogId reached = {};
  MonotonicMs status_at = 0;
  // Since when the peer has reported `status.self.address`, and whether it has answered there.
  MonotonicMs address_since = 0;
  bool is_address_confirmed = false;
  replication::RemoteClock wall_clock = {}, cluster_clock = {};
};

// The latest status heartbeat of each other node, whether it is a member or not. A node counts as
// silent when nothing has arrived from it for `silence_ms`. Used by one thread.
class PeerTable {
 public:
  PeerTable(const Clock& clock, MonotonicMs silence_ms) : clock_(clock), silence_ms_(silence_ms) {}

  // Stores the status. Returns true if the sender's incarnation is new: it was unknown, has
  // restarted, or has installed a snapshot.
  bool note(const std::string& route, StatusHeartbeat status);
  // Records that another kind of message has arrived from that node.
  void note_message(std::uint64_t id);
  // Returns the peer even if it is silent, or null if it is unknown.
  const Peer* last_of(std::uint64_t id) const;
  // The next three functions ignore silent peers.
  const Peer* find(std::uint64_t id) const;
  // Finds a node that belongs to no cluster yet.
  const Peer* find_unjoined(std::string_view name) const;
  std::vector<const Peer*> all() const;

  // Records the answer to a probe.
  void confirm_address(const AddressProbe& answer);
  // True if the peer has not answered at its address, but still may.
  bool is_probing(const Peer& peer) const;
  // True if a node with the same id still reports from another address. The sender then runs on a
  // copy of that node's data directory, or has moved only a moment ago.
  bool is_duplicate(const Member& sender) const;

  // Records a node that has the data of another cluster of the same name.
  void note_foreign(const Member& sender);
  // Returns those of the last hour, unless they have returned without that data.
  std::vector<Member> foreign() const;

  // Logs a warning, unless the same text was logged in the last minute.
  void warn_once(const std::string& text);

 private:
  bool is_silent(const Peer& peer) const { return clock_.now_ms() - peer.heard_at > silence_ms_; }

  const Clock& clock_;
  const MonotonicMs silence_ms_;
  std::map<std::uint64_t, Peer> peers_;
  std::map<std::string, std::pair<Member, MonotonicMs>> foreign_;  // by address
  std::map<std::string, MonotonicMs> warnings_;
};

}  // namespace leveret::cluster
