#include <algorithm>
#include <array>
#include <deque>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "queue/memory/memory_count.h"
#include "server/core/durability/turn_journal.h"
#include "server/core/queues/memory/paging.h"
#include "tests/sim/life.h"
#include "tests/sim/seeds.h"
#include "tests/unit/store/fake_disk.h"

namespace leveret::sim::progress {

namespace {

using queue::store::below;
using queue::store::chance;
using Answer = server::SettleKind;

constexpr std::uint64_t kWatermarkBytes = 32U << 20;
constexpr std::uint64_t kDiskLimitBytes = 6U << 20;

class Worker final : public server::Receiver {
 public:
  Taken deliver(const queue::Effect& delivery) override {
    seqs.push_back(delivery.seq);
    ids.push_back(read_body(delivery.message->body()).value_or(0));
    return Taken::kYes;
  }
  ConsumerId consumer;
  std::vector<MessageSeq> seqs;
  std::vector<Id> ids;
};

// Waves of expiry, returns and rejections on a small disk. All queues dead-letter to the last one.
class Pressure {
 public:
  explicit Pressure(std::uint64_t seed) : random_(seed), disk_(seed) {
    plan_.loops = 1 + below(random_, 3);
    plan_.journal_file_bytes = 1U << 20;
    plan_.journal_bytes = 4U << 20;
    plan_.rewrite_bytes = 1U << 18;
    plan_.keeps_books = false;
    plan_.body_max = chance(random_, 25) ? 3500 : 10'000U << below(random_, 7);
    plan_.queues.resize(chance(random_, 50) ? 3 : 25);
    for (QueuePlan& each : plan_.queues) {
      each.loop = below(random_, plan_.loops);
      each.name = plan_.new_name(true);
      if (&each == &plan_.queues.back()) break;
      each.settings.dead_letter_exchange = "dead-" + std::to_string(each.name);
      each.dead_letters_to = {plan_.queues.size() - 1};
      if (chance(random_, 60)) each.settings.delivery_limit = 20;
    }
    disk_.set_capacity(capacity_);
  }

  void run() {
    boot();
    publish();
    for (int i = 0; i < 4; ++i) disturb();
    disk_.set_capacity(capacity_);
    for (int idle = 0; !missing_.empty(); idle = wave(Answer::kAck, 50) ? 0 : idle + 1) {
      if (idle > 50)
        throw Violation("consumers do not get " + std::to_string(missing_.size()) + " messages" +
                        describe());
    }
    for (int i = 0; has_alarm(); ++i) {
      if (i > 50) throw Violation("the alarm outlasts the backlog");
      wave(Answer::kAck, 50);
    }
  }

 private:
  server::QueueHost& host(const QueuePlan& of) { return life_->clients(of.name)->host(); }
  bool has_alarm() {
    return disk_.space()->free < kDiskLimitBytes || server::store_is_full(life_->loop(0));
  }

  std::string describe() {
    std::string text =
        fmt::format(" after{}; {} loops, {} copies of up to {} bytes; {} KiB free{}", steps_,
                    plan_.loops, copies_, plan_.body_max, disk_.space()->free >> 10,
                    server::store_is_full(life_->loop(0)) ? ", full" : "");
    text += "\nready/paged/held:";
    for (const QueuePlan& each : plan_.queues) {
      life_->turn(each.loop, [&] {
        const queue::QueueCounts counts = host(each).counts();
        const queue::HeldDeaths::Waiting* held = host(each).core().held_deaths().waiting();
        text +=
            fmt::format(" {}/{}/{}", counts.ready, counts.paged, held != nullptr ? held->count : 0);
      });
    }
    text += "\nKiB:";
    const auto names = disk_.list();
    for (const std::string& name : *names)
      text += fmt::format(" {}:{}", name.substr(0, 3),
                          *(*disk_.open(name, queue::store::Disk::OpenMode::kRead))->size() >> 10);
    return text;
  }

  void boot() {
    life_.reset();
    disk_.kill();
    lacks_next_file_ = false;
    life_ = std::make_unique<Life>(disk_, clock_, random_, ledger_, plan_);
    life_->on_confirmed = [this](Id id) { missing_[id] = copies_; };
    config::Limits limits;
    limits.memory_watermark_bytes = kWatermarkBytes;
    for (std::size_t i = 0; i < plan_.loops; ++i)
      server::paging_of(life_->loop(i)).set_plan(server::plan_memory(limits, UINT64_MAX));
    for (const QueuePlan& each : plan_.queues) life_->add_queue(each);
    life_->publish_routes();
    life_->store().drop_unclaimed();
    tick();
  }

