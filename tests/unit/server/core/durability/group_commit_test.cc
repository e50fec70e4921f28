#include "server/core/durability/group_commit.h"

#include <cstddef>
#include <cstdint>
#include <gtest/gtest.h>
#include <optional>
#include <rapidcheck/gtest.h>
#include <vector>

namespace leveret::server {
namespace {

RC_GTEST_PROP(GroupCommit, OnlyPatientConfirmsWaitAndOnlyAfterARecentSync, ()) {
  enum Arrival : std::uint8_t { kNothing, kPatient, kUrgent, kHurry, kArrivals };
  GroupCommit group;
  MonotonicMs now = 1000;
  MonotonicMs last_sync = 0;
  std::optional<MonotonicMs> oldest;
  for (const int arrival :
       *rc::gen::container<std::vector<int>>(rc::gen::inRange<int>(0, kArrivals))) {
    ++now;
    if (arrival == kPatient || arrival == kUrgent) {
      group.add(arrival == kPatient, 2, now);
      oldest = oldest.value_or(now);
    }
    if (arrival == kHurry) group.hurry();
    const bool due = oldest && (arrival >= kUrgent || now - last_sync >= GroupCommit::kSpacingMs);
    RC_ASSERT(group.is_due(now) == due);
    RC_ASSERT(now - oldest.value_or(now) < GroupCommit::kSpacingMs);
    if (!due) continue;
    group.note_requested(now);
    last_sync = now;
    oldest.reset();
  }
}

constexpr MonotonicMs kCommitRunMs = 10'000;

// Counts the syncs in kCommitRunMs for publishers that seem patient. Each publishes once per
// millisecond. If they `wait`, they do so only when they have their confirms.
MonotonicMs count_group_syncs(std::size_t publishers, bool wait) {
  GroupCommit group;
  MonotonicMs syncs = 0;
  std::size_t unconfirmed = 0;
  for (MonotonicMs now = 0; now < kCommitRunMs; ++now) {
    if (!wait || unconfirmed == 0) {
      unconfirmed += publishers;
      group.add(true, unconfirmed, now);
    }
    if (!group.is_due(now)) continue;
    group.note_requested(now);
    unconfirmed = 0;
    ++syncs;
  }
  return syncs;
}

TEST(GroupCommit, ALonePublisherWithAConnectionPoolNeverWaits) {
  EXPECT_EQ(count_group_syncs(1, /*wait=*/true), kCommitRunMs);
}

RC_GTEST_PROP(GroupCommit, PublishersThatWaitForEachConfirmKeepTheirRate, ()) {
  const auto publishers = *rc::gen::inRange<std::size_t>(2, 100);
  RC_ASSERT(count_group_syncs(publishers, /*wait=*/true) >= kCommitRunMs * 97 / 100);
}

RC_GTEST_PROP(GroupCommit, PublishersThatContinueShareSyncs, ()) {
  const auto publishers = *rc::gen::inRange<std::size_t>(2, 100);
  RC_ASSERT(count_group_syncs(publishers, /*wait=*/false) ==
            kCommitRunMs / GroupCommit::kSpacingMs);
}

}  // namespace
}  // namespace leveret::server
