#include "exchange/ordered_destinations.h"

#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>
#include <string>
#include <utility>
#include <vector>

namespace leveret::exchange::ordered_destinations_test {
namespace {

// Exchanges sort before queues.
using Name = std::pair<bool, std::string>;
using Model = std::map<Name, unsigned>;

Destination destination_of(const Name& name) {
  const auto number = static_cast<std::uint32_t>(name.second.size() * 256 + name.second.back());
  return name.first ? Destination::queue({number, 1, 0}) : Destination::exchange({number});
}

void expect_equal(const OrderedDestinations& destinations, const Model& model) {
  std::uint64_t at = 0;
  for (const auto& [name, bindings] : model) {
    for (unsigned i = 0; i < bindings; ++i) {
      RC_ASSERT(at < destinations.size());
      RC_ASSERT(destinations.at(at++) == destination_of(name));
    }
  }
  RC_ASSERT(destinations.size() == at);
  RC_ASSERT(destinations.empty() == model.empty());
}

RC_GTEST_PROP(OrderedDestinations, StandAsInASortedListAndCopiesStay, ()) {
  OrderedDestinations destinations;
  Model model;
  std::vector<std::pair<OrderedDestinations, Model>> copies;
  for (const int step : *rc::gen::container<std::vector<int>>(rc::gen::inRange(0, 400))) {
    const Name name{step % 2 == 0,
                    std::string(1 + step / 4 % 5, static_cast<char>('a' + step / 20))};
    if (step % 4 < 3) {
      destinations.add(SharedString(name.second), destination_of(name));
      ++model[name];
    } else if (!model.empty()) {
      auto gone = model.lower_bound(name);
      if (gone == model.end()) gone = model.begin();
      destinations.remove(SharedString(gone->first.second), destination_of(gone->first));
      if (--gone->second == 0) model.erase(gone);
    }
    expect_equal(destinations, model);
    if (step % 10 == 0) copies.emplace_back(destinations, model);
  }
  for (const auto& [copy, of] : copies) expect_equal(copy, of);
}

TEST(OrderedDestinations, AMovedQueueKeepsItsPlaceUnderItsNewId) {
  OrderedDestinations destinations;
  const SharedString name("q");
  destinations.add(SharedString("p"), Destination::queue({7, 1, 0}));
  destinations.add(name, Destination::queue({1, 1, 0}));
  destinations.remove(name, Destination::queue({1, 1, 0}));
  destinations.add(name, Destination::queue({2, 1, 3}));
  ASSERT_EQ(destinations.size(), 2u);
  EXPECT_EQ(destinations.at(1), Destination::queue({2, 1, 3}));
}

TEST(OrderedDestinations, NamesInOrderMakeNoDeepTree) {
  OrderedDestinations destinations;
  for (std::uint32_t i = 0; i < 100'000; ++i) {
    destinations.add(SharedString(std::to_string(1'000'000 + i)), Destination::queue({i, 1, 0}));
  }
  for (std::uint32_t i = 0; i < 100'000; i += 997) {
    EXPECT_EQ(destinations.at(i), Destination::queue({i, 1, 0}));
  }
}

}  // namespace
}  // namespace leveret::exchange::ordered_destinations_test
