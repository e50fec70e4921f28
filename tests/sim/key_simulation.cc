// Stored deduplication keys through several lives of a broker, with publishers that resend.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "exchange/types/deduplication_claims.h"
#include "protocol/properties.h"
#include "queue/store/checks/verify.h"
#include "server/core/queues/publish/deduplicated_publish.h"
#include "server/core/queues/publish/stored_keys.h"
#include "tests/sim/bodies.h"
#include "tests/sim/life.h"
#include "tests/sim/seeds.h"
#include "tests/sim/trace.h"

namespace leveret::sim {
namespace {

class KeySimulation final : public server::Receiver {
 public:
  explicit KeySimulation(std::uint64_t seed)
      : random_(seed), disk_(seed), plan_(draw_plan(random_)), size_(pick(4) == 0 ? 8 : 10'000) {
    plan_.keeps_books = false;
    plan_.queues.clear();
    new_cache();
    for (QueueName name = kKept; name <= kDying; ++name)
      plan_.queues.push_back({true, pick(plan_.loops), settings_of(name), {kDead - 1}, name});
  }

  void run() {
    for (int lives = 3; lives > 0; --lives) {
      bool has_power = pick(2) == 0;
      try {
        if (!has_power) disk_.crash_after(1 + pick(200));
        start();
        if (pick(6) == 0) disk_.set_refusals(10);
        for (auto steps = pick(250); steps > 0 && !life_->failed(); --steps) step();
      } catch (const queue::store::PowerCut&) {
        has_power = false;
      }
      stop(has_power);
    }
    start();
    resend_everything();
    stop(true);
    clock_.advance(kShortMs);
    start();
    check_end();
  }

  // For the consumer of kAutoAck.
  Taken deliver(const queue::Effect& delivery) override {
    const std::size_t number = attempts_.at(*read_body(delivery.message->body())).value;
    require(!cache_has_room() || cache_->contains(cached_as(number)),
            "a message is delivered before its key is written", number);
    return Taken::kYes;
  }

 private:
  enum Name : QueueName {
    kKept = 1,
    kTwin,
    kStream,
    kConsumed,
    kAutoAck,
    kFull,
    kDelays,
    kDeduplicates,
    kDead,
    kKeys,
    kDying,
  };
  static constexpr std::int64_t kShortMs = 3000;

  // One deduplication value. Each attempt to publish it has an id of its own.
  struct Value {
    // The first queue shows whether the message is stored.
    std::vector<QueueName> queues;
    bool is_short = false;  // its key expires
    std::int64_t first_sent_ms = 0;
    bool confirmed = false;
    bool may_have_key = false;  // an attempt was not bound to be refused
  };
  struct Attempt {
    std::size_t value = 0;
    bool doomed = false;  // it also goes to the queue that refuses everything
    bool duplicate = false;
    bool refused = false;
    std::uint32_t outcomes = 0;
  };

  std::size_t pick(std::size_t count) { return random_() % count; }
  server::QueueHost& host(QueueName name) { return life_->clients(name)->host(); }
  static void require(bool holds, const char* what, std::size_t value) {
    if (!holds) throw Violation("keys: " + std::string(what) + ": " + std::to_string(value));
  }
  // As protocol::deduplication_value() spells a string.
  static std::string cached_as(std::size_t value) { return "S" + std::to_string(value); }
  bool cache_has_room() const { return values_.size() <= size_; }

  config::QueueSettings settings_of(QueueName name) {
    if (name == kKeys) return server::key_queue_settings(*cache_);
    config::QueueSettings settings;
    if (name == kStream) settings.type = config::QueueType::kStream;
    if (name == kFull) {
      settings.max_length = 0;
      settings.overflow = config::Overflow::kRejectPublish;
    }
    if (name == kDying) {
      settings.message_ttl_ms = 0;
      settings.dead_letter_exchange = "dead";
    }
    settings.delays = name == kDelays;
    settings.deduplicates = name == kDeduplicates;
    return settings;
  }

  void new_cache() {
    cache_ = std::make_shared<exchange::DeduplicationCache>(
        config::DeduplicationSettings{.size = size_}, clock_);
  }

  void start() {
    clock_.boot(static_cast<MonotonicMs>(pick(1'000'000)));
    life_ = std::make_unique<Life>(disk_, clock_, random_, ledger_, plan_);
    new_cache();
    server::restore_keys(life_->store(), kKeys, clock_.now_ms(), cache_.get());
    check_recovered();
    for (std::size_t i = 0; i < plan_.loops; ++i) {
      life_->loop(i).on_mail<server::PublishedMail>(
          [this](const server::PublishedMail& mail) { answer(mail.publish_seq, mail.accepted); });
    }
    // Routes need the queues, and nothing may expire before they are there.
    for (const QueuePlan& queue : plan_.queues) {
      life_->turn(queue.loop, [&] {
        life_->add_queue(queue);
        if (queue.name == kDying) life_->publish_routes();
      });
    }
    for (std::size_t i = 0; i < plan_.loops; ++i) life_->turn(i, nullptr);
    cache_->set_key_queue(host(kKeys).id());
    life_->store().drop_unclaimed();
    server::Consumer consumer;
    consumer.to.loop = host(kAutoAck).id().loop;
    consumer.terms.no_ack = true;
    life_->turn(consumer.to.loop, [&] { host(kAutoAck).consume(consumer, this, 0); });
  }

