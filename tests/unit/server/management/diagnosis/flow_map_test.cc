#include "server/management/diagnosis/flow_map.h"

#include <cstddef>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>
#include <set>
#include <string>
#include <vector>

namespace leveret::server::flow_map_test {
namespace {

RC_GTEST_PROP(FlowMapGroups, AreFewAndOpeningOneAlwaysGetsFurther,
              (const std::set<std::string>& names)) {
  RC_PRE(!names.empty());
  const auto most = *rc::gen::inRange<std::size_t>(2, 20);
  const std::vector<std::size_t> starts = group_starts({names.begin(), names.end()}, most);
  RC_ASSERT(std::set(starts.begin(), starts.end()).size() == starts.size());
  RC_ASSERT(starts.size() <= most);
  RC_ASSERT(starts.size() >= (names.size() <= most ? names.size() : 2));
  RC_ASSERT(starts.back() < names.size());
}

// The model knows what really flows through each binding.
RC_GTEST_PROP(FlowMapRates, AreTheTruthOrAboveItAndSayWhich, ()) {
  FlowMap map;
  std::map<decltype(map.lines)::key_type, double> truth;
  for (int left = *rc::gen::inRange(1, 12); left > 0; --left) {
    const double rate = *rc::gen::inRange(0, 4);
    FlowMap::Key from{FlowMap::Kind::kExchange, std::to_string(*rc::gen::inRange(0, 5))};
    map.boxes[from].in += rate;
    for (int hops = *rc::gen::inRange(0, 3); hops >= 0; --hops) {
      const FlowMap::Key to{
          hops == 0 ? FlowMap::Kind::kQueue : FlowMap::Kind::kExchange,
          from.second.substr(0, hops == 0 ? 0 : 9) + std::to_string(*rc::gen::inRange(0, 5))};
      map.boxes[to].in += hops == 0 ? rate : 0;
      truth[map.lines.try_emplace({from, to, FlowMap::Way::kBinding}).first->first] += rate;
      from = to;
    }
  }
  map.derive_rates();
  for (const auto& [ends, line] : map.lines)
    RC_ASSERT((line.exact ? line.rate == truth[ends] : line.rate >= truth[ends]));
}

}  // namespace

}  // namespace leveret::server::flow_map_test
