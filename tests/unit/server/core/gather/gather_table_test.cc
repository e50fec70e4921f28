#include "server/core/gather/gather_table.h"

#include <algorithm>
#include <gtest/gtest.h>
#include <map>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "protocol/properties.h"

namespace leveret::server::gather_table_test {
namespace {

using protocol::FieldTable;
using protocol::FieldTableBuilder;

constexpr GatherLimits kWideLimits{.gathers = 1000, .bytes = 1 << 20, .answer_bytes = 1 << 20};

queue::MessageRef reply_with(std::string_view body, const protocol::BasicProperties& all = {}) {
  const std::string properties = protocol::encode_properties(all);
  return queue::Message::create({"", "address", properties, body.size()}, body);
}

// What a requester sees of an answer.
struct SeenAnswer {
  std::string correlation_id;
  std::int64_t expected = 0;
  std::int64_t received = 0;
  bool complete = false;
  std::string body;

  bool operator==(const SeenAnswer&) const = default;
};

std::ostream& operator<<(std::ostream& out, const SeenAnswer& answer) {
  return out << answer.correlation_id << ": " << answer.received << " of " << answer.expected
             << (answer.complete ? ", complete " : ", incomplete ") << answer.body;
}

SeenAnswer seen(const GatherAnswer& answer) {
  protocol::BasicProperties properties;
  protocol::parse_properties(answer.message->properties(), &properties);
  const FieldTable headers = *properties.headers;
  return {std::string(*properties.correlation_id), *headers.find("x-gather-expected")->integer(),
          *headers.find("x-gather-received")->integer(),
          *headers.find("x-gather-complete")->boolean(), std::string(answer.message->body())};
}

struct GatherRig {
  explicit GatherRig(const GatherLimits& limits = kWideLimits) { table.set_limits(limits); }

  GatherPtr reserve(const std::string& id, const std::string& mode, const std::string& best = "",
                    std::int64_t timeout_ms = 100) {
    FieldTableBuilder headers;
    headers.string("x-gather", mode).int64("x-gather-timeout", timeout_ms);
    if (!best.empty()) headers.string("x-gather-best", best);
    GatherRequest request;
    EXPECT_FALSE(read_gather_options(FieldTable(headers.bytes()), &request.options));
    request.token = token_of[id] = tokens.next();
    request.requester = std::make_shared<GatherRequester>(GatherRequester{"/", id});
    request.correlation_id = id;
    return table.reserve(std::move(request));
  }
  std::optional<GatherAnswer> reply(const std::string& id, const queue::MessageRef& message) {
    return table.add_reply(token_of[id], "/", message);
  }

  std::shared_ptr<GatherUsage> usage = std::make_shared<GatherUsage>();
  GatherTable table{usage};
  GatherTokens tokens;
  std::map<std::string, GatherToken> token_of;
};

// Keeps every reply, and computes the answer only at the end.
struct NaiveGather {
  std::string id;
  std::string mode;
  std::string best;
  std::size_t expected = 0;
  MonotonicMs deadline = 0;
  std::vector<std::pair<std::optional<int>, std::string>> replies = {};  // rate and body

