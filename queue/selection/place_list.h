#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "queue/memory/counted_allocator.h"
#include "queue/selection/message_place.h"

namespace leveret::queue {

// A compressed first-in, first-out list of messages. A run of consecutive seqs on one level takes a
// few bytes whatever its length, and a single message usually takes one to three.
class PlaceList {
 public:
  // REQUIRES: the seq is greater than all that were pushed before.
  void push_back(MessagePlace place);
  // REQUIRES: the list is not empty.
  MessagePlace pop_front();
  std::uint64_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  std::size_t encoded_bytes() const { return encoded_.size(); }

 private:
  struct Run {
    MessagePlace first;
    std::uint64_t count = 0;

    std::uint64_t end() const { return first.seq + count; }
  };

  void encode_back();
  void refill_front();
  void write_number(std::uint64_t number);
  std::uint64_t read_number();

  Run front_;
  // The runs between front_ and back_. Each has its distance from the previous run, times two. If
  // that number is odd, the count and the level follow; otherwise they are 1 and 0.
  std::basic_string<char, std::char_traits<char>, CountedAllocator<char>> encoded_;
  Run back_;
  std::size_t read_at_ = 0;
  std::uint64_t end_before_back_ = 0;
  std::uint64_t size_ = 0;
};

}  // namespace leveret::queue
