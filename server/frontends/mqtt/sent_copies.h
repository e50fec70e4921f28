#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string_view>

#include "server/frontends/mqtt/ledger.h"
#include "server/frontends/mqtt/queue_position.h"

namespace leveret::server::mqtt {

// Keeps sent messages in the ledger, so that a later connection can repeat their PUBLISH although
// the session's queue does not have them. These are retained messages, and QoS 2 messages that may
// expire in the queue.
//
// Lifetime: owned by the connection's Outbound while it has copies.
class SentCopies {
 public:
  static constexpr std::string_view kNoteKind = "copy";
  struct Copy {
    queue::MessageRef message;
    QueuePosition position;
    std::uint16_t packet_id = 0;
    std::uint8_t qos = 0;
  };

  SentCopies(Ledger& ledger, const Loop& loop) : ledger_(ledger), loop_(loop) {}

  // REQUIRES: the packet id has no copy.
  void add(const Copy& copy);
  // Also appends the copy to unsent().
  void restore(const Ledger::Note& note);
  // Does nothing if the packet id has no copy.
  void remove(std::uint16_t packet_id);

  bool contains(std::uint16_t packet_id) const { return notes_.contains(packet_id); }
  bool empty() const { return notes_.empty() && unsent_.empty(); }
  // The copies stay in memory, so further retained messages wait while this is true.
  bool is_full() const { return bytes_ >= 1U << 20; }
  // The restored copies that the owner has not taken yet, in the order in which they were sent.
  std::list<Copy>& unsent() { return unsent_; }

 private:
  struct Stored {
    MessageSeq marker;
    std::size_t bytes = 0;
  };

  void remember(const Copy& copy, MessageSeq marker);

  Ledger& ledger_;
  const Loop& loop_;
  std::map<std::uint16_t, Stored> notes_;  // by packet id
  std::list<Copy> unsent_;
  std::size_t bytes_ = 0;
};

}  // namespace leveret::server::mqtt
