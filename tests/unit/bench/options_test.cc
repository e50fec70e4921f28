#include "server/tools/bench/options.h"

#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "protocol/base/command_line.h"

namespace leveret::bench::options_test {
namespace {

Options parse(std::vector<const char*> arguments) {
  arguments.insert(arguments.begin(), "leveret-bench");
  return parse_options(static_cast<int>(arguments.size()), arguments.data());
}

// What the user is told; "" if the arguments are fine.
std::string complaint(const std::vector<const char*>& arguments) {
  try {
    parse(arguments);
  } catch (const OptionError& error) {
    return error.what();
  }
  return "";
}

TEST(BenchOptions, EveryModeIsFoundByItsName) {
  for (const char* mode :
       {"throughput", "confirms", "latency", "fill", "drain", "fanout", "mixed", "connections",
        "queues", "connection-churn", "channel-churn", "declare-churn", "echo", "fdatasync"}) {
    EXPECT_STREQ(mode_name(parse({mode}).mode), mode);
    EXPECT_NE(std::string(help_text()).find(mode), std::string::npos) << mode;
  }
  EXPECT_EQ(parse({}).mode, Mode::kThroughput);
  EXPECT_EQ(complaint({"queue"}), "there is no mode 'queue'");
}

TEST(BenchOptions, ValuesFollowOrAreAssigned) {
  const Options options =
      parse({"queues", "--queues", "5", "--bindings=3", "--exchange-type", "topic", "--hold"});
  EXPECT_EQ(options.queues, 5u);
  EXPECT_EQ(options.bindings, 3u);
  EXPECT_EQ(options.exchange_type, "topic");
  EXPECT_TRUE(options.hold);
}

TEST(BenchOptions, WhatIsNotGivenIsLeftToTheMode) {
  const Options options = parse({"connection-churn"});
  EXPECT_FALSE(options.connections.has_value());
  EXPECT_FALSE(options.queues.has_value());
  EXPECT_FALSE(options.confirms.has_value());
  EXPECT_FALSE(options.hold);
  EXPECT_EQ(options.exchange_type, "direct");
}

TEST(BenchOptions, MistakesAreNamed) {
  EXPECT_EQ(complaint({"--port"}), "--port needs a value");
  EXPECT_EQ(complaint({"--port", "0"}), "--port: '0' is not a number from 1 to 65535");
  EXPECT_EQ(complaint({"--connections", "0"}),
            "--connections: '0' is not a number from 1 to 1000000");
  EXPECT_EQ(complaint({"--exchange-type", "headers"}),
            "--exchange-type: 'headers' is not one of direct, topic, fanout");
  EXPECT_EQ(complaint({"--ack", "all"}), "--ack: 'all' is not one of none, each, multiple");
  EXPECT_EQ(complaint({"--sise", "1"}), "there is no option '--sise'");
}

}  // namespace
}  // namespace leveret::bench::options_test
