#pragma once

#include <cstdint>
#include <vector>

#include "protocol/whole_publish.h"
#include "queue/effects.h"

namespace leveret::server {

// A consumer on its queue's own loop, which gets deliveries by a call instead of by mail.
class Receiver {
 public:
  enum class Taken : std::uint8_t {
    kNo,
    kYes,
    kLast,  // the queue pauses the receiver with kPausedByOutput, and the receiver resumes itself
  };

  virtual ~Receiver() = default;
  // A kDeliver, which cannot be declined. The queue is in the middle of a command.
  virtual Taken deliver(const queue::Effect& delivery) = 0;
  // A receiver that does not acknowledge may take a publish as it came, before a message is made of
  // it. One that grants credit must not. `seq` is the one that the message gets in its queue.
  virtual Taken relay(const protocol::WholePublish& /*publish*/, MessageSeq /*seq*/) {
    return Taken::kNo;
  }
};

// The broker itself as a consumer. It acknowledges with QueueHost::settle().
class InnerConsumer : public Receiver {
 public:
  virtual std::vector<MessageSeq> unacknowledged() const = 0;
};

}  // namespace leveret::server
