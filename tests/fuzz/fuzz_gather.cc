// The first three lines are the values of x-gather, x-gather-timeout and x-gather-best; an empty
// line leaves its header out. The rest is the body of a reply. An answer that is an array must be
// valid JSON for Boost.JSON, whatever the reply is. The input is also tried as an encoded table of
// headers, and as an address.
#include <cstdint>
#include <string>
#include <string_view>

#include <boost/json/parse.hpp>

#include "protocol/base/assert.h"
#include "protocol/base/words.h"
#include "protocol/properties.h"
#include "protocol/utf8.h"
#include "server/core/gather/gather_table.h"

namespace fuzz_gather {

namespace {

using namespace leveret;
using namespace leveret::server;
using protocol::FieldTable;

void check_array(std::string_view body) {
  boost::json::parse_options options;
  options.max_depth = 1024;
  boost::json::error_code error;
  const auto array = boost::json::parse(std::string(body), error, {}, options);
  // The grammar allows exponents that Boost.JSON cannot represent.
  if (error == boost::json::error::exponent_overflow) return;
  LEVERET_ASSERT(!error && array.as_array().size() == 1);
  LEVERET_ASSERT(array.at(0).as_object().size() == 2);
}

void run_gather(FieldTable headers, std::string_view body) {
  GatherRequest request;
  if (const auto error = read_gather_options(headers, &request.options)) {
    LEVERET_ASSERT(protocol::valid_utf8(error->text));
    return;
  }
  LEVERET_ASSERT(request.options.replies <= kGatherRepliesMax);
  LEVERET_ASSERT(request.options.timeout_ms > 0);
  const bool is_array = request.options.answers_with_array();
  request.requester = std::make_shared<GatherRequester>();

  static GatherTable table(std::make_shared<GatherUsage>());
  table.set_limits({.gathers = 1, .bytes = 1 << 24, .answer_bytes = 1 << 24});
  table.open(table.reserve(std::move(request)), 1, 0);
  protocol::BasicProperties properties;
  properties.headers = headers;
  properties.type = body.substr(0, 20);
  const std::string encoded = protocol::encode_properties(properties);
  auto answer = table.add_reply({}, "", queue::Message::create({"", "", encoded, 0}, body));
  if (!answer) answer = table.expire_one(kGatherTimeoutMaxMs);
  LEVERET_ASSERT(answer && table.counts().memory_bytes == 0);
  LEVERET_ASSERT(protocol::parse_properties(answer->message->properties(), &properties) ==
                 protocol::WireError::kNone);
  for (const auto& header : *properties.headers) LEVERET_ASSERT(!asks_for_gather(header.name));
  if (is_array) return check_array(answer->message->body());
  LEVERET_ASSERT(answer->message->body() == body);
}

}  // namespace

extern "C" int leveret_fuzz_gather(const std::uint8_t* data, std::size_t size) {
  std::string_view rest(reinterpret_cast<const char*>(data), size);
  if (const auto address = parse_gather_address(rest))
    LEVERET_ASSERT(rest.find(address->token.data(), 0, address->token.size()) != rest.npos);
  if (protocol::validate_table(rest) == protocol::TableError::kNone)
    run_gather(FieldTable(rest), "{}");
  protocol::FieldTableBuilder headers;
  for (const std::string_view name : {kGatherHeader, kGatherTimeoutHeader, kGatherBestHeader}) {
    const auto [line, after] = split_at(rest, '\n');
    if (!line.empty()) headers.string(name, line);
    rest = after;
  }
  run_gather(FieldTable(headers.bytes()), rest);
  return 0;
}

}  // namespace fuzz_gather
