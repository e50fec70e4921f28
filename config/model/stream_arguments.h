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

// Reads an interval such as "7D" or "90s": a positive number and one of Y, M, D, h, m and s.
// Returns milliseconds, at most a century.
std::optional<std::int64_t> parse_stream_interval(std::string_view text);

// The start position and the filter of a stream consumer.
struct StreamReading {
  enum class Start : std::uint8_t {
    kNext,
    kLast,
    kOffset,  // `at`
    kTime,    // `at` is milliseconds since 1970
    kAge,     // `at` is milliseconds before now
    kResume,  // the stored position of its consumer tag
  };
  Start start = Start::kNext;
  std::int64_t at = 0;
  std::set<std::string, std::less<>> filter =
      {};  // values of x-stream-filter-value; empty: no filter
  bool match_unfiltered = false;
  std::shared_ptr<const rule::Expression> rule = {};
};

// Reads the arguments of basic.consume. Errors are 406.
std::optional<protocol::AmqpError> parse_stream_reading(const ObjectName& stream,
                                                        protocol::FieldTable arguments,
                                                        StreamReading* out);

// Reads x-rule alone, which classic and quorum queues have too. *out stays null without one.
std::optional<protocol::AmqpError> parse_consumer_rule(
    const ObjectName& queue, protocol::FieldTable arguments,
    std::shared_ptr<const rule::Expression>* out);

// Error 540, for an operation that streams do not support. `what` names it, such as "basic.get".
protocol::AmqpError not_for_streams(const ObjectName& stream, std::string_view what);
// Returns an error unless a stream accepts a consumer with these settings.
std::optional<protocol::AmqpError> check_stream_credit(const ObjectName& stream,
                                                       std::uint16_t prefetch,
                                                       std::uint16_t global_prefetch, bool no_ack);

}  // namespace leveret::config
