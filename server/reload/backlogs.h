#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "server/management/statistics/history.h"

namespace leveret::server {

using PlanName = Policies::Name;

struct MessageAmount {
  void operator+=(const MessageAmount& other) {
    messages += other.messages;
    bytes += other.bytes;
  }

  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;  // of the bodies
};

// What a plan knows about the messages of a queue, at a start as in a running broker.
struct Backlog {
  using Visit = std::function<void(const queue::Message&)>;

  MessageAmount all;  // ready, unacked, or waiting for room
  std::uint64_t ready = 0;
  std::uint64_t kept_dead_letters = 0;
  std::uint64_t stored_bytes = 0;  // only of leveret.discarded; see queue::stored_bytes_of()
  std::uint64_t consumers = 0;
  bool is_flowing = false;    // Its consumers have taken more messages than are left.
  std::int64_t drain_ms = 0;  // how long they need for the ready ones; 0: not known
  // These two may block. The first returns the age of the oldest ready message, or 0. The second
  // visits the ready messages, and returns false if it could not read all of them.
  std::function<std::int64_t()> age_ms = [] { return 0; };
  std::function<bool(const Visit&)> read = [](const Visit&) { return false; };
};
// It has only queues with messages or consumers.
using Backlogs = std::map<PlanName, Backlog>;

inline std::string count_of_messages(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " message" : " messages");
}

// For a thread that may block. The arguments must outlive the result.
Backlogs backlogs_of(const QueueRows& queues, const History& history);
// At a start, before any queue has taken its messages.
Backlogs stored_backlogs(const config::StoredDefinitions& stored, RunningStore& store,
                         MonotonicMs now);

}  // namespace leveret::server
