#include "exchange/types/deduplication.h"

#include <algorithm>
#include <atomic>
#include <gtest/gtest.h>
#include <limits>
#include <map>
#include <memory>
#include <rapidcheck/gtest.h>
#include <string>
#include <thread>
#include <vector>

#include "broker_words.h"
#include "exchange/types/deduplication_claims.h"

namespace leveret::exchange::deduplication_test {
namespace {

using protocol::FieldTableBuilder;
using testing::Routes;

class FakeClock final : public Clock {
 public:
  MonotonicMs now_ms() const override { return now; }
  std::int64_t wall_ms() const override { return now; }
  MonotonicMs now = 1000;
};

TEST(DeduplicationCache, AValueIsNewOnce) {
  const FakeClock clock;
  DeduplicationCache cache({.size = 10}, clock);
  EXPECT_TRUE(cache.enter("a", {}));
  EXPECT_TRUE(cache.enter("b", {}));
  EXPECT_FALSE(cache.enter("a", {}));
  EXPECT_TRUE(cache.contains("a"));
  EXPECT_FALSE(cache.contains("c"));
}

TEST(DeduplicationCache, TheOldestValueGoesWhenItIsFull) {
  const FakeClock clock;
  DeduplicationCache cache({.size = 2}, clock);
  cache.enter("a", {});
  cache.enter("b", {});
  EXPECT_FALSE(cache.enter("a", {})) << "does not become newer by that";
  cache.enter("c", {});
  EXPECT_FALSE(cache.contains("a"));
  EXPECT_TRUE(cache.contains("b"));
  EXPECT_TRUE(cache.contains("c"));
}

TEST(DeduplicationCache, AValueIsForgottenWhenItsTimeIsOver) {
  FakeClock clock;
  DeduplicationCache cache({.size = 10, .ttl_ms = 100}, clock);
  cache.enter("a", {});
  cache.enter("long", 500);
  cache.enter("never kept", 0);
  EXPECT_FALSE(cache.contains("never kept"));
  clock.now += 99;
  EXPECT_FALSE(cache.enter("a", {})) << "does not live longer by that";
  clock.now += 1;
  EXPECT_FALSE(cache.contains("a"));
  EXPECT_TRUE(cache.enter("a", {}));
  EXPECT_FALSE(cache.enter("long", {}));
}

TEST(DeduplicationCache, ExpiredValuesMakeRoomBeforeTheOldest) {
  FakeClock clock;
  DeduplicationCache cache({.size = 2}, clock);
  cache.enter("old", {});
  cache.enter("short", 10);
  clock.now += 10;
  cache.enter("new", {});
  EXPECT_TRUE(cache.contains("old"));
}

TEST(DeduplicationCache, ATimeWithoutEndDoesNotOverflow) {
  FakeClock clock;
  DeduplicationCache cache({.size = 2}, clock);
  cache.enter("a", std::numeric_limits<std::int64_t>::max());
  clock.now += 1'000'000'000'000;
  EXPECT_TRUE(cache.contains("a"));
}

TEST(DeduplicationCache, OfSeveralThreadsOneEntersAValue) {
  const FakeClock clock;
  constexpr int kValues = 2000;
  DeduplicationCache cache({.size = kValues}, clock);
  std::atomic<int> entered = 0;
  {
    std::vector<std::jthread> threads;
    for (int i = 0; i < 4; ++i) {
      threads.emplace_back([&] {
        for (int value = 0; value < kValues; ++value) {
          if (cache.enter(std::to_string(value), {})) ++entered;
        }
      });
    }
  }
  EXPECT_EQ(entered, kValues);
  EXPECT_EQ(cache.size(), static_cast<std::size_t>(kValues));
}

// The same in a vector, from the oldest value to the newest.
struct NaiveCache {
  struct Entry {
    std::string value;
    MonotonicMs until;
  };

  bool enter(const std::string& value, std::optional<std::int64_t> own_ttl, MonotonicMs now) {
    std::erase_if(entries, [&](const Entry& entry) { return entry.until <= now; });
    if (contains(value, now)) return false;
    const auto wanted = own_ttl ? own_ttl : ttl;
    if (wanted && *wanted <= 0) return true;
    if (entries.size() == size) entries.erase(entries.begin());
    entries.push_back({value, wanted ? now + *wanted : std::numeric_limits<MonotonicMs>::max()});
    return true;
  }
  bool contains(const std::string& value, MonotonicMs now) const {
    return std::any_of(entries.begin(), entries.end(), [&](const Entry& entry) {
      return entry.value == value && entry.until > now;
    });
  }

