#include "server/core/control/queues/shared_queue_settings.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <vector>

namespace leveret::server::shared_queue_settings_test {
namespace {

TEST(SharedQueueSettings, EqualValuesShareTheirMemoryUntilOneChanges) {
  SharedQueueSettings first;
  SharedQueueSettings second;
  first.set(&config::QueueSettings::paused, true);
  second.set(&config::QueueSettings::paused, true);
  EXPECT_EQ(&*first, &*second);
  second.set(&config::QueueSettings::delays, true);
  EXPECT_FALSE(first->delays);
  EXPECT_TRUE(second->delays && second->paused);
}

TEST(SharedQueueSettings, ManyDifferentValuesAreAllKept) {
  std::vector<SharedQueueSettings> all(100);
  std::int64_t length = 0;
  for (SharedQueueSettings& one : all) one.set(&config::QueueSettings::max_length, {++length});
  length = 0;
  for (const SharedQueueSettings& one : all) EXPECT_EQ(one->max_length, ++length);
}

}  // namespace
}  // namespace leveret::server::shared_queue_settings_test
