#include "exchange/types/deduplication_arrival.h"

#include "exchange/router.h"
#include "exchange/types/delayed.h"
#include "protocol/properties.h"

namespace leveret::exchange {
namespace {

bool has_died_once(const protocol::FieldValue& deaths) {
  int entries = 0;
  for (const protocol::FieldValue& death : deaths.items()) {
    if (++entries > 1 || death.entries().get("count").integer() != 1) return false;
  }
  return entries == 1;
}

Arrival::Stage arrival_stage(const RouteRequest& request) {
  using enum Arrival::Stage;
  const bool has_delay = delay_of(request.headers) > 0;
  if (!request.forwarded) return has_delay ? kBeforeDelay : kPublished;
  const auto deaths = request.headers.find("x-death");
  if (!deaths) return kAfterDelay;
  return !has_delay && has_died_once(*deaths) ? kFirstDeath : kAnyDeath;
}

}  // namespace

Arrival Arrival::of(const RouteRequest& request) {
  const protocol::BasicProperties properties = protocol::decode_properties(request.properties);
  return {arrival_stage(request), properties.delivery_mode == 2};
}

bool Arrival::may_be(const Arrival& original) const {
  if (stage == Stage::kAfterDelay) return original.stage == Stage::kBeforeDelay;
  if (stage == Stage::kFirstDeath) return original.stage != Stage::kFirstDeath;
  return stage == Stage::kAnyDeath;
}

}  // namespace leveret::exchange
