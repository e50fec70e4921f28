#pragma once

#include <array>
#include <string>

#include "exchange/types/federation_upstream.h"
#include "server/links/transfer/outbox.h"

namespace leveret::server {

// A link records each hop of a message in the header x-received-from. Malformed properties are left
// as they are, for this broker to refuse.

class ExchangeHop {
 public:
  ExchangeHop() = default;
  // `uri` and `cluster_name`: of the upstream.
  ExchangeHop(const Url& uri, const std::string& cluster_name, const std::string& upstream_exchange,
              exchange::HopLimit limit, bool keeps_user_id);

  // False: the message has reached its hop limit, or has been here before.
  bool record(ShovelMessage& message, bool redelivered);

 private:
  std::array<std::string, 2> entries_;  // as array elements, by the flag redelivered
  exchange::HopLimit limit_;
  bool keeps_user_id_ = false;
  // Consecutive messages often have equal properties.
  std::string last_received_, last_recorded_;
};

struct QueueHop {
  // A message may visit a queue repeatedly. That queue keeps one entry, which counts the visits.
  void record(ShovelMessage& message, bool redelivered);

  std::string uri;  // without credentials
  std::string queue;
  bool keeps_user_id = false;
  // Consecutive messages often differ only in their bodies.
  ShovelMessage last_received = {};
  std::string last_recorded = {};
};

}  // namespace leveret::server
