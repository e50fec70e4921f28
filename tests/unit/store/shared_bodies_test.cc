#include <gtest/gtest.h>
#include <memory>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "queue/message/message_editor.h"
#include "queue/store/pages/segments.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::queue::store::shared_bodies_test {

namespace {

constexpr std::size_t kBodyBytes = 50'000;

MessageRef large_message() {
  return Message::create({"exchange", "key", {"\0\0", 2}}, std::string(kBodyBytes, 'b'));
}

// Messages are copied, written, read back and dropped in any order, while files are vacated.
RC_GTEST_PROP(SharedBodies, ComeBackAsTheyWereWrittenAndAreStoredOnce, (bool is_old_format)) {
  FakeDisk disk;
  if (is_old_format) disk.set_format_limit(kTrailerFormat);
  Segments segments(disk, [] { return 7; });
  std::vector<MessageRef> messages{large_message()};
  std::uint64_t vacated = 0;
  for (int step = 0; step < 20; ++step) {
    const MessageRef message = messages[*rc::gen::inRange<std::size_t>(0, messages.size())];
    const int action = *rc::gen::resize(100, rc::gen::inRange(0, 6));
    if (action == 0) messages.push_back(rebuilt(*message, {.routing_key = std::string(step, 'k')}));
    if (action == 1) messages.push_back(rebuilt(*message, {.priority = step}));
    if (action < 2) continue;
    const auto run = std::make_shared<std::vector<Entry>>(1, Entry{MessageSeq(1), message});
    const PageLocation where = segments.write({{1, 1, run}}, 0)->front();
    const auto read = segments.read(1, where, [](const Damage& damage) { RC_FAIL(damage.what); });
    RC_ASSERT(read.size() == 1U);
    RC_ASSERT(read[0].message->image() == message->image());
    RC_ASSERT(read[0].message->priority() == message->priority());
    if (action == 2) messages.clear();
    messages.insert(messages.begin(), read[0].message);
    if (action != 3) continue;
    where.for_each_part([&](std::uint32_t segment, std::uint64_t) { segments.vacate(segment); });
    ++vacated;
  }
  RC_ASSERT(segments.format() <= disk.format_limit());
  if (!is_old_format) RC_ASSERT(segments.bytes_written() < (vacated + 2) * kBodyBytes);
}

TEST(SharedBodies, AreFoundByACopyWhoseOwnPageCouldNotBeWritten) {
  FakeDisk disk;
  Segments segments(disk, [] { return 7; });
  const auto write = [&segments](const MessageRef& message) {
    const auto run = std::make_shared<std::vector<Entry>>(1, Entry{MessageSeq(1), message});
    return static_cast<bool>(segments.write({{1, 1, run}}, 0));
  };
  const MessageRef original = large_message();
  const MessageRef letter = rebuilt(*original, {.exchange = "dead"});
  disk.set_capacity(kBodyBytes / 2);
  ASSERT_FALSE(write(letter));
  disk.set_capacity(3 * kBodyBytes / 2);
  ASSERT_TRUE(write(original));
  EXPECT_TRUE(write(letter));
  EXPECT_TRUE(write(original));
}

TEST(SharedBodies, TakeTheirMemoryOnceAndOnlyWhileTheyAreUsed) {
  const std::string image = large_message()->image();
  const std::int64_t before = Message::bytes_alive();
  std::vector<MessageRef> messages;
  for (int i = 0; i < 50; ++i) {
    messages.push_back(Message::restore(image, true, 0, -1, /*source=*/1));
    messages.back()->charge_to(MemoryPool::kOverdraft);
    messages.push_back(rebuilt(*messages.back(), {.exchange = "dead"}));
  }
  EXPECT_EQ(static_cast<std::size_t>(Message::bytes_alive() - before) / kBodyBytes, 1U);
  EXPECT_EQ(MemoryClaim::used(MemoryPool::kOverdraft) / kBodyBytes, 1U);
  messages.clear();
  EXPECT_EQ(Message::bytes_alive(), before);
  EXPECT_EQ(MemoryClaim::used(MemoryPool::kOverdraft), 0U);
}

TEST(SharedBodies, AreNotConfusedIfTwoSourcesHaveTheSameHash) {
  std::string image = large_message()->image();
  const MessageRef first = Message::restore(image, true, 0, -1, /*source=*/1);
  image[kBodyBytes / 2] = 'x';
  EXPECT_TRUE(Message::restore(image, true, 0, -1, /*source=*/1)->image() == image);
}

}  // namespace

}  // namespace leveret::queue::store::shared_bodies_test
