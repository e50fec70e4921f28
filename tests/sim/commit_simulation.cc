#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/queues/publish/atomic_commit.h"
#include "tests/sim/bodies.h"
#include "tests/sim/life.h"
#include "tests/sim/seeds.h"
#include "tests/sim/trace.h"

namespace leveret::sim {

namespace {

// Workers move messages between queues in transactions, through several lives of a broker.
class CommitSimulation final : public server::Receiver {
 public:
  explicit CommitSimulation(std::uint64_t seed)
      : random_(seed), disk_(seed), plan_(draw_plan(random_)) {
    plan_.keeps_books = false;
    plan_.queues.clear();
    for (QueueName name = 1; name <= kAudit; ++name) {
      config::QueueSettings settings;
      if (name == kLimited) {
        settings.max_length = 3;
        settings.overflow = config::Overflow::kRejectPublish;
      }
      plan_.queues.push_back({true, pick(plan_.loops), settings, {}, name});
    }
  }

  void run() {
    for (int lives = 5; lives > 0; --lives) {
      bool has_power = pick(3) == 0;
      try {
        if (!has_power) disk_.crash_after(1 + pick(150));
        start();
        for (auto steps = pick(300); steps > 0; --steps) step();
      } catch (const queue::store::PowerCut&) {
        has_power = false;
      }
      has_power ? disk_.kill() : disk_.crash(random_);
      life_.reset();
      disk_.clear_faults();
    }
    start();
    const std::size_t earlier = transactions_.size();
    for (int steps = 50; steps > 0; --steps) step();
    life_->settle_down();
    for (std::size_t i = earlier; i < transactions_.size(); ++i)
      require(transactions_[i].holds.has_value(), "a commit gets no answer", i);
  }

  Taken deliver(const queue::Effect& delivery) override {
    held_.push_back({read_body(delivery.message->body()).value(), delivery.seq});
    return Taken::kYes;
  }

 private:
  static constexpr QueueName kLimited = 3;
  // It has no consumer, and gets a copy of some messages.
  static constexpr QueueName kAudit = 4;

  struct Sent {
    QueueName queue = 0;
    bool is_audited = false;
  };
  struct Held {
    Id id = 0;
    MessageSeq seq;
  };
  struct Transaction {
    std::vector<Held> acked;
    std::vector<Id> published;
    std::optional<bool> holds;  // empty until an answer or a recovery says so
  };
  using Copies = std::multiset<std::pair<QueueName, Id>>;

  std::size_t pick(std::size_t count) { return random_() % count; }
  server::QueueHost& host(QueueName name) { return life_->clients(name)->host(); }
  static void require(bool holds, const char* what, std::size_t number) {
    if (!holds) throw Violation("commits: " + std::string(what) + ": " + std::to_string(number));
  }

  void start() {
    clock_.boot(static_cast<MonotonicMs>(pick(1'000'000)));
    held_.clear();
    life_ = std::make_unique<Life>(disk_, clock_, random_, ledger_, plan_);
    check_recovered();
    for (std::size_t i = 0; i < plan_.loops; ++i) {
      life_->loop(i).on_mail<server::PublishedMail>([this](const server::PublishedMail& mail) {
        answer(mail.publish_seq - 1, mail.accepted);
      });
    }
    for (const QueuePlan& queue : plan_.queues) {
      life_->turn(queue.loop, [&] {
        life_->add_queue(queue);
        server::Consumer consumer;
        consumer.to.loop = static_cast<std::uint16_t>(queue.loop);
        consumer.terms.prefetch = 4;
        if (queue.name != kAudit) host(queue.name).consume(consumer, this, 0);
      });
    }
    life_->store().drop_unclaimed();
  }

  // The model applies complete transactions in order. An unanswered one holds if any part of it
  // shows.
  void check_recovered() {
    Copies found;
    for (QueueName name = 1; name <= kAudit; ++name) {
      life_->store().visit_restored(name, [&](const queue::Entry& entry) {
        found.emplace(name, read_body(entry.message->body()).value());
      });
    }
    const auto is_found = [&](Id id) { return found.contains({sent_[id].queue, id}); };
    std::set<Id> acked;
    for (auto at = transactions_.rbegin(); at != transactions_.rend(); ++at) {
      if (!at->holds) {
        at->holds = at->published.empty() ? !is_found(at->acked.front().id)
                                          : std::ranges::any_of(at->published, [&](Id id) {
                                              return is_found(id) || acked.contains(id);
                                            });
      }
      if (!*at->holds) continue;
      for (const Held& held : at->acked)
        require(acked.insert(held.id).second, "a message is moved twice", held.id);
    }
    Copies expected;
    for (const Transaction& transaction : transactions_) {
      if (transaction.holds != true) continue;
      for (const Id id : transaction.published) {
        if (!acked.contains(id)) expected.emplace(sent_[id].queue, id);
        if (sent_[id].is_audited) expected.emplace(kAudit, id);
      }
    }
    for (const auto& copy : expected)
      require(found.contains(copy), "a message is lost", copy.second);
    for (const auto& copy : found)
      require(found.count(copy) == expected.count(copy), "a message is there too often",
              copy.second);
  }

