#include "tests/sim/stream_simulation.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/stream/check.h"
#include "server/core/queues/stream_host.h"
#include "tests/sim/bodies.h"
#include "tests/sim/life.h"
#include "tests/sim/trace.h"

namespace leveret::sim {
namespace {

using queue::stream::Offset;
using Contents = std::map<Offset, Id>;

void demand(bool holds, const char* what) {
  if (!holds) throw Violation(std::string("streams: ") + what);
}

// What clients know of one stream, over all lives.
struct StreamBook {
  Contents seen;
  std::set<Offset> acknowledged;  // by those who resume
};

class StreamClient final : public server::Receiver {
 public:
  StreamClient(server::QueueHost& host, StreamBook& book, const char* start, std::uint16_t prefetch)
      : host_(host), book_(book), resumes_(std::string_view(start) == "resume") {
    server::Consumer consumer;
    consumer.key = 1;
    consumer.tag = "tag";
    consumer.terms.prefetch = prefetch;
    consumer.arguments = protocol::FieldTableBuilder().string("x-stream-offset", start).take();
    id_ = host.consume(consumer, this, 0).id;
  }

  Taken deliver(const queue::Effect& delivery) override {
    const auto offset = static_cast<Offset>(
        *queue::stream::header_of(*delivery.message, queue::stream::kOffsetHeader)->integer());
    const Lineage lineage = lineage_of(*delivery.message);
    const Id id = lineage.parent != 0 ? lineage.parent : lineage.id;
    trace("    stream %lu offset %lu is message %lu", host_.identity().store_id, offset, id);
    demand(book_.seen.emplace(offset, id).first->second == id, "an offset has had two messages");
    demand(resumes_ || got.empty() || got.rbegin()->first < offset, "offsets do not rise");
    got[offset] = id;
    held_.emplace_back(delivery.seq, offset);
    return Taken::kYes;
  }

  // Acknowledges so many of a hundred.
  void acknowledge(Random& random, unsigned percent) {
    std::erase_if(held_, [&](const auto& one) {
      if (random() % 100 >= percent) return false;
      if (resumes_) book_.acknowledged.insert(one.second);
      host_.settle(server::SettleKind::kAck, {&one.first, 1});
      return true;
    });
  }

  void leave() {
    host_.cancel(id_);
    for (const auto& one : std::exchange(held_, {}))
      host_.settle(server::SettleKind::kChannelClosed, {&one.first, 1});
  }

  std::size_t loop() const { return host_.id().loop; }

  Contents got;

 private:
  server::QueueHost& host_;
  StreamBook& book_;
  const bool resumes_;
  ConsumerId id_;
  std::vector<std::pair<MessageSeq, Offset>> held_;
};

class StreamSimulation {
 public:
  explicit StreamSimulation(std::uint64_t seed)
      : random_(seed), disk_(seed), plan_(draw_plan(random_)) {
    plan_.keeps_books = false;
    plan_.queues.clear();
    for (QueueName name = kPlain; name <= kDying; ++name) {
      config::QueueSettings settings;
      settings.type = name == kDying ? config::QueueType::kClassic : config::QueueType::kStream;
      settings.segment_bytes = 1000 << pick(4);
      if (name == kLimited) settings.max_length_bytes = 5000;
      if (name == kCompacted) settings.key_ttl_ms = 1000;
      if (name == kDying) {
        settings.message_ttl_ms = 300;
        settings.dead_letter_exchange = "dead";
      }
      plan_.queues.push_back({true, pick(plan_.loops), settings, {kOfTheDead - 1}, name});
      trace("streams: %lu is on loop %zu", name, loop_of(name));
    }
  }

  void run() {
    for (int lives = 4; lives > 0; --lives) {
      bool has_power = pick(2) == 0;
      try {
        if (!has_power) disk_.crash_after(1 + pick(300));
        start();
        if (pick(4) == 0) disk_.set_refusals(10);
        for (auto steps = pick(400); steps > 0 && !life_->failed(); --steps) step();
      } catch (const queue::store::PowerCut&) {
        has_power = false;
      }
      trace(has_power ? "streams: kill" : "streams: power cut");
      has_power ? disk_.kill() : disk_.crash(random_);
      life_.reset();
      clients_.clear();
      disk_.clear_faults();
    }
    start();
    check();
  }

 private:
  enum Name : QueueName { kPlain = 1, kTwin, kLimited, kCompacted, kOfTheDead, kDying };
  struct Sent {
    std::string key;
    bool persistent = false;
  };

  std::size_t pick(std::size_t count) { return random_() % count; }
  std::size_t loop_of(QueueName name) const { return plan_.queues[name - 1].loop; }

