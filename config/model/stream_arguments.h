#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "config/model/arguments.h"
#include "config/rule/expression.h"

namespace leveret::config {

// "7D", "90s": a number above 0, and one of Y, M, D, h, m and s. Milliseconds, of a century at
// most.
std::optional<std::int64_t> parse_stream_interval(std::string_view text);

// Where a consumer of a stream begins, and what it wants of it.
struct StreamReading {
  enum class Start : std::uint8_t {
    kNext,
    kLast,
    kOffset,  // `at`
    kTime,    // `at` is milliseconds since 1970
    kAge,     // `at` is milliseconds before now
    kResume,  // where its tag has left off
  };
  Start start = Start::kNext;
  std::int64_t at = 0;
  std::set<std::string, std::less<>> filter =
      {};  // values of x-stream-filter-value; empty: no filter
  bool match_unfiltered = false;
  std::shared_ptr<const rule::Expression> rule = {};
};

// Of the arguments of basic.consume. Errors are 406.
std::optional<protocol::AmqpError> parse_stream_reading(const ObjectName& stream,
                                                        protocol::FieldTable arguments,
                                                        StreamReading* out);

// 540. `what`: "basic.get", for example.
protocol::AmqpError not_for_streams(const ObjectName& stream, std::string_view what);
// Empty: a stream takes a consumer on these terms.
std::optional<protocol::AmqpError> check_stream_credit(const ObjectName& stream,
                                                       std::uint16_t prefetch,
                                                       std::uint16_t global_prefetch, bool no_ack);

}  // namespace leveret::config
