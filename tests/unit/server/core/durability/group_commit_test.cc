#include "server/core/durability/group_commit.h"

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
      group.add(arrival == kPatient);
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

}  // namespace
}  // namespace leveret::server