  void stop(bool has_power) {
    trace(has_power ? "keys: kill" : "keys: power cut");
    has_power ? disk_.kill() : disk_.crash(random_);
    life_.reset();
    disk_.clear_faults();
  }

  void check_recovered() {
    std::map<QueueName, std::map<std::size_t, int>> copies;
    for (const QueueName name : {kKept, kTwin, kDelays, kDeduplicates, kDead, kDying}) {
      life_->store().visit_restored(name, [&](const queue::Entry& entry) {
        const Attempt& attempt = attempts_.at(*read_body(entry.message->body()));
        if (!attempt.doomed) ++copies[name == kDead ? QueueName{kDying} : name][attempt.value];
      });
    }
    for (std::size_t number = 0; number < values_.size(); ++number) {
      const Value& value = values_[number];
      const QueueName first = value.queues.front();
      const bool has_key = cache_->contains(cached_as(number));
      const int stored = copies[first][number];
      require(!has_key || value.may_have_key, "a refused message has left a key", number);
      if (first != kConsumed && first != kAutoAck && first != kStream) {
        require(stored > 0 || !has_key, "a key is stored without its message", number);
        require(stored > 0 || !value.confirmed, "a confirmed message is lost", number);
      }
      // There the key may follow its message in another record.
      if (!cache_has_room() || first == kDeduplicates) continue;
      const bool may_have_expired =
          value.is_short && clock_.wall_ms() - value.first_sent_ms >= kShortMs;
      require(has_key || !value.confirmed || may_have_expired, "a key is lost", number);
      if (first != kKept && first != kDelays) continue;
      require(stored == (has_key ? 1 : 0), "a message is stored twice or without its key", number);
      require(copies[kTwin][number] == (value.queues.size() > 1 ? stored : 0),
              "a fan-out is there by half", number);
    }
  }

  std::size_t new_value() {
    const std::vector<std::vector<QueueName>> routes = {{kKept},
                                                        {kKept, kTwin, kConsumed},
                                                        {kKept, kTwin, kStream},
                                                        {kStream},
                                                        {kConsumed},
                                                        {kConsumed},
                                                        {kDeduplicates, kConsumed},
                                                        {kDelays},
                                                        {kDying},
                                                        {kAutoAck}};
    Value& value = values_.emplace_back();
    value.queues = routes[pick(routes.size())];
    value.is_short = value.queues.front() == kConsumed && pick(2) == 0;
    value.first_sent_ms = clock_.wall_ms();
    return values_.size() - 1;
  }

  queue::MessageRef message_for(Id id, std::size_t number) {
    const Value& value = values_[number];
    protocol::FieldTableBuilder builder;
    builder.string("x-deduplication-header", std::to_string(number)).int32("x-delay", INT32_MAX);
    if (value.is_short) builder.int64("x-cache-ttl", kShortMs);
    const std::string headers = builder.take();
    protocol::BasicProperties properties;
    properties.headers = protocol::FieldTable(headers);
    const std::string encoded = protocol::encode_properties(properties);
    queue::Message::Parts parts;
    parts.properties = encoded;
    // A stream stores transient messages, too. A key must not expire with its message.
    parts.persistent = value.queues.front() != kStream;
    if (value.queues.front() == kConsumed) parts.expiration_ms = 50;
    const std::string body = make_body(id, kBodyMin + pick(600));
    parts.body_size = body.size();
    return queue::Message::create(parts, body);
  }

  // Within a turn of that loop. It does what a client's publish to the exchange does.
  void publish(std::size_t loop, std::size_t number, bool doomed) {
    Value& value = values_[number];
    const Id id = attempts_.size() + 1;
    const auto claims = std::make_shared<exchange::DeduplicationClaims>(
        cached_as(number), value.is_short ? std::optional(kShortMs) : std::nullopt);
    std::vector<QueueId> queues;
    if (claims->claim(cache_)) {
      for (const QueueName name : value.queues) queues.push_back(host(name).id());
      if (doomed) queues.push_back(host(kFull).id());
      value.may_have_key |= !doomed;
    }
    trace("  loop %zu publishes value %zu as message %lu to %zu queues%s", loop, number, id,
          queues.size(), doomed ? ", doomed" : "");
    attempts_[id] = {number, doomed && !queues.empty(), queues.empty()};
    server::ChannelAddress from;
    from.loop = static_cast<std::uint16_t>(loop);
    const server::Published published = server::publish_deduplicated(
        life_->loop(loop), from, id, message_for(id, number), queues, nullptr, claims);
    attempts_[id].outcomes += published.outcomes + 1;
    answer(id, !published.refused);
  }

