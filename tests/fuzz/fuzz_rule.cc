// The first line is a rule, the rest a body. The index must agree with plain evaluation, which asks
// for the fields in another order.
#include <cstdint>
#include <string>

#include "config/rule/parser.h"
#include "config/rule/warnings.h"
#include "exchange/content/message_fields.h"
#include "exchange/content/rule_advice.h"
#include "protocol/base/assert.h"
#include "protocol/base/words.h"
#include "tests/unit/exchange/router_rig.h"

namespace fuzz_rule {

using namespace leveret;

extern "C" int leveret_fuzz_rule(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string text(input.substr(0, input.find('\n')));
  const std::string_view body = input.substr(std::min(size, text.size() + 1));
  std::string error;
  const auto rule = config::rule::parse(text, &error);
  LEVERET_ASSERT(rule.has_value() == error.empty());
  LEVERET_ASSERT(config::rule::warnings(text).size() <= (rule ? 5 : 0));
  // UTC() may change between two evaluations.
  if (!rule || lower_case(text).find("utc") != std::string::npos) return 0;

  // The headers are n, s, the table m = {n, s} and the array t = [s, {n, s}, 'x'].
  protocol::FieldTableBuilder table;
  const std::string inner(table.int32("n", 5).string("s", body).bytes());
  std::string array;
  protocol::append_array_string(array, body);
  protocol::append_array_table(array, inner);
  protocol::append_array_string(array, "x");
  const std::string headers = table.table("m", inner).array("t", array).take();
  const exchange::RouteRequest request{
      .exchange = "r", .headers = protocol::FieldTable(headers), .body = body};
  exchange::MessageFields fields;
  fields.show(request, UINT64_MAX);
  static exchange::RouterRig rig;
  const exchange::Binding binding = exchange::RouterRig::binding(0, text);
  rig.routes.bind(binding);
  const bool plainly = holds(*rule, fields);
  const bool routed = rig.route(headers, body) == "0";
  // The two count their work differently, so near the limit only one of them may finish.
  LEVERET_ASSERT(plainly == routed || fields.budget().exceeded() ||
                 rig.router.rule_work() > config::rule::kMessageWorkMax);
  for (const auto& advice : exchange::advise_on_rules(rig.spec, {binding}, request)) {
    LEVERET_ASSERT(!advice.text.empty());
  }
  LEVERET_ASSERT(rig.routes.unbind(binding));
  return 0;
}

}  // namespace fuzz_rule
