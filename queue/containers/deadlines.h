#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/ids.h"
#include "queue/entry.h"
#include "queue/memory/counted_allocator.h"

namespace leveret::queue {

// When messages of one queue expire, soonest first. Only messages with a time to live are here.
//
// A message that is delivered stays in the list; whoever takes it from here checks whether it is
// still ready. The owner rebuilds the list when such leftovers outnumber what is alive.
class Deadlines {
 public:
  struct Item {
    MonotonicMs at = 0;
    MessageSeq seq;
    std::uint8_t priority = 0;
  };

  void add(const Item& item);
  void add_entry(const Entry& entry) {
    if (entry.expires_at != kNever) add({entry.expires_at, entry.seq, entry.message->priority()});
  }
  std::optional<MonotonicMs> next() const;
  // The soonest item if it comes before one of that deadline and seq.
  std::optional<Item> take_before(MonotonicMs at, MessageSeq seq);
  std::size_t size() const { return heap_.size(); }
  void clear() { heap_ = Heap(); }

 private:
  using Heap = std::vector<Item, CountedAllocator<Item>>;
  Heap heap_;
};

}  // namespace leveret::queue
