#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "exchange/direct.h"
#include "exchange/matcher.h"
#include "exchange/router.h"

namespace leveret::exchange {

// x-routing-slip: a direct exchange that takes its key from the message's slip. Extra keys apply
// too. A malformed slip matches no binding. The matcher changes no header: it reports
// RouteOutcome::took_slip_step, and the caller advances the slip.
class RoutingSlipMatcher final : public Matcher {
 public:
  std::unique_ptr<Matcher> clone() const override;
  void add(const BoundKey& binding) override { direct_.add(binding); }
  void remove(const BoundKey& binding) override { direct_.remove(binding); }
  void match(const RouteRequest& request, MatchContext& context) const override;
  bool looks_beyond_keys() const override { return true; }

 private:
  DirectMatcher direct_;
};

// Returns the key by which an x-routing-slip exchange routes the message: an entry of its slip, or
// its routing key. Returns nothing if the slip is malformed.
std::optional<std::string_view> slip_key(const RouteRequest& request);

// Chooses the step for a dead letter, so that it repeats the step that has failed.
//
// After the last step and after the final delivery by routing key, the headers are the same. In
// that case the function probes both routes with `router`, and chooses the one with the queue in
// which the message has died most recently. It adds the work of their rules to *rule_work.
SlipStep step_to_repeat(Router& router, const RouteSnapshot& snapshot, RouteRequest request,
                        std::uint64_t* rule_work);

}  // namespace leveret::exchange