  std::string body() const {
    if (mode != "first" && best.empty()) {
      std::string elements;
      for (const auto& [rate, text] : replies)
        elements += (elements.empty() ? "" : ",") + (R"({"properties":{},"body":)" + text + "}");
      return "[" + elements + "]";
    }
    auto sorted = replies;
    const int sign = best.starts_with("max") ? -1 : 1;
    std::stable_sort(sorted.begin(), sorted.end(), [sign](const auto& a, const auto& b) {
      return (a.first ? sign * *a.first : INT32_MAX) < (b.first ? sign * *b.first : INT32_MAX);
    });
    return sorted.empty() ? "" : sorted.front().second;
  }
  SeenAnswer answer() const {
    return {id, static_cast<std::int64_t>(expected), static_cast<std::int64_t>(replies.size()),
            replies.size() == expected, body()};
  }
};

int pick_below(int end) {
  return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange(0, end));
}

RC_GTEST_PROP(GatherTable, AnswersAsANaiveModelDoes, ()) {
  const std::size_t gathers_max = 1 + static_cast<std::size_t>(pick_below(6));
  GatherRig rig({.gathers = gathers_max, .bytes = 1 << 20, .answer_bytes = 1 << 20});
  std::vector<NaiveGather> open;
  GatherCounts counts;
  MonotonicMs now = 0;
  int requests = 0;
  const auto recent_id = [&] { return std::to_string(requests - pick_below(4)); };

  for (int step = *rc::gen::inRange(1, 120); step > 0; --step) {
    const int action = pick_below(12);
    if (action < 3) {
      NaiveGather gather{std::to_string(++requests),
                         *rc::gen::element<std::string>("all", "first", "1", "2", "4"),
                         *rc::gen::element<std::string>("", "", "min(body.r)", "max(body.r)")};
      if (gather.mode == "first") gather.best.clear();
      const int timeout_ms = 1 + pick_below(30);
      GatherPtr reserved = rig.reserve(gather.id, gather.mode, gather.best, timeout_ms);
      RC_ASSERT((reserved != nullptr) == (open.size() < gathers_max));
      counts.refused += reserved == nullptr ? 1 : 0;
      // No queue stands for an unroutable request or a rollback.
      const auto queues = static_cast<std::size_t>(pick_below(4));
      if (reserved == nullptr || queues == 0) continue;
      rig.table.open(std::move(reserved), queues, now);
      gather.expected = gather.mode == "all"     ? queues
                        : gather.mode == "first" ? 1
                                                 : std::stoul(gather.mode);
      gather.deadline = now + timeout_ms;
      open.push_back(gather);
      ++counts.started;
    } else if (action < 9) {
      const std::string id = recent_id();
      std::optional<int> rate;
      if (pick_below(5) > 0) rate = pick_below(5) - 2;
      const std::string body =
          "{\"n\":" + std::to_string(step) + (rate ? ",\"r\":" + std::to_string(*rate) : "") + "}";
      const auto answer = rig.reply(id, reply_with(body));
      const auto at = std::find_if(open.begin(), open.end(), [&](auto& it) { return it.id == id; });
      if (at == open.end()) {
        ++counts.late_replies;
        RC_ASSERT(!answer);
        continue;
      }
      at->replies.emplace_back(rate, body);
      RC_ASSERT(answer.has_value() == (at->replies.size() == at->expected));
      if (!answer) continue;
      RC_ASSERT(seen(*answer) == at->answer());
      RC_ASSERT(answer->message->routing_key() == id);
      open.erase(at);
      ++counts.completed;
    } else if (action < 11) {
      now += pick_below(10);
      std::stable_sort(open.begin(), open.end(),
                       [](const auto& a, const auto& b) { return a.deadline < b.deadline; });
      for (; !open.empty() && open.front().deadline <= now; open.erase(open.begin())) {
        const auto answer = rig.table.expire_one(now);
        RC_ASSERT(answer.has_value());
        RC_ASSERT(seen(*answer) == open.front().answer());
        ++counts.timed_out;
      }
      RC_ASSERT(!rig.table.expire_one(now));
      RC_ASSERT(rig.table.next_deadline().value_or(-1) ==
                (open.empty() ? -1 : open.front().deadline));
    } else {
      const std::string id = recent_id();
      // One gather at a time reaches all of them, because the table checks them in rotation.
      for (std::size_t i = 0; i < open.size(); ++i)
        rig.table.drop_abandoned(1, [&](GatherRequester& it) { return it.reply_to == id; });
      counts.abandoned += std::erase_if(open, [&](const auto& it) { return it.id == id; });
    }
  }
  const GatherCounts got = rig.table.counts();
  RC_ASSERT(got.open == open.size());
  RC_ASSERT(got.started == counts.started);
  RC_ASSERT(got.completed == counts.completed);
  RC_ASSERT(got.timed_out == counts.timed_out);
  RC_ASSERT(got.abandoned == counts.abandoned);
  RC_ASSERT(got.refused == counts.refused);
  RC_ASSERT(got.late_replies == counts.late_replies);
  rig.table.drop_abandoned(open.size(), [](GatherRequester&) { return true; });
  RC_ASSERT(rig.usage->gathers.load() + rig.usage->bytes.load() == 0U);
}

RC_GTEST_PROP(GatherTable, StaysWithinItsLimitsAndAnswersEachGatherOnce, ()) {
  constexpr GatherLimits kLimits{.gathers = 100, .bytes = 8000, .answer_bytes = 3000};
  GatherRig rig(kLimits);
  std::map<std::string, int> answers;
  const auto note = [&](const std::optional<GatherAnswer>& answer) {
    if (!answer) return false;
    RC_ASSERT(answer->message->body_size() <= kLimits.answer_bytes);
    ++answers.at(seen(*answer).correlation_id);
    return true;
  };
  int requests = 0;
  for (int step = *rc::gen::inRange(1, 80); step > 0; --step) {
    if (pick_below(3) == 0) {
      const std::string id = std::to_string(++requests);
      if (GatherPtr gather = rig.reserve(id, "5", pick_below(2) == 0 ? "" : "max(size)")) {
        rig.table.open(std::move(gather), 1, 0);
        answers[id] = 0;
      }
    } else {
      const std::string body(static_cast<std::size_t>(pick_below(1500)),
                             *rc::gen::element('a', '\x01', '\xFF'));
      note(rig.reply(std::to_string(requests - pick_below(6)), reply_with(body)));
    }
    RC_ASSERT(rig.usage->bytes.load() <= kLimits.bytes);
  }
  while (note(rig.table.expire_one(100))) {
  }
  for (const auto& [id, count] : answers) RC_ASSERT(count == 1);
  const GatherCounts counts = rig.table.counts();
  RC_ASSERT(counts.completed + counts.timed_out + counts.truncated == answers.size());
  RC_ASSERT(counts.memory_bytes == 0U);
}

TEST(GatherTable, TablesShareTheirLimits) {
  GatherRig rig({.gathers = 1, .bytes = 10000, .answer_bytes = 10000});
  GatherTable other(rig.usage);
  other.set_limits({.gathers = 1, .bytes = 10000, .answer_bytes = 10000});
  const auto request = [] {
    GatherRequest result;
    result.requester = std::make_shared<GatherRequester>();
    return result;
  };
  GatherPtr held = rig.reserve("a", "all");
  EXPECT_EQ(other.reserve(request()), nullptr);
  held.reset();
  EXPECT_NE(other.reserve(request()), nullptr);
}

TEST(GatherTable, EachVhostKeepsItsShareOfBothLimitsOnAllLoops) {
  for (const GatherLimits limits : {GatherLimits{120, 1 << 20}, GatherLimits{1000, 120'000}}) {
    GatherRig rig(limits);
    GatherTable other(rig.usage);
    other.set_limits(limits);
    std::vector<GatherPtr> held;
    const auto fill = [&held](GatherTable& table, const char* vhost) {
      for (int count = 0;; ++count) {
        GatherRequest request;
        request.requester = std::make_shared<GatherRequester>(GatherRequester{vhost, ""});
        if (!held.emplace_back(table.reserve(std::move(request), 3))) return count;
      }
    };
    EXPECT_GE(fill(rig.table, "a"), 100);
    EXPECT_EQ(fill(other, "a"), 0);
    EXPECT_GE(fill(other, "b"), 10);
    EXPECT_GE(fill(rig.table, "c"), 10);
    EXPECT_LE(rig.usage->gathers.load(), limits.gathers);
    EXPECT_LE(rig.usage->bytes.load(), limits.bytes);
    held.clear();
    EXPECT_GE(fill(other, "c"), 100);
    EXPECT_GE(fill(other, "a"), 10);
  }
}

TEST(GatherTable, AReplyFromAnotherVhostDoesNotCount) {
  GatherRig rig;
  rig.table.open(rig.reserve("a", "first"), 1, 0);
  EXPECT_FALSE(rig.table.is_open(rig.token_of["a"], "other"));
  EXPECT_FALSE(rig.table.add_reply(rig.token_of["a"], "other", reply_with("x")));
  EXPECT_TRUE(rig.table.is_open(rig.token_of["a"], "/"));
}

std::string best_of(const std::string& best, const std::vector<std::string>& values) {
  GatherRig rig;
  rig.table.open(rig.reserve("a", "all", best), values.size(), 0);
  std::optional<GatherAnswer> answer;
  for (const std::string& value : values) answer = rig.reply("a", reply_with("[" + value + "]"));
  const std::string_view body = answer->message->body();
  return std::string(body.substr(1, body.size() - 2));
}

TEST(GatherTable, NumbersAreBetterThanTextAndTextIsBetterThanNoValue) {
  EXPECT_EQ(best_of("min(body[0])", {"null", "\"n/a\"", "7", "6.5", "true"}), "6.5");
  EXPECT_EQ(best_of("max(body[0])", {"\"n/a\"", "-7", "{}"}), "-7");
  EXPECT_EQ(best_of("max(body[0])", {"\"9\"", "\"10.5\"", "10", "\"inf\""}), "\"10.5\"");
  EXPECT_EQ(best_of("min(body[0])", {"", "\"2031-02-01\"", "\"2030-12-24\""}), "\"2030-12-24\"");
  EXPECT_EQ(best_of("max(body[0])", {"9007199254740992", "9007199254740993"}), "9007199254740993");
  EXPECT_EQ(best_of("min(body[0])", {"false", "null"}), "false");
}

}  // namespace
}  // namespace leveret::server::gather_table_test
