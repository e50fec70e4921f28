#include "server/core/durability/async_sync.h"

#include <functional>
#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck/gtest.h>
#include <utility>
#include <vector>

namespace leveret::server::async_sync_test {
namespace {

RC_GTEST_PROP(AsyncSync, RunsOneSyncAtATimeAndCoversEveryRequest,
              (const std::vector<bool>& steps)) {
  int requested = 0;
  int covered = 0;
  int durable = 0;
  std::function<void()> running;
  const auto sync = std::make_shared<AsyncSync>(
      [&](std::function<void()> done) {
        RC_ASSERT(!running);
        RC_ASSERT(requested > durable);
        covered = requested;
        if (*rc::gen::arbitrary<bool>()) running = std::move(done);
        return running != nullptr;
      },
      [&] {
        RC_ASSERT(!running);
        durable = covered;
      });
  for (const bool requests : steps) {
    if (requests) {
      ++requested;
      sync->request();
    } else if (running) {
      std::exchange(running, nullptr)();
    }
    RC_ASSERT((durable == requested) == !running);
  }
}

TEST(AsyncSync, ASyncMayEndAfterItsOwnerHasStopped) {
  std::vector<std::function<void()>> started;
  auto sync = std::make_shared<AsyncSync>(
      [&](std::function<void()> done) {
        started.push_back(std::move(done));
        return true;
      },
      [] { ADD_FAILURE() << "called after stop()"; });
  sync->request();
  sync->request();
  sync->stop();
  sync.reset();
  started.at(0)();
  EXPECT_EQ(started.size(), 1U);
}

}  // namespace
}  // namespace leveret::server::async_sync_test
