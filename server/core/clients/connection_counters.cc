#include "server/core/clients/connection_counters.h"

#include <memory>
#include <utility>

#include "server/core/control/control.h"
#include "server/core/control/routes/routing_problems.h"
#include "server/core/queues/discards/loss_register.h"
#include "server/core/queues/publish/loop_routes.h"

namespace leveret::server {
namespace {

// Other threads may be reading the old value, so it is replaced instead of changed.
void add_exchange_flow(const ExchangeFlow& added, std::shared_ptr<const ExchangeFlow>* flow) {
  auto sum = std::make_shared<ExchangeFlow>(*flow ? **flow : ExchangeFlow());
  *sum += added;
  *flow = std::move(sum);
}

void record_exchange_discards(Loop& control, Vhost& vhost, const std::string& name,
                              std::vector<Discard> discards) {
  if (discards.empty()) return;
  config::DiscardReasons expected;
  if (name.empty()) {
    expected = control.part<Control>().policies.of_default_exchange(vhost).expected_discards();
  } else if (const ExchangeRecord* record = vhost.find_exchange(name)) {
    expected = record->policy.expected_discards();
    if (is_idle_broadcast(record->spec.type, vhost.routes.source_count(name)))
      expected.set(index_of(DiscardReason::kUnroutable));
  }
  for (Discard& it : discards) it.intended |= expected[index_of(it.reason)];
  control.part<LossRegister>().record({vhost.name, "exchange", name}, discards);
}

void send_exchange_flows(Loop& from) {
  auto added = routes_of(from).take_flows();
  if (added.empty()) return;
  from.loops().control().post([by_vhost = std::move(added)](Loop& home) {
    for (const auto& [vhost_name, flows] : by_vhost) {
      Vhost* vhost = home.part<Control>().vhosts.find(vhost_name);
      if (vhost == nullptr) continue;
      for (const auto& [name, flow] : flows) {
        record_exchange_discards(home, *vhost, name, flow.discards.unreported);
        record_rule_misses(*vhost, name, flow.rule_misses, home.now());
        if (name.empty()) add_exchange_flow(flow, &vhost->default_exchange_flow);
        if (ExchangeRecord* record = vhost->find_exchange(name))
          add_exchange_flow(flow, &record->flow);
      }
    }
  });
}

}  // namespace

void ConnectionCounters::add_published(const std::string& vhost, const std::string& exchange,
                                       const Counts& counts, bool for_confirm) {
  totals.published += counts;
  if (for_confirm) totals.published_for_confirm += counts[Count::kPublish];
  by_exchange_[vhost][exchange] += counts;
}

void ConnectionCounters::send_exchange_counts(Loop& from) {
  send_exchange_flows(from);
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

void record_last_exchange_discards(Loops& loops) {
  for (std::uint16_t i = 0; i < loops.count(); ++i) {
    for (const auto& [vhost_name, flows] : routes_of(loops.at(i)).take_flows()) {
      Vhost* vhost = loops.control().part<Control>().vhosts.find(vhost_name);
      if (vhost == nullptr) continue;
      for (const auto& [name, flow] : flows) {
        record_exchange_discards(loops.control(), *vhost, name, flow.discards.unreported);
        record_rule_misses(*vhost, name, flow.rule_misses, loops.control().clock().now_ms());
      }
    }
  }
}

}  // namespace leveret::server
