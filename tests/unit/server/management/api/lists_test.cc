#include "server/management/api/lists.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>
#include <string>

namespace leveret::server::lists_test {
namespace {

// Writes a row as Listing does for sort=stats.value, and reads its key.
SortKey sort_key_of_row(const auto& value) {
  const JsonColumns column = JsonColumns::parse("stats.value");
  const auto write = [&](JsonWriter& out) {
    out.field("name", "other");
    out.object("stats", [&] { out.field("first", 7).field("value", value); });
  };
  return read_sort_key(json_object(write, &column));
}

RC_GTEST_PROP(SortKeyProperty, NumbersSortByValue, (std::int32_t a, std::int32_t b)) {
  RC_ASSERT((sort_key_of_row(a) < sort_key_of_row(b)) == (a < b));
  RC_ASSERT((sort_key_of_row(a / 8.0) < sort_key_of_row(b)) == (a / 8.0 < b));
}

RC_GTEST_PROP(SortKeyProperty, ATextThatLooksLikeJsonIsStillItsOwnKey, ()) {
  const auto text = *rc::gen::container<std::string>(rc::gen::elementOf(std::string("a1[]{:\"\\")));
  RC_ASSERT(sort_key_of_row(text) == (SortKey{0, text}));
}

TEST(SortKey, AMissingColumnSortsLikeZeroAndAnArrayByItsText) {
  EXPECT_EQ(read_sort_key("{}"), sort_key_of_row(0));
  EXPECT_EQ(read_sort_key(R"({"stats":{}})"), sort_key_of_row(0));
  EXPECT_LT(read_sort_key(R"({"tags":["a","z"]})"), read_sort_key(R"({"tags":["b"]})"));
}

}  // namespace
}  // namespace leveret::server::lists_test
