#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "queue/stream/segment.h"

namespace leveret::queue::stream {

// Copies consecutive segments into one that takes their place, without what cannot be read and what
// keeps() does not want. Offsets stay. Blocks.
class Rewrite {
 public:
  using Keeps = std::function<bool(Offset, const Message&)>;

  // `draft`: the name of the new one.
  Rewrite(Disk& disk, const Segment& draft, Keeps keeps)
      : disk_(disk),
        keeps_(std::move(keeps)),
        out_(draft),
        next_(draft.begin),
        open_{draft.begin, {}} {
    out_.draft = true;
  }

  // Copies a part of it. True: that was the last.
  DiskResult<bool> copy_some(const Segment& from, Unreadable unreadable = Unreadable::kIsError);
  // The old ones may go once this has succeeded.
  DiskFailure finish();
  const Segment& result() const { return out_; }
  std::uint64_t bytes() const { return out_.bytes + open_.items.size(); }

  std::vector<Damage> damages;

 private:
  DiskFailure write_open();

  Disk& disk_;
  const Keeps keeps_;
  Segment out_;
  Offset next_;
  Chunk open_;
};

}  // namespace leveret::queue::stream
