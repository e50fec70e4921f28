#pragma once

#include <memory>

#include "exchange/matcher.h"
#include "exchange/ordered_destinations.h"

namespace leveret::exchange {

// x-modulus-hash: of N bindings, sorted by the names of their destinations, the one whose number is
// the hash of the routing keys modulo N. Almost every key goes elsewhere when N changes.
class ModulusHashMatcher final : public Matcher {
 public:
  std::unique_ptr<Matcher> clone() const override;
  void add(const BoundKey& binding) override;
  void remove(const BoundKey& binding) override;
  void match(const RouteRequest& request, MatchContext& context) const override;

 private:
  OrderedDestinations destinations_;
};

}  // namespace leveret::exchange
