#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "tests/sim/plan.h"
#include "tests/sim/sim_clock.h"

namespace leveret::sim {

// Loses, delays, repeats and reorders messages, and can be cut in one direction.
class Network {
 public:
  struct Packet {
    std::string from, to, message;
  };

  Network(Random& random, const SimClock& clock) : random_(random), clock_(clock) {}

  void send(const Packet& packet) {
    using queue::store::below, queue::store::chance;
    if (cuts.contains({packet.from, packet.to}) || chance(random_, loss_percent)) return;
    for (int copies = chance(random_, loss_percent) ? 2 : 1; copies > 0; --copies) {
      const std::uint64_t delay =
          chance(random_, loss_percent) ? below(random_, 500) : below(random_, delay_ms + 1);
      under_way_.emplace(clock_.now_ms() + static_cast<MonotonicMs>(delay), packet);
    }
  }
  std::optional<Packet> next_due() {
    if (under_way_.empty() || under_way_.begin()->first > clock_.now_ms()) return std::nullopt;
    return std::move(under_way_.extract(under_way_.begin()).mapped());
  }
  // Drops the packets of an ended process, which must not arrive after those of the next process.
  void forget_from(const std::string& address) {
    std::erase_if(under_way_, [&](const auto& it) { return it.second.from == address; });
  }

  std::set<std::pair<std::string, std::string>> cuts;
  unsigned loss_percent = 0;
  std::uint64_t delay_ms = 0;

 private:
  Random& random_;
  const SimClock& clock_;
  std::multimap<MonotonicMs, Packet> under_way_;
};

}  // namespace leveret::sim
