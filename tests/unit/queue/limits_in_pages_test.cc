#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/script.h"

namespace leveret::queue::test::limits_in_pages_test {
namespace {

// The names of what an overflowing queue dead-letters, when its lower level is mostly on the disk.
std::vector<std::string> dropped(config::OverflowDrops drops, const std::vector<int>& priorities) {
  QueueOptions options;
  options.settings.max_priority = 1;
  options.settings.max_length = 6;
  options.settings.overflow_drops = drops;
  options.settings.dead_letter_exchange = "dlx";
  options.page_sizes = {.page_bytes = 1, .keep_bytes = 1};
  MessageQueue queue(options, 0);
  PageDisk disk(queue);
  Effects effects;
  std::vector<std::string> names;
  const auto serve = [&] {
    for (std::size_t i = 0; i < effects.size(); ++i) {
      const Effect effect = effects[i];
      disk.note(effect);
      if (effect.kind == Effect::Kind::kDeadLetter) names.emplace_back(name_of(effect.message));
      while (disk.finish_read(0, &effects)) {
      }
    }
    effects.clear();
  };
  for (int i = 0; i < 5; ++i) queue.publish(make_message("low" + std::to_string(i)), 0, &effects);
  queue.storage().page_out(1 << 20, &effects);
  serve();
  disk.finish_writes(/*fail=*/false, &effects);
  EXPECT_EQ(queue.counts().paged, 4u);
  int number = 0;
  for (const int priority : priorities) {
    queue.publish(
        make_message(std::to_string(number++), {.priority = static_cast<std::uint8_t>(priority)}),
        0, &effects);
    serve();
  }
  EXPECT_EQ(queue.counts().ready, 6u);
  return names;
}

TEST(LimitsInPages, ALowerLevelOnTheDiskIsDroppedThoughAHigherOneIsInMemory) {
  EXPECT_EQ(dropped(config::OverflowDrops::kLowestPriority, {1, 1, 1, 0}),
            (std::vector<std::string>{"low0", "low1", "low2"}));
}

TEST(LimitsInPages, WithTheHighestDroppedFirstTheDiskIsLeftAlone) {
  EXPECT_EQ(dropped(config::OverflowDrops::kHighestPriority, {1, 1, 1, 0}),
            (std::vector<std::string>{"0", "1", "2"}));
}

}  // namespace
}  // namespace leveret::queue::test::limits_in_pages_test
