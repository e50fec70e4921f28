#include "config/model/federation_settings.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "config/yaml/yaml_loader.h"

namespace leveret::config::federation_settings_test {
namespace {

UpstreamSelection selection_of(const std::string& definition, const std::string& parameters) {
  const Definitions all =
      load_yaml("vhosts: [/, other]\npolicies: [{name: p, pattern: x, definition: {" + definition +
                    "}}]\n" + parameters,
                "test.yaml")
          .definitions;
  return select_upstreams(all.policies.at(0), catalog_of(all).parameters);
}

RC_GTEST_PROP(FederationSettings, APolicySelectsTheWantedUpstreamsOfItsOwnVhost, ()) {
  std::string upstreams, members, pattern = "none";
  std::vector<std::string> present, wanted, missing;
  for (const std::string name : {"a", "b", "c", "d"}) {
    const bool is_here = *rc::gen::arbitrary<bool>();
    upstreams +=
        "- {name: " + name + (is_here ? "" : ", vhost: other") + ", value: {uri: 'amqp://'}}\n";
    if (is_here) present.push_back(name);
    if (*rc::gen::arbitrary<bool>()) continue;
    members += (members.empty() ? "{upstream: " : ", {upstream: ") + name + "}";
    pattern += "|" + name;
    if (is_here) wanted.push_back(name);
    if (!is_here) missing.push_back("upstream '" + name + "'");
  }
  const std::string parameters = "federation_upstreams:\n" + upstreams +
                                 "federation_upstream_sets: [{name: s, value: [" + members + "]}]";
  const auto names = [&](const std::string& definition) {
    const UpstreamSelection selection = selection_of(definition, parameters);
    std::vector<std::string> result;
    result.reserve(selection.upstreams.size());
    for (const SelectedUpstream& it : selection.upstreams) result.push_back(it.parameter.name);
    return result;
  };
  RC_ASSERT(names("federation-upstream-set: all") == present);
  RC_ASSERT(names("federation-upstream-set: s") == wanted);
  RC_ASSERT(names("federation-upstream-pattern: '" + pattern + "'") == wanted);
  RC_ASSERT(selection_of("federation-upstream-set: s", parameters).missing == missing);
}

TEST(FederationSettings, ASetOverridesOnlyTheKeysThatItNames) {
  const UpstreamSelection selection = selection_of("federation-upstream-set: s", R"(
federation_upstreams: [{name: a, value: {uri: 'amqp://', exchange: x, max-hops: 3}}]
federation_upstream_sets: [{name: s, value: [{upstream: a}, {upstream: a, exchange: z}]}])");
  ASSERT_EQ(selection.upstreams.size(), 2U);
  EXPECT_EQ(selection.upstreams[0].settings.exchange, "x");
  EXPECT_FALSE(selection.upstreams[0].set);
  EXPECT_EQ(selection.upstreams[1].settings.exchange, "z");
  EXPECT_EQ(selection.upstreams[1].settings.max_hops, 3);
  EXPECT_TRUE(selection.upstreams[1].set);
}

}  // namespace
}  // namespace leveret::config::federation_settings_test
