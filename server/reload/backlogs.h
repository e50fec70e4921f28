#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "server/management/statistics/stats_snapshot.h"

namespace leveret::server {

using PlanName = std::pair<std::string, std::string>;  // a vhost, and a queue or an exchange in it

// What a plan knows about the messages of a queue.
struct Backlog {
  void add(const Backlog& other) {
    messages += other.messages;
    bytes += other.bytes;
  }

  std::uint64_t messages = 0;  // ready, unacked, or waiting for room
  std::uint64_t bytes = 0;
  std::uint64_t consumers = 0;
  // The age of the first ready message, if consumers have taken more than is left.
  std::int64_t lag_ms = INT64_MAX;
};
// It has only queues with messages.
using Backlogs = std::map<PlanName, Backlog>;

inline std::string count_of_messages(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " message" : " messages");
}

// Says what a tighter length limit would drop of a backlog. Empty: nothing.
std::string overflow_of(const config::QueueSettings& old, const config::QueueSettings& fresh,
                        const Backlog& backlog);

Backlogs backlogs_of(const QueueRows& queues);
// At a start, before any queue has taken its messages.
Backlogs stored_backlogs(const config::StoredDefinitions& stored, RunningStore& store);

}  // namespace leveret::server
