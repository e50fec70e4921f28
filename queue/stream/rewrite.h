#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "queue/stream/segment.h"

namespace leveret::queue::stream {

// Copies consecutive segments into one new segment that replaces them. It leaves out unreadable
// messages and those for which keeps() is false. The other messages keep their offsets. All
// functions block.
class Rewrite {
 public:
  using Keeps = std::function<bool(Offset, const Message&)>;

  // `draft` has the fields that make up the new segment's file name.
  Rewrite(Disk& disk, const Segment& draft, Keeps keeps)
      : disk_(disk),
        keeps_(std::move(keeps)),
        out_(draft),
        next_(draft.begin),
        open_{draft.begin, {}} {
    out_.draft = true;
  }

  // Copies the next part of `from`. Returns true if that was its last part.
  DiskResult<bool> copy_some(const Segment& from, Unreadable unreadable = Unreadable::kIsError);
  // Makes the new segment durable. The old segments may be removed once this has succeeded.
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
