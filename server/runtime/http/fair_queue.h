#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "protocol/base/ids.h"

namespace leveret::server {

// Hands out a fixed number of slots to connections, so that no owner (a user or a host) can take
// them all. A free slot goes to the owner that holds the fewest, and among those in turn. One
// owner's connections are served in order. Not thread-safe.
class FairQueue {
 public:
  static constexpr std::size_t kWaitingMax = 1024;  // for each owner

  // `share`: how many of the slots one owner may hold at a time.
  FairQueue(std::size_t slots, std::size_t share) : free_(slots), share_(share) {}

  // Returns false if kWaitingMax connections of this owner are waiting already.
  bool add(const std::string& owner, ConnectionId id);
  // REQUIRES: the connection waits.
  void remove(const std::string& owner, ConnectionId id);
  // The next connection that gets a slot. Its owner holds the slot until release().
  std::optional<ConnectionId> take();
  void release(const std::string& owner);

 private:
  struct Owner {
    std::deque<ConnectionId> waiting;
    std::size_t held = 0;
    std::uint64_t sequence = 0;
  };

  // Calls edit(Owner&), and keeps `ready_` up to date.
  template <typename Edit>
  void change(const std::string& name, Edit edit);

  std::size_t free_;
  const std::size_t share_;
  std::uint64_t last_sequence_ = 0;
  std::map<std::string, Owner> owners_;
  // `held`, `sequence` and name of the owners that wait and may have another slot.
  std::set<std::tuple<std::size_t, std::uint64_t, std::string>> ready_;
};

}  // namespace leveret::server