  void start() {
    life_ = std::make_unique<Life>(disk_, clock_, random_, ledger_, plan_);
    life_->on_confirmed = [this](Id id) { confirmed_.insert(id); };
    // Routes need the queues, and nothing may expire before they are there.
    for (const QueuePlan& queue : plan_.queues) {
      life_->turn(queue.loop, [&] {
        server::streams_of(life_->loop(queue.loop)).budget = 50U << pick(12);
        life_->add_queue(queue);
        if (queue.name == kDying) life_->publish_routes();
      });
    }
    life_->store().drop_unclaimed();
  }

  StreamClient& consume(QueueName name, const char* from, std::size_t prefetch) {
    life_->turn(loop_of(name), [&] {
      clients_.push_back(std::make_unique<StreamClient>(
          life_->clients(name)->host(), books_[name], from, static_cast<std::uint16_t>(prefetch)));
    });
    return *clients_.back();
  }

  void step() {
    const std::size_t dice = pick(100);
    const std::size_t loop = pick(plan_.loops);
    if (dice < 12) {
      const Sent one{std::to_string(pick(5)), pick(4) != 0};
      const queue::Message::Parts parts{
          "", one.key, {"\0\0", 2}, 0, one.persistent, 0, pick(5) == 0 ? 100 : -1};
      life_->turn(loop, [&] {
        sent_[life_->publish(loop, parts, 24 + pick(600),
                             {kPlain, kTwin, kLimited, kCompacted, kDying})] = one;
      });
    } else if (dice < 15) {
      const std::size_t prefetch = 1 + pick(20);
      const char* from = std::array{"first", "resume", "resume", "last", "2s"}[pick(5)];
      consume(1 + pick(kOfTheDead), from, prefetch);
    } else if (dice < 28 && !clients_.empty()) {
      StreamClient& client = *clients_[pick(clients_.size())];
      life_->turn(client.loop(),
                  [&] { pick(8) == 0 ? client.leave() : client.acknowledge(random_, 80); });
    } else if (dice < 55) {
      life_->worker().run_one();
    } else if (dice < 62) {
      life_->stream_reader().run_one();
    } else if (dice < 70) {
      life_->sync();
    } else if (dice < 75) {
      clock_.advance(static_cast<std::int64_t>(pick(1200)));
    } else {
      life_->turn(loop, nullptr);
    }
  }

  Contents read(QueueName name, const char* from) {
    const StreamClient& client = consume(name, from, UINT16_MAX);
    life_->settle_down();
    return client.got;
  }

  std::set<Id> check_stream(QueueName name) {
    const Contents all = read(name, "first");
    const Contents rest = read(name, "resume");
    std::set<Id> ids;
    std::set<std::string> keys;
    for (const auto& [offset, id] : all) {
      demand(ids.insert(id).second, "a message is there twice");
      demand(rest.contains(offset) || books_[name].acknowledged.contains(offset),
             "resuming skips what was not acknowledged");
      demand(name == kCompacted ||
                 offset == (name == kLimited ? all.begin()->first : 0) + ids.size() - 1,
             "offsets have a gap");
      demand(keys.insert(sent_[id].key).second || name != kCompacted, "a key is still there twice");
    }
    for (const auto& [offset, id] : books_[name].seen) {
      const auto replaces = [&key = sent_[id].key, this](const auto& it) {
        return sent_[it.second].key == key;
      };
      demand(all.contains(offset) ||
                 (name == kLimited && !all.empty() && offset < all.begin()->first) ||
                 (name == kCompacted && std::any_of(all.lower_bound(offset), all.end(), replaces)),
             "a message that was read is gone");
    }
    for (const Id id : confirmed_)
      demand(ids.contains(id) || name == kLimited ||
                 (name == kOfTheDead && !sent_[id].persistent) ||
                 (name == kCompacted && keys.contains(sent_[id].key)),
             "a confirmed message is lost");
    return ids;
  }

  void check() {
    server::streams_of(life_->loop(loop_of(kCompacted))).budget = 10'000;
    for (int second = 0; second < 8; ++second) {
      clock_.advance(1000);
      life_->settle_down();
    }
    const std::set<Id> plain = check_stream(kPlain), twin = check_stream(kTwin);
    for (const auto& [id, one] : sent_)
      demand(!one.persistent || plain.contains(id) == twin.contains(id),
             "a fan-out is there by half");
    for (const QueueName name : {kLimited, kCompacted, kOfTheDead}) check_stream(name);
    queue::store::Verification found;
    demand(!queue::stream::verify_streams(disk_, &found) && found.sound() && found.missing() == 0,
           "the files are not sound");
  }

  Random random_;
  queue::store::FakeDisk disk_;
  SimClock clock_;
  Ledger ledger_;
  Plan plan_;
  std::map<Id, Sent> sent_;
  std::set<Id> confirmed_;
  std::map<QueueName, StreamBook> books_;
  std::vector<std::unique_ptr<StreamClient>> clients_;
  std::unique_ptr<Life> life_;
};

}  // namespace

void simulate_streams(std::uint64_t seed) {
  StreamSimulation(seed).run();
}

}  // namespace leveret::sim
