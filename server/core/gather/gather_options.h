#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "config/rule/expression.h"
#include "protocol/amqp_error.h"
#include "protocol/field_table.h"

// The headers with which a request asks for a gather. See docs/scatter-gather.md.
namespace leveret::server {

// The names of all other gather headers begin with this one.
inline constexpr std::string_view kGatherHeader = "x-gather";
inline constexpr std::string_view kGatherTimeoutHeader = "x-gather-timeout";
inline constexpr std::string_view kGatherBestHeader = "x-gather-best";
inline constexpr std::string_view kGatherExpectedHeader = "x-gather-expected";
inline constexpr std::string_view kGatherReceivedHeader = "x-gather-received";
inline constexpr std::string_view kGatherCompleteHeader = "x-gather-complete";

inline constexpr std::int64_t kGatherRepliesMax = 1'000'000;
inline constexpr std::int64_t kGatherTimeoutDefaultMs = 30'000;
inline constexpr std::int64_t kGatherTimeoutMaxMs = 86'400'000;
inline constexpr std::size_t kGatherBestBytesMax = 255;

// A parsed x-gather-best. Immutable.
struct GatherRanking {
  std::string text;  // the value of the header
  bool prefers_highest = false;
  std::shared_ptr<const config::rule::Field> field;
};

struct GatherOptions {
  std::uint32_t replies = 0;  // to wait for; 0: one for each queue that gets the request
  bool first = false;
  std::int64_t timeout_ms = kGatherTimeoutDefaultMs;
  std::shared_ptr<const GatherRanking> ranking;  // null without x-gather-best

  // False: the answer is one of the replies.
  bool answers_with_array() const { return !first && ranking == nullptr; }
};

// Whether a message with this header asks for a gather. The headers of an answer do not, so that an
// answer can be published again.
inline bool asks_for_gather(std::string_view header) {
  return header.starts_with(kGatherHeader) &&
         (header == kGatherHeader || header == kGatherTimeoutHeader || header == kGatherBestHeader);
}

// Replaces *options, or returns a 406 for a bad header and leaves them as they were. A ranking in
// *options is reused if x-gather-best is the same, so a caller keeps them for its next request.
std::optional<protocol::AmqpError> read_gather_options(protocol::FieldTable headers,
                                                       GatherOptions* options);

// Appends the encoded entries whose names do not begin with x-gather.
void append_without_gather_headers(protocol::FieldTable headers, std::string* entries);

}  // namespace leveret::server
