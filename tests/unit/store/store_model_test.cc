#include <deque>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck/gtest.h>

#include "store_rig.h"
#include "store_words.h"

// The store and its queues against lists in memory that are right because they are simple.
namespace leveret::queue::store::store_model_test {
namespace {

struct Command {
  int kind = 0;
  unsigned queue = 0;
  unsigned value = 0;
};

std::ostream& operator<<(std::ostream& out, const Command& command) {
  constexpr std::array kWords = {"publish", "publish to both", "get",      "ack",  "requeue",
                                 "purge",   "delete",          "page out", "save", "work",
                                 "kill",    "cut power"};
  return out << kWords[static_cast<std::size_t>(command.kind)] << " " << command.queue << " "
             << command.value;
}

rc::Gen<Command> command() {
  return rc::gen::map(
      rc::gen::tuple(rc::gen::weightedElement<int>({{20, 0},
                                                    {8, 1},
                                                    {14, 2},
                                                    {10, 3},
                                                    {6, 4},
                                                    {1, 5},
                                                    {1, 6},
                                                    {6, 7},
                                                    {3, 8},
                                                    {4, 9},
                                                    {2, 10},
                                                    {2, 11}}),
                     rc::gen::inRange<unsigned>(0, 2), rc::gen::inRange<unsigned>(0, 300)),
      [](const std::tuple<int, unsigned, unsigned>& parts) {
        return Command{std::get<0>(parts), std::get<1>(parts), std::get<2>(parts)};
      });
}

class Model {
 public:
  Model() { boot(); }

  void run(const Command& command) {
    StoreRig::Queue& queue = rig_->queue(id(command.queue), settings_);
    switch (command.kind) {
      case 0:
        publish({id(command.queue)}, command.value);
        break;
      case 1:
        publish({id(0), id(1)}, command.value);
        break;
      case 2:
        get(queue);
        break;
      case 3:
      case 4:
        settle(queue, command.kind == 3, command.value);
        break;
      case 5:
        command.value % 2 == 0 ? purge(queue) : purge_in_steps(queue, command.value);
        break;
      case 6:
        rig_->remove(queue.id);
        lists_.erase(id(command.queue));
        ids_[command.queue] = ++last_id_;
        break;
      case 7:
        queue.page_out();
        break;
      case 8:
        rig_->store().save_state(true);
        break;
      case 9:
        rig_->worker().run_one();
        break;
      default:
        crash(command.kind == 11);
        return;
    }
    rig_->turn();
    compare_counts();
  }

  void crash(bool power_cut) {
    if (power_cut) rig_->store().journal().sync();
    rig_.reset();
    if (power_cut) {
      Random random(7);
      disk_.crash(random);
    } else {
      disk_.kill();
    }
    compare();
    boot();
  }

 private:
  struct Item {
    std::string body;
    bool delivered = false;
    bool held = false;
    std::uint32_t count = 0;
  };
  using List = std::map<std::uint64_t, Item>;  // by seq

  StoreId id(unsigned queue) const { return ids_[queue]; }

  void boot() {
    RecoveryOptions recovery;
    // Every other start leaves it to the queues to measure their pages.
    if (++boots_ % 2 == 0) recovery.measure_bytes = 0;
    rig_ = std::make_unique<StoreRig>(disk_, 1000, sim::SimClock(), recovery, /*compacts=*/true);
    settings_.delivery_limit = 1000;
    for (unsigned queue : {0u, 1u}) rig_->queue(id(queue), settings_);
    rig_->store().drop_unclaimed();
    for (auto& [queue, list] : lists_) {
      for (auto& [seq, item] : list) item.held = false;
    }
    if (recovery.measure_bytes == 0) rig_->settle_down();
    compare_counts();
  }

  void compare_counts() {
    for (const auto& [queue, list] : lists_) {
      std::uint64_t bytes = 0;
      for (const auto& [seq, item] : list) bytes += item.body.size();
      const QueueCounts counts = rig_->queue(queue, settings_).core().counts();
      RC_ASSERT(counts.ready + counts.unacked == list.size());
      RC_ASSERT(counts.ready_bytes + counts.unacked_bytes == bytes);
    }
  }

  void publish(const std::vector<StoreId>& queues, unsigned size) {
    const std::string body = std::to_string(++last_body_) + "." + std::string(size, 'x');
    rig_->publish(body, queues);
    for (StoreId queue : queues) {
      lists_[queue].emplace(rig_->queue(queue).core().last_seq(), Item{body});
    }
  }

