// The input is a filter set and then a message. An accepted set must give a valid rule, and the
// broker's answer must mean the same.
#include <cstdint>
#include <string>
#include <string_view>

#include "config/rule/parser.h"
#include "exchange/content/message_fields.h"
#include "protocol/amqp10/incoming_message.h"
#include "protocol/base/assert.h"
#include "server/frontends/amqp10/source_filters.h"

namespace fuzz_amqp10_filters {

using namespace leveret;
namespace wire = protocol::amqp10;

extern "C" int leveret_fuzz_amqp10_filters(const std::uint8_t* data, std::size_t size) {
  std::string_view input(reinterpret_cast<const char*>(data), size);
  wire::Value set;
  if (wire::read_value(&input, &set) != wire::DecodeError::kNone) return 0;
  const auto filters = server::amqp10::read_source_filters(set);
  if (filters.error) return 0;
  LEVERET_ASSERT(server::amqp10::has_stream_filter(set) == !filters.stream_arguments.empty());
  const auto again = server::amqp10::read_source_filters(wire::Value::of(filters.accepted));
  LEVERET_ASSERT(!again.error && !again.left_out && again.rule == filters.rule &&
                 again.stream_arguments == filters.stream_arguments);
  if (filters.rule.empty()) return 0;
  std::string error;
  const auto rule = config::rule::parse(filters.rule, &error);
  LEVERET_ASSERT(rule.has_value());

  wire::Sections sections;
  wire::IncomingMessage converter;
  wire::StoredForm stored;
  if (wire::parse_sections(input, &sections) || converter.convert(sections, 4096, &stored))
    return 0;
  const exchange::RouteRequest request{
      .properties = stored.properties, .body = stored.body, .trailer = stored.trailer};
  exchange::MessageFields fields;
  fields.show(request, UINT64_MAX);
  holds(*rule, fields);
  return 0;
}

}  // namespace fuzz_amqp10_filters
