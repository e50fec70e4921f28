#include "exchange/content/compressed_body.h"

#include <gtest/gtest.h>
#include <random>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>
#include <zlib.h>

#include "exchange/content/router_counters.h"
#include "protocol/properties.h"
#include "router_rig.h"

namespace leveret::exchange::compressed_body_test {
namespace {

using Inflated = CompressedBody::Result;
constexpr int kGzipWindow = MAX_WBITS + 16;

std::string packed(std::string text, int window_bits = kGzipWindow, int level = 6) {
  z_stream stream{};
  deflateInit2(&stream, level, Z_DEFLATED, window_bits, 1, Z_DEFAULT_STRATEGY);
  std::string out(text.size() * 2 + 100, '\0');
  stream.next_in = reinterpret_cast<Bytef*>(text.data());
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  EXPECT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

RC_GTEST_PROP(CompressedBody, GivesTheTextExactlyUpToTheLimit, (std::uint32_t seed)) {
  std::mt19937 random(seed);
  std::string text(random() % (random() % 10 == 0 ? 200'000 : 300), 'a');
  for (std::size_t i = 0; i < text.size(); i += 1 + random() % 20) text[i] = "bcd"[random() % 3];
  const int window_bits = std::array{kGzipWindow, MAX_WBITS, -MAX_WBITS}[random() % 3];
  const std::string data = packed(text, window_bits, static_cast<int>(random() % 4));
  static CompressedBody body;
  config::rule::WorkBudget budget;
  RC_ASSERT(body.decompress(data, text.size(), budget) == Inflated::kComplete);
  RC_ASSERT(body.text() == text);
  RC_ASSERT(text.empty() || body.decompress(data, text.size() - 1, budget) == Inflated::kTooLarge);
  RC_ASSERT(body.decompress(data.substr(0, random() % data.size()), text.size(), budget) ==
            Inflated::kInvalid);
  RC_ASSERT(body.decompress(data + "x", text.size(), budget) == Inflated::kInvalid);
  RC_ASSERT(!budget.exceeded());
}

TEST(CompressedBody, ReadsAllMembersOfAGzipFile) {
  CompressedBody body;
  config::rule::WorkBudget budget;
  ASSERT_EQ(body.decompress(packed("ab") + packed("") + packed("c"), 3, budget),
            Inflated::kComplete);
  EXPECT_EQ(body.text(), "abc");
}

TEST(CompressedBody, StopsAtTheWorkLimitAlsoWithoutOutput) {
  std::string empty_blocks;
  for (int i = 0; i < 10'000; ++i) empty_blocks += std::string("\0\0\0\xFF\xFF", 5);
  for (const std::string& data : {empty_blocks, packed(std::string(2'000'000, 'a'))}) {
    config::rule::WorkBudget budget(200'000);
    EXPECT_EQ(CompressedBody().decompress(data, 16 << 20, budget), Inflated::kInvalid);
    EXPECT_TRUE(budget.exceeded());
    EXPECT_LT(budget.spent(), 400'000u);
  }
}

TEST(CompressedBody, EachRouterOnTheWayAppliesItsOwnSettings) {
  const std::string text = R"({"tags": ["vip"], "pad": ")" + std::string(1000, ' ') + "\"}";
  const std::vector<config::RouterSettings> chain{{.body_bytes_max = 100, .decompresses = true},
                                                  {.body_bytes_max = 2000, .decompresses = true},
                                                  {.body_bytes_max = 2000},
                                                  {.body_bytes_max = 2000, .decompresses = true},
                                                  {.body_bytes_max = 100, .decompresses = true}};
  RouterRig rig;
  const auto counters = std::make_shared<RouterCounters>();
  std::string source = "r";
  for (int i = 0; i < 5; ++i) {
    const std::string name = "step" + std::to_string(i);
    rig.routes.put_exchange({.name = name,
                             .type = ExchangeType::kRouter,
                             .router = chain[static_cast<std::size_t>(i)],
                             .counters = counters});
    rig.routes.bind({.source = source, .destination = name, .to_exchange = true});
    Binding binding = RouterRig::binding(i, "'vip' IN body.tags AND LENGTH(body) > 1000");
    source = binding.source = name;
    rig.routes.bind(binding);
  }
  const auto route = [&](std::string_view encoding, const std::string& body) {
    protocol::BasicProperties properties;
    properties.content_encoding = encoding;
    const std::string encoded = protocol::encode_properties(properties);
    std::vector<QueueId> queues;
    rig.router.route(*rig.routes.snapshot(), {.exchange = "r", .properties = encoded, .body = body},
                     &queues);
    std::string names;
    for (const QueueId& id : queues) names += std::to_string(id.index);
    return names;
  };
  EXPECT_EQ(route("GZIP", packed(text)), "13");
  EXPECT_EQ(counters->bodies_too_large, 2u);
  EXPECT_EQ(route("deflate", packed(text, MAX_WBITS)), "13");
  EXPECT_EQ(route("utf-8", text), "123");
  EXPECT_EQ(route("gzip", text), "2");
  EXPECT_EQ(route("br", packed(text)), "");
}

}  // namespace
}  // namespace leveret::exchange::compressed_body_test
