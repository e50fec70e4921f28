#include <cstdint>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>
#include <string>

#include "queue/store/records/record.h"
#include "tests/sim/cluster/idle_cluster.h"

namespace leveret::sim {
namespace {

// Each elected node serves at once.
struct ServingCluster : IdleCluster {
  static constexpr MonotonicMs kForeverMs = 100'000'000;

  explicit ServingCluster(std::uint64_t seed = 1) : IdleCluster(seed) {
    shared.leads = [this](Machine& machine, std::uint64_t, auto disk) {
      leaders_disk = std::move(disk);
      machine.post_to_node([](cluster::Node& node) { node.set_serving(true); });
    };
    first->node()->set_serving(true);
    for (Machine& machine : machines) {
      if (&machine != first) (second == nullptr ? second : third) = &machine;
    }
    run_for(200);
  }

  bool serves(const Machine& machine, MonotonicMs limit_ms = 10'000) {
    return run_until(limit_ms, [&] {
      return leader() != nullptr && !leader()->node()->serving_target().empty() &&
             machine.node() != nullptr && !machine.node()->serving_target().empty();
    });
  }
  void hand_over(const Machine& to) {
    if (leader() != &to) leader()->node()->hand_over(to.name(), "asked");
    run_for(1000);
    ASSERT_EQ(leader(), &to);
  }
  std::int64_t time_error_ms() {
    return std::abs(leader()->node()->broker_clock().wall_ms() - clock.wall_ms());
  }

