#include <cstdint>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "server/runtime/loop/ask.h"
#include "tests/sim/sim_clock.h"

namespace leveret::server::loop_test {
namespace {

struct LoopTest : testing::Test {
  auto says(const char* word) {
    return [this, word](auto&&...) { said += word; };
  }
  void run_all() {
    for (int round = 0; round < 3; ++round) {
      for (std::uint16_t i = 0; i <= loops.count(); ++i) loops.at(i).run_turn();
    }
  }

  sim::SimClock clock;
  Loops loops{2, clock};
  Loop& first = loops.at(0);
  std::string said;
};

TEST_F(LoopTest, PartsTakeTheirTurnInTheOrderOfTheStepsNotOfTheirArrival) {
  first.at(Step::kAnswer, says("answer"));
  first.at(Step::kCloseQueues, says("close"));
  first.at(Step::kWrite, says("write "));
  first.call_at(first.now(), says("timer "));
  first.post(says("mail "));
  first.at(Step::kRead, says("read "));
  EXPECT_FALSE(first.run_turn());
  EXPECT_EQ(said, "read mail timer write answer");
}

TEST_F(LoopTest, TimersRunInTheirOrderAndNotEarly) {
  first.call_at(first.now() + 21, says("c"));
  first.call_at(first.now() + 20, says("b"));
  first.call_at(first.now() + 10, says("a"));
  clock.advance(20);
  first.run_turn();
  EXPECT_EQ(said, "ab");
}

TEST_F(LoopTest, ATimerThatSetsItselfAgainLetsTheTurnEnd) {
  const Task again = [&](Loop& loop) {
    said += "x";
    loop.call_at(0, again);
  };
  first.call_at(0, again);
  first.run_turn();
  EXPECT_EQ(said, "x");
}

TEST_F(LoopTest, MailThatItsGuardHoldsLeavesLaterInOrderAndTheControlLoopsAtOnce) {
  auto clearance = Loop::Clearance::kNotYet;
  first.guard_mail([&clearance] { return clearance; });
  first.send(1, Task(says("a")));
  first.send(loops.control_index(), Task(says("control ")));
  first.send(1, Task(says("b")));
  run_all();
  EXPECT_EQ(said, "control ");
  clearance = Loop::Clearance::kAll;
  run_all();
  EXPECT_EQ(said, "control ab");
}

TEST_F(LoopTest, AQuestionToAllIsAnsweredOnceWhereItWasAsked) {
  const auto own_index = [](Loop& there) { return std::vector<int>{there.index()}; };
  gather<int>(loops.control(), own_index, [this](Loop& back, const std::vector<int>& rows) {
    EXPECT_EQ(&back, &loops.control());
    for (const int row : rows) said += std::to_string(row);
  });
  run_all();
  EXPECT_EQ(said, "01");
}

TEST(LoopAffinityDeathTest, ACallFromAnotherLoopEndsTheProcess) {
  LoopAffinity home;
  LoopAffinity other;
  home.assert_here();
  const LoopAffinity::Running running(other);
  other.assert_here();
  EXPECT_DEATH(home.assert_here(), "on_home_loop");
}

}  // namespace

}  // namespace leveret::server::loop_test