  std::size_t size;
  std::optional<std::int64_t> ttl;
  std::vector<Entry> entries = {};
};

RC_GTEST_PROP(DeduplicationCacheProperty, ItIsAListOfTheLatestValues, ()) {
  FakeClock clock;
  const auto size = *rc::gen::inRange<std::size_t>(1, 8);
  const auto ttl = *rc::gen::maybe(rc::gen::inRange<std::int64_t>(1, 20));
  const auto std_optional = [](const auto& maybe) {
    return maybe ? std::optional<std::int64_t>(*maybe) : std::nullopt;
  };
  DeduplicationCache cache({.size = size, .ttl_ms = std_optional(ttl)}, clock);
  NaiveCache naive{size, std_optional(ttl)};
  const auto steps = *rc::gen::container<std::vector<int>>(rc::gen::inRange(0, 4));
  for (const int step : steps) {
    clock.now += step;
    const std::string value(1, static_cast<char>('a' + *rc::gen::inRange(0, 12)));
    RC_ASSERT(cache.contains(value) == naive.contains(value, clock.now));
    const auto own = std_optional(*rc::gen::maybe(rc::gen::inRange<std::int64_t>(-1, 20)));
    RC_ASSERT(cache.enter(value, own) == naive.enter(value, own, clock.now));
    RC_ASSERT(cache.size() == naive.entries.size());
  }
}

RC_GTEST_PROP(DeduplicationClaimsProperty, OnlyAcceptedMessagesAreRemembered, ()) {
  const FakeClock clock;
  const auto size = *rc::gen::inRange<std::size_t>(1, 5);
  const auto cache =
      std::make_shared<DeduplicationCache>(config::DeduplicationSettings{.size = size}, clock);
  NaiveCache naive{size, std::nullopt};
  struct Open {
    std::unique_ptr<DeduplicationClaims> original;
    std::vector<std::unique_ptr<DeduplicationClaims>> duplicates;
  };
  std::map<std::string, Open> open;
  for (const int step : *rc::gen::container<std::vector<int>>(rc::gen::inRange(0, 5))) {
    const std::string value(1, static_cast<char>('a' + *rc::gen::inRange(0, 6)));
    const auto at = open.find(value);
    if (step < 2 || at == open.end()) {
      auto claims = std::make_unique<DeduplicationClaims>(value, std::nullopt);
      const bool is_new = at == open.end() && !naive.contains(value, clock.now);
      RC_ASSERT(claims->claim(cache) == is_new);
      RC_ASSERT(claims->is_duplicate() == !is_new);
      RC_ASSERT(claims->originals_accepted() == (at == open.end()));
      if (is_new) {
        open[value].original = std::move(claims);
      } else if (at != open.end()) {
        at->second.duplicates.push_back(std::move(claims));
      }
      continue;
    }
    const bool accepted = step == 2;
    if (step < 4) at->second.original->decide(accepted);
    at->second.original.reset();
    if (accepted) naive.enter(value, std::nullopt, clock.now);
    for (const auto& duplicate : at->second.duplicates)
      RC_ASSERT(duplicate->originals_accepted() == accepted);
    open.erase(at);
    RC_ASSERT(cache->size() == naive.entries.size());
  }
}

std::string header(std::string_view value) {
  return FieldTableBuilder().string("x-deduplication-header", value).take();
}

class Deduplication : public ::testing::Test {
 protected:
  Deduplication() {
    routes.queues({"q", "other", "spare"});
    put({});
    routes.bind(Routes::to_queue("d", "q", "k"));
  }

  void put(std::optional<std::string> alternate) {
    routes.builder.put_exchange({.name = "d",
                                 .type = ExchangeType::kMessageDeduplication,
                                 .alternate_exchange = std::move(alternate),
                                 .arguments = FieldTableBuilder().int32("x-cache-size", 5).take()});
  }
  std::string publish(const std::string& headers) {
    return accept("d", {.key = "k", .headers = headers});
  }
  // Routes a message that its queues then accept.
  std::string accept(std::string_view exchange, const Routes::Message& message) {
    std::string queues = routes.publish(exchange, message);
    if (const auto claims = routes.router.take_claims()) claims->decide(true);
    return queues;
  }

