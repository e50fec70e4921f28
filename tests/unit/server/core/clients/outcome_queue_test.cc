#include "server/core/clients/outcome_queue.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <set>
#include <vector>

namespace leveret::server::outcome_queue_test {
namespace {

RC_GTEST_PROP(OutcomeQueue, AnswersInOrderWhenAllOutcomesHaveCome, ()) {
  struct Numbered {
    std::uint64_t id;
    bool failed;
  };
  OutcomeQueue<Numbered> acks;
  std::vector<std::uint64_t> outstanding;
  std::set<std::uint64_t> refused;
  std::uint64_t added = 0;
  std::uint64_t answered = 0;
  for (int step = 0; step < 60 || !outstanding.empty(); ++step) {
    if (step < 60 && (outstanding.empty() || *rc::gen::inRange(0, 3) == 0)) {
      ++added;
      RC_ASSERT(acks.add({added, false}) == added);
      const auto more = *rc::gen::inRange<std::uint32_t>(0, 3);
      acks.expect(added, more);
      outstanding.insert(outstanding.end(), more + 1, added);
      continue;
    }
    const auto at =
        outstanding.begin() + *rc::gen::inRange<std::ptrdiff_t>(0, std::ssize(outstanding));
    const bool fails = *rc::gen::inRange(0, 5) == 0;
    if (fails) refused.insert(*at);
    acks.settle(*at).failed |= fails;
    outstanding.erase(at);
    for (; acks.ready() != nullptr; acks.pop()) {
      ++answered;
      RC_ASSERT(acks.ready()->id == answered);
      RC_ASSERT(acks.ready()->failed == refused.contains(answered));
    }
    RC_ASSERT(answered == (outstanding.empty() ? added : outstanding.front() - 1));
  }
}

}  // namespace
}  // namespace leveret::server::outcome_queue_test
