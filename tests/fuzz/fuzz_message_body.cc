#include <cstdint>

#include "config/rule/parser.h"
#include "exchange/content/message_fields.h"
#include "protocol/base/assert.h"
#include "protocol/base/words.h"
#include "protocol/limits.h"

namespace fuzz_message_body {

using namespace leveret;

// The lines are the content type, the content encoding and the body. What a rule reads must not
// depend on earlier messages.
extern "C" int leveret_fuzz_message_body(const std::uint8_t* data, std::size_t size) {
  const auto [type, rest] = split_at({reinterpret_cast<const char*>(data), size}, '\n');
  const auto [encoding, body] = split_at(rest, '\n');
  protocol::BasicProperties properties;
  properties.content_type = type.substr(0, protocol::kShortStringMax);
  properties.content_encoding = encoding.substr(0, protocol::kShortStringMax);
  const std::string encoded = protocol::encode_properties(properties);
  const exchange::RouteRequest request{.properties = encoded, .body = body};
  std::string error;
  static const auto rule =
      config::rule::parse("body.a = 1 OR ANY(body.b AS i, 1 IN i.c) OR body LIKE '%x%'", &error);
  const auto read = [&](exchange::MessageFields& fields) {
    fields.forget();
    fields.show(request);
    const bool matches = holds(*rule, fields);
    return std::pair(matches, fields.body_problem());
  };
  static exchange::MessageFields used;
  exchange::MessageFields fresh;
  LEVERET_ASSERT(read(used) == read(fresh));
  return 0;
}

}  // namespace fuzz_message_body