  // A copy that reaches the deduplicating queue without passing the exchange.
  void publish_past_exchange(std::size_t loop, std::size_t number) {
    const Id id = attempts_.size() + 1;
    attempts_[id] = {number};
    server::ChannelAddress from;
    from.loop = static_cast<std::uint16_t>(loop);
    server::publish_to_queues(life_->loop(loop), from, 0, message_for(id, number),
                              {host(kDeduplicates).id(), host(kConsumed).id()});
  }

  void answer(Id id, bool accepted) {
    if (id == 0) return;
    Attempt& attempt = attempts_.at(id);
    attempt.refused |= !accepted;
    if (--attempt.outcomes > 0 || attempt.refused) return;
    trace("  message %lu confirmed", id);
    require(!attempt.doomed, "a refused message is confirmed", attempt.value);
    require(values_[attempt.value].may_have_key, "the duplicate of a refused message is confirmed",
            attempt.value);
    values_[attempt.value].confirmed = true;
  }

  void publish_any(std::size_t loop) {
    const std::size_t recent = std::min<std::size_t>(values_.size(), pick(3) == 0 ? 1000 : 2);
    const bool resends = recent > 0 && pick(2) == 0;
    const std::size_t number = resends ? values_.size() - 1 - pick(recent) : new_value();
    const QueueName first = values_[number].queues.front();
    if (first == kDeduplicates && pick(2) == 0) publish_past_exchange(loop, number);
    // The copies of a refused message could not be told apart in the other queues.
    const bool may_refuse = (first == kKept || first == kConsumed) && !goes_to_stream(number);
    publish(loop, number, may_refuse && pick(3) == 0);
  }

  bool goes_to_stream(std::size_t number) const { return values_[number].queues.back() == kStream; }

  void step() {
    const std::size_t dice = pick(100);
    const std::size_t loop = pick(plan_.loops);
    if (dice < 25) {
      life_->turn(loop, [&] { publish_any(loop); });
    } else if (dice < 28) {
      life_->turn(host(kConsumed).id().loop, [&] { host(kConsumed).purge([](std::uint64_t) {}); });
    } else if (dice < 32) {
      server::QueueHost& paged = host(pick(3) == 0 ? kKept : kKeys);
      life_->turn(paged.id().loop, [&] { paged.page_out(1 + pick(5000), plan_.page_sizes); });
    } else if (dice < 35) {
      life_->store().save_state(true);
    } else if (dice < 52) {
      life_->worker().run_one();
    } else if (dice < 60) {
      life_->sync();
    } else if (dice < 63) {
      clock_.advance(static_cast<std::int64_t>(pick(1200)));
    } else {
      life_->turn(loop, nullptr);
    }
  }

  void resend_everything() {
    for (std::size_t number = 0; number < values_.size(); ++number) {
      values_[number].confirmed = false;
      const std::size_t loop = pick(plan_.loops);
      life_->turn(loop, [&] { publish(loop, number, false); });
    }
    life_->settle_down();
    for (std::size_t number = 0; number < values_.size(); ++number)
      require(values_[number].confirmed, "a resend is not confirmed", number);
  }

  void check_end() {
    // A broker does this at each start. Without any saved state, verify() needs journal file 1.
    life_->store().save_state(true);
    life_->settle_down();
    std::size_t streamed = 0;
    for (std::size_t number = 0; number < values_.size(); ++number) {
      streamed += goes_to_stream(number) ? 1 : 0;
      require(!values_[number].is_short || !cache_->contains(cached_as(number)),
              "a key outlives its time", number);
    }
    const std::size_t in_stream = host(kStream).counts().ready;
    require(cache_has_room() ? in_stream == streamed : in_stream >= streamed,
            "the stream has a wrong number of messages", in_stream);
    const std::size_t keys = host(kKeys).counts().ready;
    require(keys <= size_, "too many keys are stored", keys);
    stop(true);
    const auto verified = queue::store::verify(disk_, {});
    require(verified && !verified->refusal, "the files cannot be verified", 0);
    for (const queue::store::Damage& damage : verified->damages)
      require(false, (damage.file + ", " + damage.what + ", offset").c_str(), damage.offset);
  }

  Random random_;
  queue::store::FakeDisk disk_;
  SimClock clock_;
  Ledger ledger_;
  Plan plan_;
  const std::size_t size_;
  std::shared_ptr<exchange::DeduplicationCache> cache_;
  std::vector<Value> values_;
  std::map<Id, Attempt> attempts_;
  std::unique_ptr<Life> life_;
};

TEST(Simulation, OfStoredKeysLosesAndRepeatsNothing) {
  run_seeds("LEVERET_SIM_KEY_SEEDS", 300, [](std::uint64_t seed) { KeySimulation(seed).run(); });
}

}  // namespace
}  // namespace leveret::sim
