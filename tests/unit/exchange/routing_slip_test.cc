#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>
#include <vector>

#include "exchange/types/slip_headers.h"

namespace leveret::exchange::routing_slip_test {
namespace {

std::string array_of_steps(const std::vector<std::string>& steps) {
  std::string array;
  for (const std::string& step : steps) protocol::append_array_string(array, step);
  return array;
}

RC_GTEST_PROP(RoutingSlip, AdvancesAsTwoListsDo, (std::vector<std::string> to_do)) {
  std::vector<std::string> done;
  std::string headers = protocol::FieldTableBuilder()
                            .array(kSlipHeader, array_of_steps(to_do))
                            .int32("other", 1)
                            .boolean(kSlipRetryHeader, true)
                            .take();
  while (!to_do.empty()) {
    RC_ASSERT(read_slip(protocol::FieldTable(headers)).next_step.value() == to_do.front());
    headers = change_slip(protocol::FieldTable(headers), SlipChange::kAdvance);
    done.push_back(to_do.front());
    to_do.erase(to_do.begin());
    RC_ASSERT(read_slip(protocol::FieldTable(headers)).last_done.value() == done.back());
    RC_ASSERT(headers == protocol::FieldTableBuilder()
                             .int32("other", 1)
                             .array(kSlipHeader, array_of_steps(to_do))
                             .array(kSlipDoneHeader, array_of_steps(done))
                             .take());
  }
  RC_ASSERT(!read_slip(protocol::FieldTable(headers)).next_step);
}

TEST(RoutingSlip, BothHeadersMustBeArraysOfKeys) {
  std::string with_table = array_of_steps({"a"});
  protocol::append_array_table(with_table, "");
  const std::string too_long = array_of_steps({"a", std::string(256, 'k')});
  const std::string longest = array_of_steps({std::string(255, 'k')});
  for (const std::string_view name : {kSlipHeader, kSlipDoneHeader}) {
    const auto is_refused = [name](const protocol::FieldValue& value) {
      const std::string headers = protocol::FieldTableBuilder().value(name, value).take();
      return read_slip(protocol::FieldTable(headers)).malformed_header == name;
    };
    EXPECT_TRUE(is_refused({'S', "a"}));
    EXPECT_TRUE(is_refused({'A', with_table}));
    EXPECT_TRUE(is_refused({'A', too_long}));
    EXPECT_FALSE(is_refused({'A', longest}));
    EXPECT_FALSE(is_refused({'V', ""}));
  }
}

}  // namespace
}  // namespace leveret::exchange::routing_slip_test
