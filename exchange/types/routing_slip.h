#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "exchange/matcher.h"
#include "exchange/router.h"
#include "exchange/types/direct.h"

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
// its final destination. Returns nothing if the slip is malformed.
std::optional<std::string_view> slip_key(const RouteRequest& request);

// Chooses the step for a dead letter, so that it repeats the step that has failed.
//
// The headers of the slip do not say where the message has died: in a step, at its destination, as
// a CC copy, or behind the alternate exchange. So the function probes these routes with `router`,
// and compares their queues with x-death. It adds the work of their rules to *rule_work. The result
// is kNext only if no step can have failed, because to skip a step is worse than to repeat it.
SlipStep step_to_repeat(Router& router, const RouteSnapshot& snapshot, RouteRequest request,
                        std::uint64_t* rule_work);

// Returns the header entries for a dead letter whose final destination would be lost to `new_key`,
// and nothing for any other. `dead` has the exchange and the key from before the death.
std::optional<std::string> keep_slip_destination(const RouteSnapshot& snapshot,
                                                 const RouteRequest& dead, std::string_view new_key,
                                                 bool has_expired);

}  // namespace leveret::exchange