  void get(StoreRig::Queue& queue) {
    const std::string got = queue.get();
    if (got.empty()) return;
    List& list = lists_[queue.id];
    auto first = list.begin();
    while (first != list.end() && first->second.held) ++first;
    RC_ASSERT(first != list.end());
    RC_ASSERT(first->first == queue.last_got());
    const bool flagged = got.back() == '*';
    RC_ASSERT(got.substr(0, got.size() - (flagged ? 1 : 0)) == first->second.body);
    RC_ASSERT(flagged || !first->second.delivered);
    first->second.delivered = true;
    first->second.held = true;
  }

  void settle(StoreRig::Queue& queue, bool ack, unsigned which) {
    List& list = lists_[queue.id];
    std::vector<std::uint64_t> held;
    for (const auto& [seq, item] : list) {
      if (item.held) held.push_back(seq);
    }
    if (held.empty()) return;
    const std::uint64_t seq = held[which % held.size()];
    if (ack) {
      queue.ack(seq);
      list.erase(seq);
    } else {
      queue.requeue(seq);
      list[seq].held = false;
      ++list[seq].count;
    }
  }

  void purge(StoreRig::Queue& queue) {
    Effects effects;
    queue.core().purge(&effects);
    queue.execute(effects);
    std::erase_if(lists_[queue.id], [](const auto& item) { return !item.second.held; });
  }

  // The owner gets each ready message once and in order, apart from those of skipped pages.
  void purge_in_steps(StoreRig::Queue& queue, unsigned bytes) {
    MessageQueue& core = queue.core();
    List& list = lists_[queue.id];
    const std::uint64_t ready = core.counts().ready;
    core.departures().set_kept_reasons(config::DiscardReasons().set());
    const std::uint64_t last = core.last_seq();
    Purge steps = core.begin_purge(DiscardReason::kPurged);
    publish({queue.id}, 0);
    Effects skipped;
    steps.drop_pages(std::uint64_t{10} * bytes, &skipped);
    queue.execute(skipped);
    std::uint64_t seen = steps.count();
    std::uint64_t previous = 0;
    for (bool is_finished = false; !is_finished; rig_->settle_down()) {
      Effects effects;
      is_finished = steps.drop_some(bytes, &effects) == Purge::State::kFinished;
      for (const Effect& effect : effects) {
        if (effect.kind != Effect::Kind::kDiscard) continue;
        RC_ASSERT(effect.seq.value > previous);
        previous = effect.seq.value;
        RC_ASSERT(std::string(effect.message->body()) == list.at(previous).body);
        ++seen;
      }
      queue.execute(effects);
    }
    RC_ASSERT(seen == ready);
    RC_ASSERT(steps.count() == ready);
    RC_ASSERT(core.check_balance().empty());
    std::erase_if(list,
                  [last](const auto& item) { return !item.second.held && item.first <= last; });
  }

  // Every turn was written, and synced before a power cut: the disk has exactly the lists.
  void compare() {
    const Restarted found = restart(disk_, false);
    RC_ASSERT(found.recovered.damages.empty());
    for (unsigned queue : {0u, 1u}) {
      std::string expected;
      std::string actual;
      for (const auto& [seq, item] : lists_[id(queue)]) {
        expected += std::to_string(seq) + ":" + item.body.substr(0, 8);
        if (item.count > 0) expected += "#" + std::to_string(item.count);
        expected += " ";
      }
      // Flags may be set where nothing was delivered.
      for (char c : found.queue(id(queue))) {
        if (c != '*') actual += c;
      }
      if (!actual.empty()) actual += " ";
      RC_ASSERT(actual == expected);
      const auto restored = found.recovered.queues.find(id(queue));
      for (const auto& [seq, item] : lists_[id(queue)]) {
        RC_ASSERT(!item.delivered || seq <= restored->second.delivered_up_to);
      }
    }
  }

  FakeDisk disk_;
  config::QueueSettings settings_;
  std::array<StoreId, 2> ids_{1, 2};
  StoreId last_id_ = 2;
  unsigned boots_ = 0;
  std::uint64_t last_body_ = 0;
  std::map<StoreId, List> lists_;
  std::unique_ptr<StoreRig> rig_;
};

RC_GTEST_PROP(StoreModel, StoreAndQueuesAreAsListsInMemory, ()) {
  const auto commands = *rc::gen::container<std::vector<Command>>(command());
  Model model;
  for (const Command& each : commands) model.run(each);
  model.crash(false);
  model.crash(true);
}

}  // namespace
}  // namespace leveret::queue::store::store_model_test
