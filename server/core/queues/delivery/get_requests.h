#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>

#include "protocol/amqp_error.h"
#include "queue/command_types.h"
#include "queue/effects.h"

namespace leveret::server {

class Loop;
class QueueHost;

// Answers the basic.get requests of one queue in the order of their arrival. A request waits while
// the store reads or marks the next message, and while the cluster leader has no lease.
//
// Home loop: that of the QueueHost which owns it.
class GetRequests {
 public:
  // The message is empty if the queue has none, no longer exists, or refuses with the error.
  using Answer = std::function<void(std::optional<queue::Got>, const protocol::AmqpError*)>;
  struct Request {
    bool no_ack;
    std::uint32_t frame_max;
    Answer answer;
    MonotonicMs since = 0;
  };

  GetRequests(Loop& loop, QueueHost& host) : loop_(loop), host_(host) {}

  // Answers before it returns, unless the request has to wait.
  void add(Request request);
  // Answers as many of the waiting requests as possible.
  void serve();
  // Answers all waiting requests without a message.
  void abandon();
  // For a read error. It refuses the requests that have waited for seconds, because each of them
  // holds up all channels of its connection.
  void refuse_overdue(const std::string& problem);
  bool empty() const { return waiting_.empty(); }

 private:
  // Returns false if the request has to wait.
  bool try_answer(const Request& request);
  // Skips messages whose properties exceed the client's frame_max. *got is a withheld message if
  // there are only such messages. Returns false if the request has to wait.
  bool take_first_fitting(const Request& request, std::optional<queue::Got>* got,
                          queue::Effects* effects);

  Loop& loop_;
  QueueHost& host_;
  std::list<Request> waiting_;  // unlike a deque, it takes no memory while it is empty
};

}  // namespace leveret::server