  // Stands in for the journal's threads and the alarms, too.
  void tick() {
    clock_.advance(20);
    if (const bool lacks = !life_->journal().prepare();
        std::exchange(lacks_next_file_, lacks) != lacks)
      server::journal_of(life_->loop(0)).commit_point().note_full(lacks);
    life_->store().budget().note_free(disk_.space()->free, kDiskLimitBytes);
    for (std::size_t i = 0; i < plan_.loops; ++i) {
      life_->turn(i, [&] { server::paging_of(life_->loop(i)).set_alarm(has_alarm(), false); });
      while (!life_->worker().idle()) life_->worker().run_one();
      if (const auto used = queue::MemoryCount::total();
          std::cmp_greater(used, kWatermarkBytes * 5 / 4))
        throw Violation("messages take " + std::to_string(used >> 20) + " MiB" + describe());
    }
    life_->sync();
  }

  void publish() {
    const std::size_t sources = plan_.queues.size() - 1;
    copies_ = chance(random_, 50) ? sources : 1;
    std::uint64_t unpaced = 0;
    for (std::size_t n = 0; n * copies_ * plan_.body_max < 2 * kWatermarkBytes && !has_alarm();
         ++n) {
      std::vector<QueueName> names(copies_);
      for (std::size_t i = 0; i < copies_; ++i) names[i] = plan_.queues[(n + i) % sources].name;
      life_->turn(0, [&] {
        life_->publish(0, {"", "", {"\0\0", 2}, 0, true}, plan_.body_max, names);
      });
      if (++unpaced * plan_.body_max < plan_.journal_file_bytes / 8) continue;
      unpaced = 0;
      tick();
    }
    for (int i = 0; i < 10; ++i) tick();
  }

  void disturb() {
    const std::uint64_t kind = below(random_, 5);
    steps_ += std::array{" requeue", " reject", " restart", " fill", " expire"}.at(kind);
    if (kind == 0) wave(Answer::kChannelClosed, 0);
    if (kind == 1) wave(Answer::kReject, 0);
    if (kind == 2) boot();
    if (kind == 3) disk_.set_capacity(disk_.bytes_used());
    for (QueuePlan& each : plan_.queues) {
      if (kind != 4 || !each.settings.dead_letter_exchange) continue;
      each.settings.message_ttl_ms = 1;
      life_->turn(each.loop, [&] { host(each).apply_settings(each.settings); });
    }
    for (std::uint64_t left = below(random_, 100); left > 0; --left) tick();
  }

  // Returns whether any message has come.
  bool wave(Answer answer, std::uint16_t prefetch) {
    std::deque<Worker> workers(plan_.queues.size() - (answer == Answer::kReject ? 1 : 0));
    for (std::size_t i = 0; i < workers.size(); ++i) {
      server::Consumer consumer;
      consumer.terms.prefetch = prefetch;
      life_->turn(plan_.queues[i].loop, [&] {
        workers[i].consumer = host(plan_.queues[i]).consume(consumer, &workers[i], 0).id;
      });
    }
    for (int left = prefetch == 0 ? 60 : 10; left > 0; --left) tick();
    for (std::size_t i = 0; i < workers.size(); ++i) {
      life_->turn(plan_.queues[i].loop, [&] {
        host(plan_.queues[i]).cancel(workers[i].consumer);
        host(plan_.queues[i]).settle(answer, workers[i].seqs);
      });
      for (const Id id : workers[i].ids) {
        const auto at = missing_.find(id);
        if (answer == Answer::kAck && at != missing_.end() && --at->second == 0) missing_.erase(at);
      }
    }
    return std::ranges::any_of(workers, [](const Worker& it) { return !it.ids.empty(); });
  }

  Random random_;
  queue::store::FakeDisk disk_;
  const std::uint64_t capacity_ = (24 + below(random_, 40)) << 20;
  SimClock clock_;
  Ledger ledger_;
  Plan plan_;
  std::unique_ptr<Life> life_;
  std::string steps_;
  std::size_t copies_ = 1;
  std::map<Id, std::size_t> missing_;  // copies that were confirmed, and not yet acknowledged
  bool lacks_next_file_ = false;
};

TEST(Simulation, UnderPressureConsumersAloneEmptyEveryQueueWithinTheLimits) {
  run_seeds("LEVERET_SIM_PRESSURE_SEEDS", 10, [](std::uint64_t seed) { Pressure(seed).run(); });
}

}  // namespace

}  // namespace leveret::sim::progress
