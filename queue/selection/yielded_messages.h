#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <set>

#include "queue/entry.h"
#include "queue/selection/message_place.h"

namespace leveret::queue {

// The ready messages of one queue that give way to others, because they fail again and again. Each
// waits as if it had moved to the end of the queue, but keeps its seq and its stored record.
class YieldedMessages {
 public:
  // `last_seq`: the newest message of the queue.
  void add(MessagePlace place, std::uint64_t last_seq, MonotonicMs now) {
    line_.push_back({place, last_seq, now});
    seqs_.insert(place.seq);
  }
  // Does nothing for a message that does not wait.
  void remove(std::uint64_t seq) {
    if (seqs_.empty()) return;
    seqs_.erase(seq);
    while (!line_.empty() && !seqs_.contains(line_.front().place.seq)) line_.pop_front();
  }
  bool contains(std::uint64_t seq) const { return !seqs_.empty() && seqs_.contains(seq); }
  bool empty() const { return seqs_.empty(); }
  std::uint64_t size() const { return seqs_.size(); }

  // REQUIRES, for these three: !empty().
  bool is_first_due_after(std::uint64_t delivered_seq) const {
    return delivered_seq >= line_.front().behind;
  }
  MonotonicMs first_waits_since() const { return line_.front().since; }
  MessagePlace take_first() {
    const MessagePlace place = line_.front().place;
    remove(place.seq);
    return place;
  }

 private:
  struct Waiting {
    MessagePlace place;
    std::uint64_t behind = 0;
    MonotonicMs since = 0;
  };

  std::list<Waiting> line_;  // Only the first is certain to wait still.
  std::set<std::uint64_t> seqs_;
};

}  // namespace leveret::queue
