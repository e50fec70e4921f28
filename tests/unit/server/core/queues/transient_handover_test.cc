#include "server/core/queues/transient_handover.h"

#include <gtest/gtest.h>

namespace leveret::server::transient_handover_test {
namespace {

TEST(HandoverLimit, DropsNothingUpToTheLimit) {
  const HandoverPlan plan = share_handover_limit({{9, 900}, {1, 100}}, 1000);
  EXPECT_EQ(plan.dropped, 0U);
  EXPECT_EQ(plan.bytes_per_queue, UINT64_MAX);
  EXPECT_EQ(share_handover_limit({}, 0).dropped, 0U);
}

TEST(HandoverLimit, LongQueuesShareWhatShortOnesLeave) {
  const HandoverPlan plan = share_handover_limit({{50, 5000}, {2, 200}, {9, 900}}, 1000);
  EXPECT_EQ(plan.bytes_per_queue, 400U);
  EXPECT_EQ(plan.all.messages, 61U);
  EXPECT_EQ(plan.dropped, 51U);
}

TEST(HandoverLimit, AnyExcessIsReported) {
  EXPECT_EQ(share_handover_limit({{3, 1000}}, 999).dropped, 1U);
  EXPECT_EQ(share_handover_limit({{3, 1000}, {1, 300}}, 0).dropped, 4U);
}

}  // namespace
}  // namespace leveret::server::transient_handover_test
