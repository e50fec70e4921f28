#include <gtest/gtest.h>

#include "tests/sim/cluster/idle_cluster.h"

namespace leveret::sim {
namespace {

TEST(ALeaderThatHearsNobody, DelaysTheElectionByHalfATimeoutAtMost) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    IdleCluster nodes(seed);
    const Machine* deaf = nodes.leader();
    ASSERT_NE(deaf, nullptr);
    nodes.drop_messages_to(*deaf);
    const auto has_candidate = [&] {
      for (const Machine& machine : nodes.machines) {
        if (&machine != deaf && machine.node()->consensus()->state().is_candidate) return true;
      }
      return false;
    };
    // A follower's own timer runs for up to two timeouts.
    EXPECT_TRUE(nodes.run_until(nodes.timeout_ms * 5 / 2 + 20, has_candidate)) << "seed " << seed;
    EXPECT_TRUE(nodes.run_until(10'000, [&] { return nodes.leader() && nodes.leader() != deaf; }));
  }
}

TEST(ALeaderThatHearsNobody, StaysLeaderIfTheSilenceEndsSoon) {
  IdleCluster nodes(1);
  const Machine* deaf = nodes.leader();
  ASSERT_NE(deaf, nullptr);
  const std::uint64_t term = deaf->node()->consensus()->state().term;
  nodes.drop_messages_to(*deaf);
  ASSERT_TRUE(nodes.run_until(nodes.timeout_ms,
                              [&] { return deaf->node()->consensus()->withholds_heartbeats(); }));
  nodes.network.cuts.clear();
  nodes.run_for(10 * nodes.timeout_ms);
  ASSERT_EQ(nodes.leader(), deaf);
  EXPECT_EQ(deaf->node()->consensus()->state().term, term);
  EXPECT_GT(deaf->node()->lease_until(), nodes.clock.now_ms());
}

}  // namespace
}  // namespace leveret::sim
