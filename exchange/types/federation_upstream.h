#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "exchange/destination_set.h"
#include "exchange/matcher.h"
#include "protocol/field_table.h"

namespace leveret::exchange {

// Decides whether a message may cross a federation link, as RabbitMQ does.
struct HopLimit {
  std::int64_t max_hops = 1;
  std::optional<std::string> downstream_name = {};   // the cluster name
  std::optional<std::string> downstream_vhost = {};  // old RabbitMQ versions do not send it

  // False if the header x-received-from has max_hops entries, or already names the downstream.
  bool allows(protocol::FieldTable headers) const;
};

// x-federation-upstream: a fanout exchange with a HopLimit. A downstream declares one per link.
class FederationUpstreamMatcher final : public Matcher {
 public:
  explicit FederationUpstreamMatcher(protocol::FieldTable arguments);

  std::unique_ptr<Matcher> clone() const override;
  void add(const BoundKey& binding) override { destinations_.add(binding.destination); }
  void remove(const BoundKey& binding) override { destinations_.remove(binding.destination); }
  void match(const RouteRequest& request, MatchContext& context) const override;
  bool looks_beyond_keys() const override { return true; }

 private:
  HopLimit limit_;
  DestinationSet destinations_;
};

}  // namespace leveret::exchange
