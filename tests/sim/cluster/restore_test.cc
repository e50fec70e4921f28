#include <gtest/gtest.h>

#include "tests/sim/cluster/idle_cluster.h"
#include "tests/sim/cluster/tampering.h"

namespace leveret::sim {
namespace {

TEST(ARestoredNode, DoesNotCommitAnEntryThatALeaderHasReplaced) {
  IdleCluster nodes(1);
  Machine* victim = nodes.leader();
  ASSERT_NE(victim, nullptr);
  const Machine& other = nodes.machines[victim == &nodes.machines.front() ? 1 : 0];

  // The leader stores an entry that no other node receives.
  nodes.drop_messages_from(*victim);
  nodes.drop_messages_to(*victim);
  victim->node()->set_serving(true);
  ASSERT_EQ(victim->node()->command({replication::Command::Type::kRemove, other.name(), "", true}),
            "");
  nodes.run_for(10 * nodes.timeout_ms);
  const replication::LogId replaced = victim->node()->replica().log().last();
  const Snapshot old_files = snapshot_of(*victim->disk);

  const auto has_caught_up = [&] {
    const replication::Replica& replica = victim->node()->replica();
    return replica.applied().log_id.term > replaced.term && !replica.log().has(replaced);
  };
  nodes.network.cuts.clear();
  ASSERT_TRUE(nodes.run_until(10'000, has_caught_up));
  nodes.run_for(nodes.timeout_ms);

  // The new leader's heartbeats arrive before it learns of the restart.
  victim->kill(0);
  restore_all(*victim->disk, old_files);
  nodes.drop_messages_from(*victim);
  nodes.run_for(nodes.timeout_ms);
  ASSERT_TRUE(victim->node()->replica().log().has(replaced));
  ASSERT_NE(victim->node()->consensus()->state().leader, 0U);
  ASSERT_LT(victim->node()->consensus()->state().commit, replaced.index);

  nodes.network.cuts.clear();
  ASSERT_TRUE(nodes.run_until(10'000, has_caught_up));
  EXPECT_EQ(victim->node()->consensus()->members().voters(), 3U);
}

}  // namespace
}  // namespace leveret::sim
