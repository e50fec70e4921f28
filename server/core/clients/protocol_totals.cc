#include "server/core/clients/protocol_totals.h"

#include <cstddef>
#include <string_view>

namespace leveret::server {

ProtocolTotals& protocol_totals_of(Loop& loop, const ClientProtocol& protocol) {
  loop.assert_home();
  // A loop that serves clients has a thread of its own.
  thread_local std::array<ProtocolTotals, kOtherProtocols.size()> totals;
  const std::string_view label = protocol.metric_label;
  std::size_t i = 0;
  while (i + 1 < totals.size() && label != kOtherProtocols[i].metric_label) ++i;
  return totals[i];
}

}  // namespace leveret::server
