#include <cstdint>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "protocol/properties.h"
#include "queue/store/open_record.h"
#include "store_rig.h"

namespace leveret::queue::store::implicit_priorities_test {
namespace {

config::QueueSettings quorum_settings(bool implicit_priorities) {
  config::QueueSettings settings;
  settings.type = config::QueueType::kQuorum;
  settings.implicit_priorities = implicit_priorities;
  return settings;
}

// A negative priority is none. The body is the priority, a colon and the number.
void publish_with_priority(StoreRig::Queue& queue, int priority, int number) {
  protocol::BasicProperties properties;
  if (priority >= 0) properties.priority = static_cast<std::uint8_t>(priority);
  const std::string encoded = protocol::encode_properties(properties);
  Message::Parts parts;
  parts.properties = encoded;
  parts.priority = properties.priority.value_or(0);
  const MessageRef message =
      Message::create(parts, std::to_string(priority) + ":" + std::to_string(number));
  OpenRecord record(queue.rig.loop(), message);
  Effects effects;
  queue.core().publish(message, 0, &effects);
  queue.execute(effects);
  record.close();
}

// Takes and acknowledges up to `most` messages.
std::vector<std::string> take_bodies(StoreRig::Queue& queue, std::size_t most) {
  std::vector<std::string> bodies;
  for (int tries = 0; tries < 5 && bodies.size() < most; ++tries) {
    std::string body = queue.get();
    if (body.empty()) {
      queue.rig.settle_down();
      continue;
    }
    if (body.back() == '*') body.pop_back();
    bodies.push_back(body);
    queue.ack(queue.last_got());
    tries = 0;
  }
  return bodies;
}

RC_GTEST_PROP(ImplicitPriorities, TurningThemOnAndOffKeepsEveryMessageAndItsOrder, ()) {
  FakeDisk disk;
  std::map<std::string, std::vector<std::string>> published, delivered;  // by priority
  int number = 0;
  for (int start = 0; start < 4; ++start) {
    StoreRig rig(disk);
    StoreRig::Queue& queue = rig.queue(1, quorum_settings(*rc::gen::arbitrary<bool>()));
    const auto take = [&](std::size_t most) {
      for (const std::string& body : take_bodies(queue, most))
        delivered[body.substr(0, body.find(':'))].push_back(body);
    };
    for (int steps = *rc::gen::inRange(0, 6); steps > 0; --steps) {
      for (int count = *rc::gen::inRange(0, 16); count > 0; --count) {
        const int priority = *rc::gen::element(-1, -1, 0, 4, 40);
        publish_with_priority(queue, priority, ++number);
        published[std::to_string(priority)].push_back(std::to_string(priority) + ":" +
                                                      std::to_string(number));
      }
      if (*rc::gen::arbitrary<bool>()) queue.page_out();
      if (*rc::gen::arbitrary<bool>()) take(*rc::gen::inRange<std::size_t>(0, 30));
      Effects effects;
      queue.core().apply_settings(quorum_settings(*rc::gen::arbitrary<bool>()), 0, &effects);
      queue.execute(effects);
      rig.settle_down();
      if (*rc::gen::arbitrary<bool>()) rig.save_state();
    }
    if (start == 3) take(SIZE_MAX);
    rig.settle_down();
  }
  RC_ASSERT(delivered == published);
}

TEST(ImplicitPriorities, ABacklogInPagesKeepsItsLevelsUntilItIsGone) {
  for (const bool before : {false, true}) {
    FakeDisk disk;
    {
      StoreRig rig(disk);
      StoreRig::Queue& queue = rig.queue(1, quorum_settings(before));
      for (int number = 0; number < 60; ++number) publish_with_priority(queue, -1, number);
      queue.page_out();
      rig.settle_down();
      rig.save_state();
    }
    StoreRig rig(disk);
    StoreRig::Queue& queue = rig.queue(1, quorum_settings(!before));
    ASSERT_GT(queue.core().counts().paged, 0U);
    publish_with_priority(queue, 9, 60);
    const std::vector<std::string> backlog = take_bodies(queue, SIZE_MAX);
    ASSERT_EQ(backlog.size(), 61U);
    EXPECT_EQ(before ? backlog.front() : backlog.back(), "9:60");
    publish_with_priority(queue, -1, 61);
    publish_with_priority(queue, 9, 62);
    EXPECT_EQ(take_bodies(queue, 1), std::vector<std::string>{before ? "-1:61" : "9:62"});
  }
}

}  // namespace
}  // namespace leveret::queue::store::implicit_priorities_test
