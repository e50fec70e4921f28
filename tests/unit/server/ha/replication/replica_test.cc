#include "server/ha/replication/replica.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>

#include "rig.h"
#include "server/ha/cluster/cluster_disk.h"
#include "server/ha/cluster/messages.h"

namespace leveret::replication::replica_test {
namespace {

TEST(Replica, DefersSmallEntriesUntilATickButNotTheFirstOfATerm) {
  queue::store::Random random(1);
  queue::store::FakeDisk disk(1);
  begin_replica(disk, {1, {1, 1}});
  Rig rig(disk, random);
  Replica replica(rig.env, {[] {}, [](const std::string&) {}});
  const auto applied_after = [&](const LogId& log_id) {
    replica.log().append({log_id, Entry::Type::kBatch, make_payload("")}, 0);
    replica.log().flush([&] { replica.apply_soon(log_id.index); });
    rig.settle();
    return replica.applied().log_id.index;
  };
  EXPECT_EQ(applied_after({2, 2}), 2U);
  EXPECT_EQ(applied_after({2, 3}), 2U);
  replica.tick();
  rig.settle();
  EXPECT_EQ(replica.applied().log_id.index, 3U);
}

TEST(ClusterDisk, WakesTheNodeWhenAReadNeedsDeferredEntries) {
  queue::store::FakeDisk local(1);
  bool woken = false;
  std::function<void()> pass_time;
  cluster::ClusterDisk disk(local, Rig::kSmall, {}, {[&] { woken = true; }, [&] { pass_time(); }});
  ASSERT_TRUE(disk.open("stream-1.positions", Disk::OpenMode::kCreate));
  const auto end = disk.take(/*all=*/true).value().end;
  disk.committed(end);
  EXPECT_FALSE(woken || disk.waits_for_apply());
  pass_time = [&] {
    EXPECT_TRUE(disk.waits_for_apply());
    disk.applied(end);
  };
  EXPECT_TRUE(disk.list());
  EXPECT_TRUE(woken);
  EXPECT_FALSE(disk.waits_for_apply());
}

RC_GTEST_PROP(RaftMessage, IsItsHeadFollowedByItsLastPayload,
              (const std::string& first, std::uint16_t size)) {
  const std::string last(size, 'p');
  cluster::RaftMessage message;
  message.entries = {{{1, 2}, Entry::Type::kPiece, make_payload(first)},
                     {{1, 3}, Entry::Type::kBatch, make_payload(last)}};
  const std::string complete = encode(message);
  message.entries.back().payload = make_payload("");
  RC_ASSERT(encode_head(message, size) + last == complete);
}

}  // namespace
}  // namespace leveret::replication::replica_test
