#include "server/runtime/process/repeat_limit.h"

#include <gtest/gtest.h>
#include <memory>
#include <spdlog/sinks/ostream_sink.h>
#include <sstream>

namespace leveret::server::repeat_limit_test {
namespace {

TEST(RepeatLimit, LinesThatDifferOnlyInAFileOfTheStoreAreRepeats) {
  std::ostringstream output;
  const auto sink = std::make_shared<spdlog::sinks::ostream_sink_st>(output);
  sink->set_pattern("%v");
  RepeatLimit limit(sink);
  limit.set_most(1);
  const auto now = spdlog::log_clock::now();
  for (const char* text : {"segment-01-9c142d4f56e2cb48.log", "segment-02-86407bce6b389b56.log",
                           "queue dead", "queue feed"})
    limit.log({now, {}, "store", spdlog::level::warn, text});
  EXPECT_EQ(output.str(), "segment-01-9c142d4f56e2cb48.log\nqueue dead\nqueue feed\n");
}

}  // namespace
}  // namespace leveret::server::repeat_limit_test