  Machine* first = leader();
  Machine* second = nullptr;
  Machine* third = nullptr;
};

class Healing : public testing::Test {
  void SetUp() override { spdlog::set_level(spdlog::level::off); }
};

TEST_F(Healing, AMachineAcceptsOnlyTheConnectionsThatWantIt) {
  using enum replication::Admission;
  const replication::Identity node{"shop", "a", 7, /*former_ids=*/{5}};
  EXPECT_EQ(admit(node, {"shop", "a", 7}), kAccepted);
  EXPECT_EQ(admit(node, {"shop", "b", 7}), kOtherNode);
  EXPECT_EQ(admit(node, {"shop", "a", 9}), kOtherCluster);
  EXPECT_EQ(admit(node, {"test", "a", 7}), kOtherCluster);
  EXPECT_EQ(admit(node, {"shop", "a", 0}), kAccepted) << "a new node";
  EXPECT_EQ(admit(node, {"shop", "b", 5}), kAccepted) << "a former member";
  EXPECT_EQ(admit(node, {}), kAccepted) << "an earlier release";
  EXPECT_EQ(admit(node, {"shop", "", 7}), kAccepted) << "a standby";
  EXPECT_EQ(admit(node, {"shop", "", 9}), kOtherCluster) << "a standby";
}

TEST_F(Healing, NodesOnEachOthersAddressesServeOnceTheNamesFollow) {
  ServingCluster nodes;
  std::swap(nodes.first->ip, nodes.second->ip);
  std::swap(nodes.second->ip, nodes.third->ip);
  for (Machine& machine : nodes.machines) {
    machine.kill(0);
    nodes.network.change_name(machine.name(), machine.ip, nodes.clock.now_ms() + 3000);
  }
  for (const Machine& machine : nodes.machines) EXPECT_TRUE(nodes.serves(machine));
  EXPECT_GT(nodes.network.refusals, 0U);
}

TEST_F(Healing, ANodeThatHasMovedFindsALeaderThatJoinedWhileItWasAway) {
  ServingCluster nodes;
  nodes.third->kill(ServingCluster::kForeverMs);
  config::ClusterSettings settings = nodes.first->settings;
  settings.node = settings.nodes["d"].host = "d";
  const Machine& added = nodes.machines.emplace_back(nodes.shared, settings);
  nodes.run_for(1000);
  ASSERT_EQ(nodes.first->node()->command({replication::Command::Type::kAdd, "d"}), "");
  nodes.run_for(3000);
  nodes.hand_over(added);
  ++nodes.third->settings.nodes[nodes.third->name()].port;
  nodes.third->kill(0);
  EXPECT_TRUE(nodes.serves(*nodes.third));
}

TEST_F(Healing, AStandbyCompletesASnapshotOfANodeWhoseLastEntriesWereReplaced) {
  ServingCluster nodes;
  const auto file = replication::open_or_create(*nodes.leaders_disk, "state-1");
  nodes.run_for(100);
  nodes.drop_messages_from(*nodes.first);
  nodes.drop_messages_to(*nodes.first);
  for (int i = 0; i < 20; ++i) {
    replication::must(replication::write_bytes(*file, 0, "x"));
    nodes.run_for(cluster::Node::kTickMs);
  }
  nodes.first->kill(0);
  config::ClusterSettings settings;
  settings.node = settings.nodes["copy"].host = "copy";
  const Machine& standby =
      nodes.machines.emplace_back(nodes.shared, settings, nodes.first->address());
  nodes.run_for(3000);
  ASSERT_FALSE(standby.disk->durable("replica.checkpoint.a"));
  nodes.network.cuts.clear();
  EXPECT_TRUE(nodes.run_until(
      10'000, [&] { return standby.disk->durable("replica.checkpoint.a").has_value(); }));
}

TEST_F(Healing, SlowDisksElectALeaderAndKeepIt) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    ServingCluster nodes(seed);
    const MonotonicMs sync_ms = 200 << seed % 4;
    nodes.second->sync_ms = sync_ms;
    nodes.third->sync_ms = seed % 3 == 0 ? 0 : sync_ms;
    nodes.first->kill(ServingCluster::kForeverMs);
    ASSERT_TRUE(nodes.serves(*nodes.second, 50 * sync_ms));
    if (nodes.third->sync_ms == 0) continue;
    const std::uint64_t term = nodes.second->node()->status().term;
    const auto file = replication::open_or_create(*nodes.leaders_disk, "state-1");
    for (int i = 0; i < 20; ++i) {
      replication::must(replication::write_bytes(*file, 0, "x"));
      nodes.run_for(sync_ms);
    }
    EXPECT_EQ(nodes.second->node()->status().term, term);
  }
}

TEST_F(Healing, FastDisksNeedOnlyTheElectionTimeout) {
  int prompt = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    ServingCluster nodes(seed);
    nodes.first->kill(ServingCluster::kForeverMs);
    prompt += nodes.serves(*nodes.second, 2 * nodes.timeout_ms + 100) ? 1 : 0;
  }
  // The votes are split when both timers end within a round trip.
  EXPECT_GE(prompt, 16);
}

TEST_F(Healing, OneWrongClockNeverBecomesTheClustersTime) {
  for (const std::int64_t skew_ms : {360'000, -360'000}) {
    SCOPED_TRACE(skew_ms);
    ServingCluster nodes;
    nodes.second->clock_skew_ms = skew_ms;
    nodes.hand_over(*nodes.second);
    nodes.run_for(10'000);
    EXPECT_LT(nodes.time_error_ms(), 100);
    nodes.first->kill(ServingCluster::kForeverMs);
    nodes.run_for(10'000);
    EXPECT_LT(nodes.time_error_ms(), 100);
    nodes.second->kill(0);
    nodes.third->kill(0);
    ASSERT_TRUE(nodes.serves(*nodes.second));
    EXPECT_LT(nodes.time_error_ms(), 100);
  }
}

TEST_F(Healing, TwoRestartedNodesKnowWhichOfTheirClocksIsSlow) {
  for (const bool was_slow_before : {false, true}) {
    ServingCluster nodes;
    nodes.second->clock_skew_ms = -360'000;
    if (was_slow_before) nodes.run_for(1000);
    for (Machine& machine : nodes.machines) machine.kill(0);
    nodes.first->kill(ServingCluster::kForeverMs);
    if (was_slow_before) nodes.clock.advance(3'600'000);
    ASSERT_TRUE(nodes.serves(*nodes.second));
    EXPECT_LT(nodes.time_error_ms(), 100);
  }
}

TEST_F(Healing, AStepOfAllClocksWaitsUntilTheBrokerCanStoreIt) {
  ServingCluster nodes;
  nodes.third->kill(0);
  nodes.run_for(200);
  for (Machine& machine : nodes.machines) machine.clock_skew_ms = -360'000;
  ASSERT_TRUE(nodes.run_until(10'000, [&] { return nodes.time_error_ms() > 1000; }));
  EXPECT_GE(nodes.leaders_disk->format_limit(), queue::store::kSharedBodyFormat);
  nodes.run_for(200);
  EXPECT_EQ(nodes.second->node()->broker_clock().wall_ms(), nodes.clock.wall_ms() - 360'000);
}

TEST_F(Healing, TheTimeFollowsAMajorityOfClocksButNotALatePeer) {
  ServingCluster nodes;
  nodes.second->clock_skew_ms = nodes.third->clock_skew_ms = -60'000;
  nodes.run_for(10'000);
  EXPECT_EQ((nodes.time_error_ms() + 500) / 1000, 60);

  replication::RemoteClock remote;
  remote.note(1'000'000, 0);
  for (std::uint64_t sent = 100; sent <= 30'000; sent += 100) {
    remote.note(1'000'000 + sent, 30'000);
    ASSERT_EQ(remote.at(30'000), 1'030'000);
  }
}

TEST_F(Healing, AMemberThatIsDownHoldsBackOnlyTheFormatsThatItDidNotAllow) {
  for (const std::uint32_t allowed : {queue::store::kFormatVersion, 3U}) {
    ServingCluster nodes;
    nodes.third->node()->set_max_store_format(allowed);
    nodes.run_for(500);
    nodes.third->kill(ServingCluster::kForeverMs);
    nodes.first->kill(0);
    nodes.second->kill(0);
    nodes.run_for(5000);
    EXPECT_EQ(nodes.leaders_disk->format_limit(), allowed);
  }
}

TEST_F(Healing, AFollowerThatCannotReadTheDataIsNotReady) {
  ServingCluster nodes;
  EXPECT_EQ(nodes.second->node()->status().unready, "");
  nodes.leaders_disk->note_format(queue::store::kFormatVersion + 1);
  nodes.run_for(500);
  EXPECT_EQ(nodes.second->node()->status().unready, "its release cannot read the data");
  EXPECT_TRUE(nodes.second->node()->status().serving);
}

TEST_F(Healing, AFollowerIsNotReadyUntilItHasFetchedItsFiles) {
  ServingCluster nodes;
  replication::must(replication::write_bytes(
      *replication::open_or_create(*nodes.leaders_disk, "state-2"), 0, std::string(200'000, 'x')));
  nodes.run_for(12'000);
  nodes.second->kill(0);
  replication::must(nodes.second->disk->remove("state-2"));
  ASSERT_TRUE(nodes.serves(*nodes.second));
  EXPECT_NE(nodes.second->node()->status().unready, "");
  EXPECT_TRUE(
      nodes.run_until(10'000, [&] { return nodes.second->node()->status().unready.empty(); }));
  EXPECT_TRUE(nodes.second->disk->durable("state-2"));
}

}  // namespace
}  // namespace leveret::sim
