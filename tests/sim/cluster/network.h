#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "server/ha/replication/identity.h"
#include "tests/sim/plan.h"
#include "tests/sim/sim_clock.h"

namespace leveret::sim {

class Machine;

// Loses, delays, repeats and reorders messages, and can be cut in one direction.
class Network {
 public:
  struct Packet {
    std::string from;  // the sender's address
    std::string to;    // a Target, or a route
    std::string message;
    const Machine* sender = nullptr;
  };

  Network(Random& random, const SimClock& clock) : random_(random), clock_(clock) {}

  void send(const Packet& packet) {
    using queue::store::below, queue::store::chance;
    if ((!cuts.empty() &&
         cuts.contains({packet.from, replication::Target::parse(packet.to).address})) ||
        chance(random_, loss_percent))
      return;
    for (int copies = chance(random_, loss_percent) ? 2 : 1; copies > 0; --copies) {
      const std::uint64_t delay =
          chance(random_, loss_percent) ? below(random_, 500) : below(random_, delay_ms + 1);
      under_way_.emplace(clock_.now_ms() + static_cast<MonotonicMs>(delay), packet);
    }
  }
  // Passes the packets that are due to their machines.
  void deliver(std::deque<Machine>& machines);
  // The name has its previous IP address until then.
  void change_name(const std::string& host, const std::string& ip, MonotonicMs from) {
    names_[host] = {resolve(host), ip, from};
  }
  void close_connections_of(const Machine& machine);
  // Drops the packets of an ended process, which must not arrive after those of the next process.
  void forget_from(const std::string& address) {
    std::erase_if(under_way_, [&](const auto& it) { return it.second.from == address; });
  }

  std::set<std::pair<std::string, std::string>> cuts;
  unsigned loss_percent = 0;
  std::uint64_t delay_ms = 0;
  std::uint64_t refusals = 0;  // of connections that had reached another node

 private:
  struct Name {
    std::string before, after;
    MonotonicMs from = 0;
  };

  // A name that has never changed is its own IP address.
  std::string resolve(const std::string& host) const;
  // Returns null if nothing listens at the target, or if the machine there refuses.
  Machine* connect(const Packet& packet, std::deque<Machine>& machines);

  Random& random_;
  const SimClock& clock_;
  std::multimap<MonotonicMs, Packet> under_way_;
  std::map<std::string, Name> names_;
  // By sender and target. A connection lasts until one of its processes ends.
  std::map<std::pair<const Machine*, std::string>, Machine*> connections_;
};

}  // namespace leveret::sim
