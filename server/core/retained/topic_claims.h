#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/base/mutex.h"

namespace leveret::server::retained {

// Records which event loop may publish retained messages on a topic. A loop claims topics in
// numbered rounds, and releases a round when its messages have reached their queues. Loops that
// want the same topic take turns. Any thread.
class TopicClaims {
 public:
  using Key = std::size_t;  // A hash of the topic. A collision only causes a needless wait.
  struct Round {
    std::uint16_t loop = 0;
    std::uint64_t number = 1;
    std::vector<Key> keys = {};
  };
  struct Handover {
    Key key = 0;
    std::uint16_t loop = 0;
  };

  // True: the loop may publish now, and the key belongs to its round. False: the loop is in line
  // for a Handover, and *holder is the loop that has the topic.
  bool claim(Key key, Round* round, std::uint16_t* holder);
  // Frees the topics that the loop has not claimed again, or passes them to the next loop in line.
  std::vector<Handover> release(const Round& round);
  // After a Handover, every claim() of the new holder succeeds until it adds the key to a round
  // with this function. Returns whether another loop is in line.
  bool adopt(Key key, Round* round);
  bool empty() const;

 private:
  struct Claim {
    std::uint16_t loop = 0;
    std::uint64_t round = 0;  // 0: handed over, and not adopted yet
    std::vector<std::uint16_t> line = {};
  };

  mutable Mutex mutex_;
  boost::unordered_flat_map<Key, Claim> claims_ LV_GUARDED_BY(mutex_);
};

}  // namespace leveret::server::retained