  Routes routes;
};

TEST_F(Deduplication, OnlyTheFirstOfAValueIsRoutedAndWhateverTheKey) {
  EXPECT_EQ(publish(header("a")), "q");
  EXPECT_EQ(accept("d", {.key = "odd", .headers = header("a")}), "");
  EXPECT_EQ(accept("d", {.key = "odd", .headers = header("b")}), "q");
  EXPECT_FALSE(routes.outcome.cacheable);
}

TEST_F(Deduplication, MessagesWithoutTheHeaderAlwaysPass) {
  EXPECT_EQ(publish(""), "q");
  EXPECT_EQ(publish(""), "q");
  EXPECT_FALSE(routes.outcome.cacheable);
}

TEST_F(Deduplication, BindingsAndSettingsMayChangeAndTheCacheStays) {
  publish(header("a"));
  routes.bind(Routes::to_queue("d", "other"));
  EXPECT_EQ(publish(header("a")), "");
  EXPECT_EQ(publish(header("b")), "other q");
  routes.exchange("ae", "fanout");
  put("ae");
  routes.bind(Routes::to_queue("ae", "spare"));
  EXPECT_EQ(publish(header("b")), "spare") << "a duplicate is a message without a route";
}

TEST_F(Deduplication, OlderSnapshotsShareTheCache) {
  const RouteSnapshotRef old = routes.builder.snapshot();
  routes.bind(Routes::to_queue("d", "other"));
  EXPECT_EQ(publish(header("a")), "other q");
  std::vector<QueueId> queues;
  const std::string headers = header("a");
  routes.router.route(
      *old, {.exchange = "d", .routing_key = "k", .headers = protocol::FieldTable(headers)},
      &queues);
  EXPECT_TRUE(queues.empty());
}

TEST_F(Deduplication, WithoutBindingsItRemembersNothing) {
  routes.exchange("ae", "fanout");
  put("ae");
  routes.bind(Routes::to_queue("ae", "spare"));
  routes.builder.unbind(Routes::to_queue("d", "q", "k"));
  EXPECT_EQ(publish(header("a")), "spare");
  routes.bind(Routes::to_queue("d", "q"));
  EXPECT_EQ(publish(header("a")), "q");
}

TEST_F(Deduplication, AProbeSeesDuplicatesAndEntersNothing) {
  const auto probe = [this](const std::string& headers) {
    std::vector<QueueId> queues;
    routes.router.route(*routes.builder.snapshot(),
                        {.exchange = "d",
                         .routing_key = "k",
                         .headers = protocol::FieldTable(headers),
                         .probe = true},
                        &queues);
    return queues.size();
  };
  EXPECT_EQ(probe(header("a")), 1u);
  EXPECT_EQ(publish(header("a")), "q");
  EXPECT_EQ(probe(header("a")), 0u);
}

TEST_F(Deduplication, AnExchangeThatIsDeclaredAnewHasSeenNothing) {
  publish(header("a"));
  routes.builder.remove_exchange("d");
  put({});
  routes.bind(Routes::to_queue("d", "q"));
  EXPECT_EQ(publish(header("a")), "q");
}

TEST_F(Deduplication, AMessageMaySayHowLongItIsRemembered) {
  const std::string at_once = header("a") + FieldTableBuilder().int32("x-cache-ttl", 0).take();
  EXPECT_EQ(publish(at_once), "q");
  EXPECT_EQ(publish(at_once), "q");
  const std::string odd = header("b") + FieldTableBuilder().string("x-cache-ttl", "0").take();
  EXPECT_EQ(publish(odd), "q");
  EXPECT_EQ(publish(odd), "") << "as long as the exchange says";
}

TEST_F(Deduplication, ADelayedExchangeMayRouteLikeIt) {
  const std::string arguments = FieldTableBuilder()
                                    .string("x-delayed-type", "x-message-deduplication")
                                    .int32("x-cache-size", 5)
                                    .take();
  routes.builder.put_exchange({.name = "late",
                               .type = ExchangeType::kDelayedMessage,
                               .arguments = arguments,
                               .delay_queue = QueueId{1, 1, 0}});
  routes.bind(Routes::to_queue("late", "q"));
  const std::string delayed = header("a") + FieldTableBuilder().int32("x-delay", 50).take();
  EXPECT_EQ(accept("late", {.key = "", .headers = delayed}), "other");
  EXPECT_EQ(accept("late", {.key = "", .headers = header("a")}), "q");
  EXPECT_EQ(accept("late", {.key = "", .headers = header("a")}), "");
}

}  // namespace
}  // namespace leveret::exchange::deduplication_test
