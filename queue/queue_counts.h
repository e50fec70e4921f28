#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "config/rule/read_problem.h"

// The figures that a MessageQueue reports.
namespace leveret::queue {

struct QueueCounts {
  std::uint64_t ready = 0;
  std::uint64_t unacked = 0;
  std::uint64_t consumers = 0;
  std::uint64_t ready_bytes = 0;  // bodies
  std::uint64_t unacked_bytes = 0;
  std::uint64_t paged = 0;           // of those ready, in pages only
  std::uint64_t dead = 0;            // kept until they can be dead-lettered; not ready, not unacked
  std::uint64_t waiting = 0;         // see LengthLimits::set_waiting()
  bool awaits_disk = false;          // see held_deaths.h
  bool waiting_awaits_disk = false;  // the waiting messages cannot move, because the disk is full
  std::uint64_t waiting_bytes = 0;
  bool is_forwarding = false;  // Dead letters only wait for their turn to be written.
  bool has_cycle = false;      // A cycle holds back kept dead letters. The queue's owner sets this.
  std::uint64_t dead_bytes = 0;  // the bodies of `dead`
  std::uint64_t offloaded = 0;   // of those unacked, in pages only

  std::uint64_t on_disk_only() const { return paged + offloaded; }
};

// Messages that have died, by what became of them (dropped, passed on, kept until they are passed
// on) and by DeadLetterReason.
using Deaths = std::array<std::array<std::uint64_t, 4>, 3>;

// What has entered and left a queue since its creation or the broker's start. The difference is
// what the queue holds: ready and unacked messages, and kept dead letters.
struct QueueBalance {
  std::uint64_t entered = 0;       // with recovered messages and duplicates, without refused ones
  std::uint64_t acknowledged = 0;  // also delivered without an ack, or moved to another queue
  std::uint64_t dead_lettered = 0;
  std::uint64_t discarded = 0;
};

// The messages of a queue that the store does not keep across a restart.
struct TransientCounts {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;  // as memory_of() counts them; an estimate for those in pages
};

// Why ready messages are not delivered.
struct SelectionCounts {
  std::uint64_t delayed = 0;    // Messages that wait for their retry.
  std::uint64_t groups = 0;     // Groups that have a message which a scan has reached.
  std::uint64_t unmatched = 0;  // At least so many messages match no consumer.
  // How often a rule has exceeded the work limit. Such a message counts as not matching.
  std::uint64_t too_costly = 0;
  std::uint64_t ungrouped = 0;           // Messages that had no key, since group_by was set.
  std::uint64_t auto_ack_consumers = 0;  // Counted only if the queue limits its groups.
  bool is_paced = false;                 // The delivery rate allows no delivery at the moment.
  bool has_free_group = false;           // Groups take turns, and one may be below its limit.
  // How often a rule could not read a message, and the last cause.
  std::uint64_t unread = 0;
  config::rule::ReadProblem read_problem = {};
  std::uint64_t memory = 0;  // The bytes for retry waits and groups, which paging cannot free.
};

// The group in which the most messages are known to wait.
struct BlockedGroup {
  std::string name;
  std::uint64_t waiting = 0;  // Behind its head, as far as scans have come.
};

}  // namespace leveret::queue
