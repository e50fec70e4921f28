#pragma once

#include <cstdint>
#include <vector>

#include "server/runtime/loop/loop.h"

namespace leveret::exchange {
struct RouteTables;
}  // namespace leveret::exchange

namespace leveret::server {

// How the consumers of a queue keep up with what is published to it.
enum class Lag : std::uint8_t {
  kNone,
  kSlow,        // messages wait for them
  kQuick,       // messages wait, but they could keep up if the loop gave them the time
  kUnconsumed,  // there are no consumers, and the backlog is to move to the disk
};

// What is known at once of a publish.
struct Published {
  // Gone to other loops; PublishedMails give these bytes back.
  std::uint64_t bytes_under_way = 0;
  // PublishedMails with its number that are still to come.
  std::uint32_t outcomes = 0;
  bool refused = false;
  Lag lag = Lag::kNone;
};

// Gives a routed message to its queues, on whichever loops they live. A crash leaves it in all
// queues that store it or in none. `seq`: its number on its channel; 0: nobody waits for the
// outcome. `routes` tell which queues store a transient message. Without them, each loop stores
// such a message in a record of its own.
Published publish_to_queues(Loop& loop, const ChannelAddress& from, std::uint64_t seq,
                            const queue::MessageRef& message, const std::vector<QueueId>& queues,
                            const exchange::RouteTables* routes = nullptr);

// As publish_to_queues(), but a full queue does not refuse the message. See WaitingQueues.
Published publish_or_wait(Loop& loop, const ChannelAddress& from, std::uint64_t seq,
                          const queue::MessageRef& message, const std::vector<QueueId>& queues,
                          const exchange::RouteTables* routes);

// Sends the outcome of a publish when it is durable. `awaits_original`: the message may be a
// duplicate of one that is not in the journal yet.
void confirm_when_durable(Loop& loop, const PublishedMail& mail, bool awaits_original);

// The other end, on the queue's loop.
void publish_from_mail(Loop& home, const PublishMail& mail);

}  // namespace leveret::server
