#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <vector>

#include "protocol/properties.h"
#include "server/links/federation/bound_from.h"
#include "server/links/federation/link_plan.h"
#include "server/links/federation/received_from.h"
#include "server/links/transfer/properties.h"

namespace leveret::server::hops_test {
namespace {

std::string any_federated_site() {
  return std::to_string(*rc::gen::inRange(0, 8));
}

RC_GTEST_PROP(FederationHops, ABindingEndsAtTheTightestLimitOrBeforeASiteItHasLeft, ()) {
  LinkBindings bindings{LinkBinding("k", "")};
  std::set<std::string> left;
  std::string here = "0";
  for (int budget = 1000; !bindings.empty(); --budget) {
    const BindingHop hop{here, "/", "x A", any_federated_site(), "/", *rc::gen::inRange(1, 6)};
    budget = std::min(budget, hop.max_hops);
    bindings = hop.propagate(bindings);
    RC_ASSERT(bindings.empty() == (budget == 0 || left.contains(hop.upstream_cluster_name)));
    left.insert(here);
    here = hop.upstream_cluster_name;
  }
}

RC_GTEST_PROP(FederationHops, AQueueHasOneEntryThatCountsItsVisits, ()) {
  ShovelMessage message{"first", "k", protocol::encode_properties({}), ""};
  std::map<std::string, std::int64_t> expected, recorded;
  for (int hops = *rc::gen::inRange(1, 20); hops > 0; --hops) {
    QueueHop hop{any_federated_site(), "q"};
    hop.record(message, false);
    message.exchange.clear();
    ++expected[hop.uri];
  }
  const protocol::FieldArray trail = *find_header(message.properties, "x-received-from")->array();
  for (const protocol::FieldValue& entry : trail)
    recorded[entry.table()->find("uri")->to_text()] +=
        *entry.table()->find("visit-count")->integer();
  RC_ASSERT(recorded == expected);
  RC_ASSERT(find_header(message.properties, "x-original-exchange")->to_text() == "first");
}

TEST(FederationHops, TheLinkQueueHasRabbitMqsNameIfThatFits) {
  LinkPlan plan{.upstream = std::make_shared<config::SelectedUpstream>(),
                .cluster_name = "west",
                .vhost = "v",
                .name = "x",
                .exchange_type = "topic"};
  EXPECT_EQ(plan.link_queue("v"), "federation: x -> west");
  EXPECT_EQ(plan.link_queue("other"), "federation: x -> west:v:x");
  plan.name.assign(255, 'x');
  EXPECT_EQ(plan.link_queue("v").size(), 253U);
  EXPECT_NE(plan.link_queue("v"), plan.link_queue("other"));
}

}  // namespace
}  // namespace leveret::server::hops_test
