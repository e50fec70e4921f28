#include "server/core/clients/connection_counters.h"

#include <utility>

#include "server/core/control/control.h"

namespace leveret::server {

void ConnectionCounters::add_published(const std::string& vhost, const std::string& exchange,
                                       const Counts& counts, bool for_confirm) {
  totals.published += counts;
  if (for_confirm) totals.published_for_confirm += counts[Count::kPublish];
  by_exchange_[vhost][exchange] += counts;
}

void ConnectionCounters::send_exchange_counts(Loop& from) {
  if (by_exchange_.empty()) return;
  // Posted at once, so that a caller who asks the control loop next finds these counts there.
  from.loops().control().post([added = std::exchange(by_exchange_, {})](Loop& home) {
    for (const auto& [vhost_name, exchanges] : added) {
      Vhost* vhost = home.part<Control>().vhosts.find(vhost_name);
      if (vhost == nullptr) continue;
      for (const auto& [name, counts] : exchanges) {
        if (name.empty()) vhost->default_exchange_counts += counts;
        if (ExchangeRecord* exchange = vhost->find_exchange(name)) exchange->counts += counts;
      }
    }
  });
}

}  // namespace leveret::server
