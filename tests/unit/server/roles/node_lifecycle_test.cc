#include "server/roles/node_lifecycle.h"

#include <gtest/gtest.h>

namespace leveret::server::node_lifecycle_test {
namespace {

using NodePhase = NodeLifecycle::Phase;

TEST(NodeLifecycle, OnlyTheFirstHandoverStopsTheBrokerAndNamesTheSuccessor) {
  NodeLifecycle lifecycle;
  EXPECT_FALSE(lifecycle.begin_handover("a"));
  lifecycle.elected(nullptr);
  EXPECT_FALSE(lifecycle.begin_handover("a"));
  ASSERT_TRUE(lifecycle.begin_serving());
  EXPECT_TRUE(lifecycle.begin_handover("b"));
  EXPECT_FALSE(lifecycle.begin_handover("c"));
  lifecycle.broker_stopped(0);
  EXPECT_EQ(lifecycle.phase(), NodePhase::kHandingOver);
  EXPECT_EQ(lifecycle.successor(), "b");
  EXPECT_FALSE(lifecycle.exits());
}

TEST(NodeLifecycle, ABrokerDoesNotServeIfAnExitWasRequestedDuringItsStart) {
  NodeLifecycle lifecycle;
  lifecycle.elected(nullptr);
  lifecycle.request_exit();
  EXPECT_FALSE(lifecycle.begin_serving());
  EXPECT_FALSE(lifecycle.is_serving());
}

TEST(NodeLifecycle, AnEndingProcessNeverReturnsToAnEarlierPhase) {
  NodeLifecycle lifecycle;
  lifecycle.elected(nullptr);
  lifecycle.begin_ending();
  EXPECT_FALSE(lifecycle.begin_serving());
  lifecycle.elected(nullptr);
  lifecycle.broker_stopped(0);
  EXPECT_EQ(lifecycle.phase(), NodePhase::kEnding);
}

TEST(NodeLifecycle, AFailedBrokerMakesTheProcessExitWithItsCode) {
  NodeLifecycle lifecycle;
  lifecycle.elected(nullptr);
  lifecycle.broker_stopped(1);
  EXPECT_TRUE(lifecycle.exits());
  EXPECT_EQ(lifecycle.exit_code(), 1);
}

}  // namespace
}  // namespace leveret::server::node_lifecycle_test
