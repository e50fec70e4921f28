#include <cstddef>
#include <cstdint>
#include <gtest/gtest.h>
#include <optional>
#include <rapidcheck/gtest.h>
#include <set>
#include <utility>
#include <vector>

#include "tests/unit/queue/page_disk.h"
#include "tests/unit/queue/script.h"
#include "tests/unit/queue/selection_rig.h"

namespace leveret::queue::test::take_back_test {
namespace {

Entry entry_of(const Got& got) {
  return {.seq = got.seq, .message = got.message, .published_at = got.published_at};
}

RC_GTEST_PROP(TakeBack, MessagesFindTheirPlacesAmongPages, ()) {
  const auto pick = [](std::size_t end) {
    return *rc::gen::resize(100, rc::gen::inRange<std::size_t>(0, end));
  };
  QueueOptions options;
  options.page_sizes = {.page_bytes = 1000, .keep_bytes = pick(2) * 500};
  MessageQueue queue(options, 0);
  PageDisk disk(queue);
  Effects effects;
  const auto serve = [&] {
    for (const Effect& effect : std::exchange(effects, {})) disk.note(effect);
    disk.finish_writes(/*fail=*/false, &effects);
  };
  std::set<std::uint64_t> ready;
  std::vector<Entry> unsent;
  const auto get = [&] {
    while (!queue.ready_to_get(0, &effects)) {
      serve();
      disk.finish_read(0, &effects);
    }
    unsent.push_back(entry_of(queue.get(/*no_ack=*/true, 0, &effects).value()));
    RC_ASSERT(unsent.back().seq.value == ready.extract(ready.begin()).value());
  };
  for (int step = 0; step < 60; ++step, serve()) {
    const std::size_t action = pick(4);
    if (action == 0) queue.storage().page_out(1 << 20, &effects);
    for (std::size_t left = pick(30); left > 0; --left) {
      if (action == 1) {
        queue.publish(make_message("m", {.size = 100}), 0, &effects);
        ready.insert(queue.last_seq());
      } else if (action == 2 && !ready.empty()) {
        get();
      } else if (action == 3 && !unsent.empty()) {
        std::swap(unsent[pick(unsent.size())], unsent.back());
        queue.take_back({&unsent.back(), 1}, 0, &effects);
        ready.insert(unsent.back().seq.value);
        unsent.pop_back();
      }
    }
    RC_ASSERT(queue.check_balance() == "");
  }
  while (!ready.empty()) get();
}

TEST(TakeBack, AMessageIsTheHeadOfItsGroupAgain) {
  for (const bool take_turns : {false, true}) {
    NameReader reader;
    QueueOptions options;
    options.field_reader = &reader;
    options.settings.group_by = "routing_key";
    if (take_turns) options.settings.group_concurrency = 1;
    MessageQueue queue(options, 0);
    Effects effects;
    const auto get = [&](bool no_ack) {
      EXPECT_TRUE(queue.ready_to_get(0, &effects));
      return queue.get(no_ack, 0, &effects);
    };
    for (int i = 0; i < 2; ++i) queue.publish(make_message("group"), 0, &effects);
    const Entry first = entry_of(get(/*no_ack=*/true).value_or(Got()));
    queue.take_back({&first, 1}, 0, &effects);
    EXPECT_EQ(get(/*no_ack=*/false).value_or(Got()).seq, first.seq);
    EXPECT_FALSE(get(/*no_ack=*/false));
    queue.ack(first.seq, &effects);
    EXPECT_TRUE(get(/*no_ack=*/false));
  }
}

TEST(TakeBack, OnAFullDiskAMessageStaysInMemory) {
  struct FullDisk final : Budget {
    bool claim_rewrite(const Message& /*message*/, bool /*frees_file*/) override { return false; }
  } budget;
  QueueOptions options;
  options.durable = true;
  options.budget = &budget;
  MessageQueue queue(options, 0);
  Effects effects;
  queue.publish(make_message("m", {.persistent = true}), 0, &effects);
  const Entry entry = entry_of(queue.get(/*no_ack=*/true, 0, &effects).value_or(Got()));
  effects.clear();
  EXPECT_EQ(queue.take_back({&entry, 1}, 0, &effects), 0U);
  EXPECT_TRUE(effects.empty());
  EXPECT_EQ(queue.storage().count_transient().messages, 1U);
}

}  // namespace
}  // namespace leveret::queue::test::take_back_test
