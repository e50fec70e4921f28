#include "queue/store/state_collector.h"

#include <gtest/gtest.h>
#include <optional>
#include <utility>

#include "queue/message_queue.h"
#include "queue_store_fixture.h"

namespace leveret::queue::store::state_collector_test {
namespace {

// A queue that counts how often the store looks at it.
class VisitedQueue final : public StoredQueue {
 public:
  explicit VisitedQueue(MessageQueue& core) : core_(core) {}
  MessageQueue& core() override {
    ++visits_;
    return core_;
  }
  void store_answered(Effects& /*effects*/) override {}
  std::size_t take_visits() { return std::exchange(visits_, 0); }

 private:
  MessageQueue& core_;
  std::size_t visits_ = 0;
};

class StateCollectorTest : public QueueStoreTest {
 protected:
  const std::size_t step_ = Store::Options().state_step;
};

TEST_F(StateCollectorTest, ATurnVisitsALimitedNumberOfQueues) {
  rig().queue(1).publish("needs the journal");
  VisitedQueue queue(rig().queue(2).core());
  for (StoreId id = 3; id < 10 * step_; ++id) rig().loop().attach(id, queue);
  bool is_done = false;
  rig().loop().collect_state(1, 1000, [&](const QueueStore::State&) { is_done = true; });
  while (rig().loop().needs_turn()) {
    rig().turn();
    EXPECT_LE(queue.take_visits(), step_);
  }
  EXPECT_TRUE(is_done);
}

// Some of the queues have been recorded without their new pages, and still need the journal.
TEST_F(StateCollectorTest, MessagesThatArePagedOutBetweenTwoStepsKeepTheirJournalFile) {
  for (StoreId id = 1; id <= 2 * step_; ++id) rig().queue(id).publish("a");
  rig().settle_down();
  const std::uint32_t file = rig().store().journal().current_file();
  QueueStore::State state;
  rig().loop().collect_state(0, 0, [&](QueueStore::State result) { state = std::move(result); });
  rig().turn();
  for (StoreId id = 1; id <= 2 * step_; ++id) {
    Effects effects;
    rig().queue(id).core().storage().leave_journal(file, /*rewrite=*/false, &effects);
    rig().queue(id).execute(effects);
  }
  for (int i = 0; i < 10; ++i) rig().turn();
  EXPECT_TRUE(state.queue_states.empty());
  EXPECT_FALSE(rig().loop().needs_turn()) << "the loop spins while the pages are written";
  rig().settle_down();
  EXPECT_LE(state.oldest_needed, file);
}

TEST_F(StateCollectorTest, PagesThatGoBetweenTwoStepsAreReleasedByTheNextState) {
  for (StoreId id = 1; id <= 2 * step_; ++id) rig().queue(id).publish("a");
  rig().settle_down();
  rig().loop().collect_state(rig().store().journal().current_file(), 0, [](const auto&) {});
  rig().settle_down();
  std::optional<std::size_t> gone;
  const auto count_gone = [&](const QueueStore::State& state) { gone = state.gone.size(); };
  rig().loop().collect_state(0, 0, count_gone);
  rig().turn();
  for (StoreId id = 1; id <= 2 * step_; ++id) rig().remove(id);
  rig().settle_down();
  EXPECT_EQ(gone, 0U);
  rig().loop().collect_state(0, 0, count_gone);
  rig().settle_down();
  EXPECT_EQ(gone, 2 * step_);
}

}  // namespace
}  // namespace leveret::queue::store::state_collector_test