  void add_publish(Transaction* transaction, server::Commit* commit) {
    const Id id = sent_.size();
    const Sent sent = sent_.emplace_back(Sent{1 + pick(kLimited), pick(4) == 0});
    const std::string body = make_body(id, kBodyMin + pick(1500));
    const queue::Message::Parts parts{"", "", {"\0\0", 2}, body.size(), /*persistent=*/true};
    commit->publishes.push_back({queue::Message::create(parts, body), {host(sent.queue).id()}});
    if (sent.is_audited) commit->publishes.back().queues.push_back(host(kAudit).id());
    transaction->published.push_back(id);
    trace("    publishes %lu to queue %lu", id, sent.queue);
  }

  // Within a turn of that loop.
  void commit(std::size_t loop) {
    const std::size_t number = transactions_.size();
    trace("  loop %zu begins commit %zu", loop, number);
    Transaction& transaction = transactions_.emplace_back();
    server::Commit work;
    work.from.loop = static_cast<std::uint16_t>(loop);
    work.seq = number + 1;
    for (auto acks = pick(4); acks > 0 && !held_.empty(); --acks) {
      std::swap(held_[pick(held_.size())], held_.back());
      const Held held = transaction.acked.emplace_back(held_.back());
      held_.pop_back();
      const server::QueueHost& source = host(sent_[held.id].queue);
      work.settlements.push_back({{server::SettleKind::kAck, source.id(), {held.seq}}});
      work.stored_acks.push_back({source.store_key(), held.seq.value});
      trace("    acks %lu", held.id);
    }
    // A single message without acks is an ordinary publish, which other simulations cover.
    for (auto count = transaction.acked.empty() ? 2 + pick(3) : pick(4); count > 0; --count)
      add_publish(&transaction, &work);
    const server::Published published =
        server::commit_atomically(life_->loop(loop), std::move(work));
    if (published.outcomes == 0) answer(number, !published.refused);
  }

  void answer(std::size_t number, bool accepted) {
    Transaction& transaction = transactions_.at(number);
    trace("  commit %zu is %s", number, accepted ? "accepted" : "refused");
    require(!transaction.holds.has_value(), "a commit is answered twice", number);
    transaction.holds = accepted;
    if (accepted) return;
    require(std::ranges::any_of(transaction.published,
                                [this](Id id) { return sent_[id].queue == kLimited; }),
            "a commit is refused without a limit", number);
    held_.insert(held_.end(), transaction.acked.begin(), transaction.acked.end());
  }

  void step() {
    const std::size_t dice = pick(100);
    const std::size_t loop = pick(plan_.loops);
    if (dice < 15) {
      life_->turn(loop, [&] { commit(loop); });
    } else if (dice < 19) {
      server::QueueHost& paged = host(1 + pick(kAudit));
      life_->turn(paged.id().loop, [&] { paged.page_out(1 + pick(5000), plan_.page_sizes); });
    } else if (dice < 24) {
      life_->store().save_state(true);
    } else if (dice < 42) {
      life_->worker().run_one();
    } else if (dice < 50) {
      life_->sync();
    } else {
      life_->turn(loop, nullptr);
    }
  }

  Random random_;
  queue::store::FakeDisk disk_;
  SimClock clock_;
  Ledger ledger_;
  Plan plan_;
  std::vector<Sent> sent_;  // by id
  std::vector<Held> held_;
  std::vector<Transaction> transactions_;
  std::unique_ptr<Life> life_;
};

TEST(Simulation, OfCommitsKeepsEachCompletelyOrNotAtAll) {
  run_seeds("LEVERET_SIM_KEY_SEEDS", 300, [](std::uint64_t seed) { CommitSimulation(seed).run(); });
}

}  // namespace

}  // namespace leveret::sim
