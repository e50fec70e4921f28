#include "server/ha/cluster/catch_up.h"

#include <functional>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "server/ha/cluster/node.h"
#include "tests/sim/manual_worker.h"
#include "tests/sim/sim_clock.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::sim {
namespace {

// A source lists its files after `answer_ms`, and is then lost. Returns the time until the node
// asks the other source.
MonotonicMs time_until_next_source(MonotonicMs answer_ms) {
  queue::store::FakeDisk disk(1);
  SimClock clock;
  ManualWorker worker;
  std::string asked;
  std::string request;
  const replication::Environment env{disk,
                                     clock,
                                     worker,
                                     worker,
                                     worker,
                                     worker,
                                     {},
                                     [](const std::function<void()>& task) { task(); },
                                     [] { return std::uint64_t{1}; },
                                     [&](const std::string& to, const std::string& message) {
                                       asked = to;
                                       request = message;
                                     },
                                     [](const std::string& what) { ADD_FAILURE() << what; }};
  replication::Replica replica(env, {[] {}, [](const std::string&) {}});
  cluster::HardState hard_state;
  cluster::CatchUp catch_up(env, replica, hard_state, {[](const auto&) { return true; }, [] {}});

  catch_up.tick({"lost"}, 2);
  clock.advance(answer_ms);
  replication::Listing listing;
  listing.serial = replication::decode<replication::ListRequest>(request)
                       .value_or(replication::ListRequest())
                       .serial;
  listing.names = {"definitions.db"};
  catch_up.receive(replication::encode(listing));
  worker.run_one();
  EXPECT_TRUE(replication::decode<replication::BlockRequest>(request));

  MonotonicMs waited = 0;
  for (; asked != "other" && waited < 10'000; waited += cluster::Node::kTickMs) {
    clock.advance(cluster::Node::kTickMs);
    catch_up.tick({"other"}, 2);
  }
  return waited;
}

TEST(AFetchWhoseSourceIsLost, WaitsAboutAsLongAsItHasWorkedAndThreeSecondsAtMost) {
  EXPECT_LE(time_until_next_source(50), 200);
  EXPECT_GE(time_until_next_source(1000), 1000);
  EXPECT_LE(time_until_next_source(20'000), 3200);
}

}  // namespace
}  // namespace leveret::sim
