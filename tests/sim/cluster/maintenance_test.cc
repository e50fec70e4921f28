#include <cstdint>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>
#include <string>

#include "server/ha/cluster/founding.h"
#include "tests/sim/cluster/idle_cluster.h"
#include "tests/sim/cluster/tampering.h"

namespace leveret::sim {
namespace {

// Three nodes whose log is short compared with their files.
struct MaintainedCluster : IdleCluster {
  static constexpr std::uint64_t kDataBytes = 240'000;

  explicit MaintainedCluster(std::uint64_t seed = 1, std::uint64_t kept_log_bytes = 0)
      : IdleCluster(seed, {4096, 4096, 8192, 16384, kept_log_bytes}) {
    for (Machine& machine : machines) {
      if (&machine != first) (second == nullptr ? second : third) = &machine;
    }
  }

  void append(const std::string& name, std::uint64_t offset, std::uint64_t bytes, char letter) {
    constexpr std::uint64_t kStep = 4000;
    const auto file = replication::open_or_create(*leaders_disk, name);
    for (std::uint64_t at = offset; at < offset + bytes; at += kStep) {
      replication::must(replication::write_bytes(*file, at, std::string(kStep, letter)));
      run_for(30);
    }
    run_for(300);
  }
  // Replaces all data with four new files.
  void replace_data(char letter, std::uint64_t bytes = kDataBytes) {
    for (const std::string& name : replication::list_replicated(*first->disk))
      replication::must(leaders_disk->remove(name));
    for (int i = 0; i < 4; ++i) append(fmt::format("state-{}{}", i, letter), 0, bytes / 4, letter);
  }
  static Snapshot data_of(const Machine& machine) {
    Snapshot files = snapshot_of(*machine.disk);
    std::erase_if(files, [](const auto& file) { return !replication::is_listed(file.first); });
    return files;
  }
  replication::PeerStatus row_of(const Machine& machine) {
    if (leader() == nullptr) return {};
    for (const replication::PeerStatus& row : leader()->node()->status().peers) {
      if (row.name == machine.name()) return row;
    }
    return {};
  }
  bool catches_up(const Machine& machine) {
    return run_until(
        30'000, [&] { return row_of(machine).is_current && data_of(machine) == data_of(*first); });
  }
  static void stop(Machine& machine) { machine.kill(1'000'000); }
  static void start(Machine& machine) { machine.kill(0); }
  void recover(const Machine& machine) {
    cluster::recover_from(*machine.disk, machine.settings, [this] { return random(); });
  }
  // Adds a machine with a copy of the directory. In its configuration, all nodes have other ports.
  Machine& clone(const Machine& original) {
    Machine& copy = machines.emplace_back(shared, original.settings);
    for (auto& [name, address] : copy.settings.nodes) ++address.port;
    restore_all(*copy.disk, snapshot_of(*original.disk));
    return copy;
  }

  Machine* first = leader();
  Machine* second = nullptr;
  Machine* third = nullptr;
};

class Maintenance : public testing::Test {
  void SetUp() override { spdlog::set_level(spdlog::level::off); }
};

TEST_F(Maintenance, ANodeCatchesUpInLittleSpaceWhereverThePowerFails) {
  for (std::uint64_t seed = 1; seed <= 24; ++seed) {
    SCOPED_TRACE(seed);
    MaintainedCluster nodes(seed);
    Machine& away = *nodes.third;
    nodes.append("state-9", 0, MaintainedCluster::kDataBytes, 'a');
    MaintainedCluster::stop(away);
    away.disk->set_capacity(away.disk->bytes_used() + 60'000);
    // Either other files replace the large one, or one of its halves changes.
    constexpr std::uint64_t kHalf = MaintainedCluster::kDataBytes / 2;
    if (seed % 3 == 2) {
      nodes.replace_data('b');
    } else {
      nodes.append("state-9", seed % 3 * kHalf, kHalf, 'b');
    }
    MaintainedCluster::start(away);
    ASSERT_TRUE(nodes.run_until(10'000, [&] { return away.node()->replica().is_incomplete(); }));
    away.disk->crash_after(seed * seed / 7 + 1);
    EXPECT_TRUE(nodes.catches_up(away));
  }
}

TEST_F(Maintenance, ANodeWithIncompleteFilesVotesButIsNotRecovered) {
  MaintainedCluster nodes;
  Machine& away = *nodes.third;
  nodes.replace_data('a');
  MaintainedCluster::stop(away);
  away.disk->set_capacity(away.disk->bytes_used() + 60'000);
  nodes.replace_data('b');
  MaintainedCluster::start(away);
  ASSERT_TRUE(nodes.run_until(10'000, [&] { return !away.disk->durable("state-0a"); }));
  away.cut_power(0);
  MaintainedCluster::stop(*nodes.first);
  EXPECT_THROW(nodes.recover(away), replication::ReplicaError);
  EXPECT_FALSE(replication::compare_with_log(*away.disk).empty());
  EXPECT_TRUE(nodes.catches_up(away));
  EXPECT_EQ(nodes.leader(), nodes.second);
}

TEST_F(Maintenance, ABrokerStartsAfterASnapshotFromANodeWithUncommittedEntries) {
  MaintainedCluster nodes;
  for (Machine& machine : nodes.machines) {
    machine.kill(0);
    replication::StoredCheckpoint stored = replication::open_checkpoint(*machine.disk);
    stored.position.consistent_from = 50;
    replication::write_checkpoint(*machine.disk, stored, {});
  }
  nodes.leaders_disk.reset();
  EXPECT_TRUE(nodes.run_until(10'000, [&] { return nodes.leaders_disk != nullptr; }));
}

TEST_F(Maintenance, AFullFollowerKeepsItsFilesAndReturnsWhenTheDataHasShrunk) {
  MaintainedCluster nodes;
  Machine& small = *nodes.third;
  small.disk->set_capacity(MaintainedCluster::kDataBytes);
  nodes.replace_data('a', 2 * MaintainedCluster::kDataBytes);
  for (int start = 0; start < 2; ++start) {
    nodes.run_for(1000);
    EXPECT_FALSE(nodes.run_until(5000, [&] {
      return !nodes.row_of(small).has_disk_alarm || nodes.leaders_disk->space()->free == 0;
    }));
    EXPECT_FALSE(small.node()->replica().is_incomplete());
    MaintainedCluster::start(small);
  }
  nodes.replace_data('b', 64'000);
  EXPECT_TRUE(nodes.catches_up(small));
}

TEST_F(Maintenance, TheLeadersLogDoesNotTakeTheSpaceThatAFullFollowerFreesForAFetch) {
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    SCOPED_TRACE(seed);
    MaintainedCluster nodes(seed, /*kept_log_bytes=*/1U << 30);
    Machine& small = *nodes.third;
    small.disk->set_capacity(2 * MaintainedCluster::kDataBytes);
    nodes.replace_data('a', 4 * MaintainedCluster::kDataBytes);
    MaintainedCluster::stop(small);
    nodes.replace_data('b');
    MaintainedCluster::start(small);
    if (seed % 2 == 0) {
      ASSERT_TRUE(nodes.run_until(10'000, [&] { return !small.disk->durable("state-0a"); }));
      MaintainedCluster::start(small);
    }
    EXPECT_TRUE(nodes.catches_up(small));
  }
}

TEST_F(Maintenance, StoppingFollowersWaitOnlyForALeaderThatStopsToo) {
  enum class Leader : std::uint8_t { kServes, kStops, kHangs };
  for (const Leader leader : {Leader::kServes, Leader::kStops, Leader::kHangs}) {
    MaintainedCluster nodes;
    nodes.first->node()->set_serving(true);
    nodes.run_for(100);
    int ready = 0;
    for (Machine* follower : {nodes.second, nodes.third})
      follower->node()->prepare_stop([&ready] { ++ready; });
    nodes.run_for(30);
    if (leader != Leader::kServes) {
      nodes.first->node()->set_serving(false);
      nodes.append("state-1", 0, 40'000, 'a');
      EXPECT_EQ(ready, 0);
      EXPECT_TRUE(MaintainedCluster::data_of(*nodes.second).contains("state-1"));
    }
    if (leader == Leader::kStops) nodes.first->node()->stop([] {});
    nodes.run_for(leader == Leader::kHangs ? 5000 : 100);
    EXPECT_EQ(ready, 2);
  }
}

TEST_F(Maintenance, AFollowerWithAnAlarmBlocksOnlyWhenItIsNeededAndDoesNotLead) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    MaintainedCluster nodes(seed);
    nodes.third->disk->set_capacity(nodes.third->disk->bytes_used() + 50'000);
    nodes.run_for(1000);
    EXPECT_GT(nodes.leaders_disk->space()->free, 0U);
    MaintainedCluster::stop(*nodes.first);
    nodes.run_for(5000);
    ASSERT_EQ(nodes.leader(), nodes.second);
    EXPECT_EQ(nodes.leaders_disk->space()->free, 0U);
  }
}

TEST_F(Maintenance, AnAddressAtWhichTheNodeDoesNotAnswerIsReportedAndNotStored) {
  MaintainedCluster nodes;
  Machine& moved = *nodes.third;
  const std::string before = moved.address();
  moved.kill(0);
  ++moved.settings.nodes[moved.name()].port;
  nodes.drop_messages_to(moved);
  nodes.run_for(5000);
  EXPECT_EQ(nodes.row_of(moved).address, before);
  EXPECT_EQ(nodes.row_of(moved).failing_address, moved.address());
  nodes.network.cuts.clear();
  nodes.run_for(1000);
  EXPECT_EQ(nodes.row_of(moved).address, moved.address());
}

TEST_F(Maintenance, AMajorityThatReachesTheRecoveredClusterStopsAndKeepsItsData) {
  MaintainedCluster nodes;
  nodes.replace_data('a', 16'000);
  const Snapshot data = MaintainedCluster::data_of(*nodes.first);
  nodes.third->kill(0);
  nodes.recover(*nodes.third);
  nodes.drop_messages_to(*nodes.third);
  nodes.run_for(2000);
  nodes.first->may_be_superseded = nodes.second->may_be_superseded = true;
  nodes.network.cuts.clear();
  nodes.run_for(500);
  EXPECT_EQ(nodes.third->node()->status().outsiders.size(), 2U);
  MaintainedCluster::stop(*nodes.third);
  EXPECT_FALSE(nodes.run_until(5000, [&] { return nodes.leader() != nullptr; }));
  for (const Machine* former : {nodes.first, nodes.second}) {
    EXPECT_GT(former->refusals, 1);
    EXPECT_EQ(MaintainedCluster::data_of(*former), data);
  }
}

// A refusal would throw, because no machine may be superseded.
TEST_F(Maintenance, ARecoveredCopyAtAFormerAddressStopsNobody) {
  MaintainedCluster nodes;
  MaintainedCluster::stop(*nodes.third);
  Machine& moved = nodes.clone(*nodes.third);
  nodes.run_for(3000);
  ASSERT_EQ(nodes.row_of(moved).address, moved.address());
  nodes.recover(*nodes.third);
  MaintainedCluster::start(*nodes.third);
  MaintainedCluster::stop(moved);
  nodes.run_for(3000);
  EXPECT_EQ(nodes.first->node()->status().outsiders.size(), 1U);
}

TEST_F(Maintenance, CopiesOfAllNodesAtOtherAddressesDoNotDisturbTheOriginals) {
  MaintainedCluster nodes;
  const replication::Status before = nodes.first->node()->status();
  for (const Machine* original : {nodes.first, nodes.second, nodes.third}) {
    nodes.clone(*original);
    nodes.run_for(2000);
  }
  EXPECT_GT(nodes.machines.back().node()->status().commit, before.commit);
  for (const Machine* original : {nodes.first, nodes.second, nodes.third}) {
    EXPECT_EQ(original->node()->status().term, before.term);
    EXPECT_EQ(original->node()->status().commit, before.commit);
  }
}

}  // namespace
}  // namespace leveret::sim
