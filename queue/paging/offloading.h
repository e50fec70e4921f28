#pragma once

#include <cstdint>
#include <vector>

#include "queue/queue_parts.h"

namespace leveret::queue {

class HeldDeaths;

// Takes out of memory the messages that cannot join a page of the ready list: unacked ones, dead
// letters that wait, and returned ones that lie between those.
//
// That takes two calls. The first has a page written while its messages stay in memory, unless they
// have a page already. The second replaces them with Offloaded records.
class Offloading {
 public:
  Offloading(QueueParts& parts, const HeldDeaths& held) : parts_(parts), held_(held) {}

  // Offloads all messages whose pages are stored. Returns their bytes.
  std::uint64_t drop_bodies(const PageSizes& sizes);
  // Has about `bytes` of the others written, the oldest first. Returns how many.
  std::uint64_t write_pages(std::uint64_t bytes, const PageSizes& sizes, Effects* effects);

 private:
  // Calls visit(Entry&, Offloaded::State, detail) for each message that may leave memory.
  template <typename Visit>
  void for_each_candidate(const PageSizes& sizes, const Visit& visit);
  // Whether its page is stored, and a read would bring the message back as it is.
  bool has_copy(const Entry& entry, Offloaded::State state) const;
  // `entries` are sorted by seq.
  void write_dead_letters(std::size_t level, const std::vector<Entry*>& entries, Effects* effects);

  QueueParts& parts_;
  const HeldDeaths& held_;
};

}  // namespace leveret::queue
