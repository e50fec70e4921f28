#pragma once

#include <cstdint>
#include <map>

#include "queue/store/records/record_batch.h"

namespace leveret::queue::store {

// During a replay: the messages that another loop has settled, while the queue's own has not said
// so.
class SettledAhead {
 public:
  void add(const SettleRun& run) { runs_[run.first] = end_of(run); }
  void forget(const SettleRun& run);
  bool contains(const QueueSeq& place) const;

 private:
  static std::uint64_t end_of(const SettleRun& run);

  std::map<QueueSeq, std::uint64_t> runs_;  // the first of each run, and the seq after its last
};

}  // namespace leveret::queue::store
