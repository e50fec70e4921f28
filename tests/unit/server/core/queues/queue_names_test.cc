#include "server/core/queues/queue_names.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "exchange/route_builder.h"

namespace leveret::server::queue_names_test {
namespace {

RC_GTEST_PROP(QueueNames, KnowExactlyTheQueuesOfTheLastSnapshot,
              (const std::vector<std::uint8_t>& steps)) {
  exchange::RouteBuilder builder;
  QueueNames names;
  std::vector<std::string> model;  // by QueueId::index; empty: deleted
  for (const std::uint8_t step : steps) {
    const std::string name = std::to_string(step % 47);
    if (const auto old = builder.snapshot()->find_queue(name)) {
      builder.remove_queue(name);
      model[old->index].clear();
    } else {
      builder.put_queue(name, {.index = static_cast<std::uint32_t>(model.size())});
      model.push_back(name);
    }
    if (step % 3 != 0) continue;
    names.follow(builder.snapshot()->tables());
    for (std::uint32_t i = 0; i < model.size(); ++i)
      RC_ASSERT(std::string(names.find({.index = i})) == model[i]);
  }
}

}  // namespace
}  // namespace leveret::server::queue_names_test
