// Any bytes as a body. What is found in them must not depend on what was looked for before, nor on
// earlier bodies.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "config/rule/parser.h"
#include "exchange/content/json_body.h"
#include "protocol/base/assert.h"

namespace fuzz_json_body {

using namespace leveret;

extern "C" int leveret_fuzz_json_body(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  std::string error;
  static const auto paths = config::rule::parse(
      "body.a OR body.a.b OR body.b[1].a OR body.c OR body[0] OR body[2][1].a", &error);
  static exchange::JsonBody used;
  config::rule::WorkBudget budget;
  used.open(text, budget);
  static const auto lists = config::rule::parse(
      "body[*] OR body.b[*].a OR body[*][*].a OR 1 IN body.b[*].a OR LENGTH(body[*]) = 1", &error);
  for (const config::rule::Expression& any : lists->operands) {
    exchange::JsonBody fresh;
    fresh.open(text, budget);
    config::rule::ElementStorage a;
    config::rule::ElementStorage b;
    used.find_each(*any.operands[1].field, budget, &a);
    fresh.find_each(*any.operands[1].field, budget, &b);
    if (budget.exceeded()) return 0;
    LEVERET_ASSERT(std::ranges::equal(a.values, b.values, [](const auto& one, const auto& other) {
      return one.kind == other.kind && one.integer == other.integer && one.text == other.text;
    }));
  }
  for (const config::rule::Expression& path : paths->operands) {
    exchange::JsonBody fresh;
    fresh.open(text, budget);
    const config::rule::Value a = used.find(*path.field, budget);
    const config::rule::Value b = fresh.find(*path.field, budget);
    LEVERET_ASSERT(a.kind == b.kind && a.integer == b.integer && a.text == b.text);
  }
  return 0;
}

}  // namespace fuzz_json_body
