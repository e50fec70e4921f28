#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/base/ids.h"
#include "queue/message/message.h"

namespace leveret::queue {

// The deduplication values (see protocol/deduplication_value.h) of the messages of one queue, ready
// or unacked. Costs time only for messages that have one, and 150 to 300 bytes of memory
// for each of them, however long the value is.
class Deduplication {
 public:
  // enter() calls `add_missing` before it accepts a value, until that has returned true. The
  // function adds the messages that only the disk has.
  explicit Deduplication(std::function<bool()> add_missing = nullptr)
      : add_missing_(std::move(add_missing)) {}

  // For a new message. False: another has its value, and it must not come in.
  // `needs_persistent`: a transient message does not count, because a restart would lose it.
  bool enter(const Message& message, MessageSeq seq, bool needs_persistent = false);
  // A message that is in the queue, whatever others there are; it may be known already.
  void add(const Message& message, MessageSeq seq);
  // It has left; nothing happens if it is not known.
  void remove(MessageSeq seq);
  // These messages are being copied to another queue, and are removed afterwards. Until the next
  // call they are nobody's originals, because a copy may come back as a dead letter before that.
  void set_moving(std::vector<MessageSeq> seqs) { moving_ = std::move(seqs); }
  std::size_t size() const { return by_seq_.size(); }

 private:
  // How many messages have a value: more than one if they came before the queue looked at them.
  struct Counts {
    std::uint32_t all = 0;
    std::uint32_t persistent = 0;
  };
  using Values = std::map<std::string, Counts>;
  struct Holder {
    Values::iterator value;
    bool persistent = false;
  };

  void hold(Values::iterator value, const Message& message, MessageSeq seq);

  std::function<bool()> add_missing_;
  Values values_;
  boost::unordered_flat_map<std::uint64_t, Holder> by_seq_;
  std::vector<MessageSeq> moving_;
};

}  // namespace leveret::queue
