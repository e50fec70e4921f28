#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/stomp/destination.h"
#include "server/core/clients/incoming_publish.h"
#include "server/frontends/stomp/common.h"

namespace leveret::server::stomp {

// A message as the broker takes it. The views belong to the caller.
struct Publication {
  std::string_view exchange;
  std::string_view routing_key;
  std::string_view properties;  // encoded as in AMQP 0-9-1
  std::string_view body;
  bool needs_queue = false;  // it is for a /queue destination, whose queue the SEND has declared
};

// SEND frames: from their destination through the checks to the queues. It is a member of its
// session, and used on that loop.
class Sender {
 public:
  explicit Sender(StompSession& session);

  Handled on_send(const wire::Frame& frame);

  // Checks the permissions and the properties. False: ERROR was sent. May throw PermissionUnknown.
  bool check(const Publication& publication);
  // The number of queues for what check() has just accepted.
  std::size_t count_queues(std::string_view body) const {
    return incoming_.count_queues(parts_.properties, body);
  }
  // Publishes what check() has just accepted. `receipt` is the number of an entry of the session's
  // receipts that the caller settles afterwards, or 0. False: ERROR was sent.
  bool publish(std::string_view body, std::uint64_t receipt);

  void count_confirmed(std::uint32_t messages) { counts_[Count::kConfirm] += messages; }
  // Adds what was counted to the counts of the session, the exchange and the loop.
  void pass_on_counts();
  void report(ChannelState* state);

 private:
  // Empty: the queue of destination_ needs no declaration.
  std::optional<Handled> declare_queue(const wire::Frame& frame);
  ErrorResult enqueue(queue::MessageRef message, bool replied, std::uint64_t receipt);
  void count_publish(std::size_t queues, bool is_routed, bool has_receipt);

  StompSession& session_;
  IncomingPublish incoming_;
  wire::Destination destination_;
  std::string properties_;
  queue::Message::Parts parts_;  // from check()
  // The loop of all queues of the last message, if they have the same.
  std::optional<std::uint16_t> queues_loop_;
  // Recent declarations with flags or arguments, so that not every SEND repeats them.
  std::set<std::string> declared_;
  bool has_declared_for_frame_ = false;
  // Since the last pass_on_counts(), so that a message costs no look-up.
  Counts counts_;
  std::string counted_exchange_;
  bool counted_for_confirm_ = false;
};

}  // namespace leveret::server::stomp
