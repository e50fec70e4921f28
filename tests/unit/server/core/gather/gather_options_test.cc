#include "server/core/gather/gather_options.h"

#include <cmath>
#include <gtest/gtest.h>
#include <set>
#include <string>

#include "server/core/gather/gather_address.h"

namespace leveret::server::gather_options_test {
namespace {

using Headers = protocol::FieldTableBuilder;

std::string refusal_of(const Headers& headers) {
  GatherOptions options;
  const auto error = read_gather_options(protocol::FieldTable(headers.bytes()), &options);
  return error ? error->text : "";
}

GatherOptions options_of(const Headers& headers) {
  GatherOptions options;
  EXPECT_FALSE(read_gather_options(protocol::FieldTable(headers.bytes()), &options));
  return options;
}

TEST(GatherOptions, ANumberMayHaveAnyTypeThatClientsSend) {
  EXPECT_EQ(options_of(Headers().int32("x-gather", 3)).replies, 3U);
  EXPECT_EQ(options_of(Headers().string("x-gather", "3")).replies, 3U);
  EXPECT_EQ(options_of(Headers().real("x-gather", 3)).replies, 3U);
  EXPECT_EQ(options_of(Headers().string("x-gather", "all")).timeout_ms, 30000);
  EXPECT_EQ(options_of(Headers().int32("x-gather", 1).string("x-gather-timeout", "7")).timeout_ms,
            7);
}

TEST(GatherOptions, NumbersOutOfRangeAreRefused) {
  for (const double number : {0.0, -1.0, 1.5, 1e6 + 1, 1e300, std::nan("")})
    EXPECT_NE(refusal_of(Headers().real("x-gather", number)), "") << number;
  for (const char* text : {"", "ALL", "0", "-1", "2 ", "1000001", "99999999999999999999"})
    EXPECT_NE(refusal_of(Headers().string("x-gather", text)), "") << text;
  for (const std::int64_t ms : {0, -1, 86'400'001})
    EXPECT_NE(refusal_of(Headers().int32("x-gather", 1).int64("x-gather-timeout", ms)), "") << ms;
}

TEST(GatherOptions, BestIsMinOrMaxOfOneField) {
  const auto with_best = [](const std::string& text) {
    return Headers().string("x-gather", "all").string("x-gather-best", text);
  };
  for (const char* text : {"min(body.rate)", " MAX ( body.a[2].b ) ", "min(\"x-a)\")", "max(size)",
                           "max(properties.priority)"}) {
    EXPECT_EQ(refusal_of(with_best(text)), "") << text;
  }
  for (const char* text : {"", "min", "min(", "min()", "min(1)", "avg(a)", "min(a) b", "min(a + b)",
                           "min(a, b)", "min(body.a[*])", "min(a IS NULL OR b)", "min(NOT a)"}) {
    EXPECT_NE(refusal_of(with_best(text)), "") << text;
  }
  EXPECT_EQ(refusal_of(with_best("min(" + std::string(250, 'a') + ")")), "");
  EXPECT_NE(refusal_of(with_best("min(" + std::string(251, 'a') + ")")), "");
}

TEST(GatherOptions, OnlyGatherHeadersAreRemoved) {
  Headers all;
  all.nothing("a").int32("x-gather", 1).table("b", "").boolean("x-gather-complete", true);
  std::string kept;
  append_without_gather_headers(protocol::FieldTable(all.string("c", "d").bytes()), &kept);
  EXPECT_EQ(kept, Headers().nothing("a").table("b", "").string("c", "d").bytes());
}

TEST(GatherAddress, AddressesAreUniqueAndCanBeParsed) {
  GatherTokens tokens;
  std::set<GatherToken> drawn;
  std::string name;
  for (std::uint16_t i = 0; i < 300; ++i) {
    const GatherAddress address{static_cast<std::uint16_t>(UINT16_MAX - i * 219), tokens.next()};
    EXPECT_TRUE(drawn.insert(address.token).second);
    write_gather_address(address, &name);
    const auto parsed = parse_gather_address(name);
    ASSERT_TRUE(parsed) << name;
    EXPECT_EQ(parsed->loop, address.loop);
    EXPECT_EQ(parsed->token, address.token);
  }
  EXPECT_FALSE(parse_gather_address(name + "x"));
  EXPECT_FALSE(parse_gather_address(kGatherAddressPrefix));
}

}  // namespace
}  // namespace leveret::server::gather_options_test
