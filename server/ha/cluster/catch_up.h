#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/ha/cluster/ballot.h"
#include "server/ha/replication/image_fetch.h"
#include "server/ha/replication/replica.h"

namespace leveret::cluster {

// Gets a node the files of another: when it is new, when the leader's log does not go back far
// enough for it, and when one of its own is damaged. A source that has damage itself refuses, and
// the next is asked.
class CatchUp {
 public:
  struct Calls {
    std::function<bool(const replication::Checkpoint&)> will_do;
    std::function<void()> installed;
  };

  // Keeps `ballot` up to date as to damage, and stores it.
  CatchUp(const replication::Surroundings& around, replication::Replica& replica, Ballot& ballot,
          Calls calls)
      : around_(around), replica_(replica), ballot_(ballot), calls_(std::move(calls)) {}

  // `sources`: routes to the nodes that can be asked now; none if no image is needed.
  // `others`: how many there would be if all were up.
  void tick(const std::vector<std::string>& sources, std::size_t others);
  void receive(std::string_view message);
  // then() runs when that is stored.
  void note_damage(const std::string& file, std::function<void()> then);
  // There is no other node to ask.
  void give_up_repair() { end_repair(/*mended=*/false); }

  bool is_active() const { return fetch_.has_value(); }
  // The index of the image that is being fetched.
  std::optional<std::uint64_t> fetches_at() const;

 private:
  replication::Tolerance tolerance(std::size_t others) const;
  void advance();
  void abandon();
  void install();
  void end_repair(bool mended);
  void store_ballot(std::function<void()> then);

  const replication::Surroundings& around_;
  replication::Replica& replica_;
  Ballot& ballot_;
  const Calls calls_;
  std::optional<replication::ImageFetch> fetch_;
  bool installs_ = false;
  std::string repairs_;  // the damaged file, as it was known when the fetch began
  std::size_t attempts_ = 0;
  std::map<std::string, int> refusals_;  // for damage, by source
  int torn_sources_ = 0;
  MonotonicMs first_refusal_at_ = 0;
  MonotonicMs next_attempt_at_ = 0;
};

}  // namespace leveret::cluster
