#include "protocol/deduplication_value.h"

#include <gtest/gtest.h>
#include <limits>
#include <set>
#include <string>

namespace leveret::protocol::deduplication_value_test {
namespace {

FieldTableBuilder table() {
  return {};
}

std::optional<std::string> value_of(const FieldTableBuilder& headers) {
  return deduplication_value(FieldTable(headers.bytes()));
}

std::optional<std::string> value_of(char type, std::string_view payload) {
  FieldTableBuilder headers;
  headers.value(kDeduplicationHeader, {type, payload});
  return value_of(headers);
}

TEST(DeduplicationValue, ValuesThatDifferHaveBytesThatDiffer) {
  std::set<std::optional<std::string>> seen;
  const auto add = [&](const FieldTableBuilder& headers) {
    return seen.insert(value_of(headers)).second;
  };
  using std::numeric_limits;
  for (const std::int64_t number :
       {std::int64_t{0}, std::int64_t{1}, std::int64_t{-1}, std::int64_t{256}, std::int64_t{65536},
        numeric_limits<std::int64_t>::min(), numeric_limits<std::int64_t>::max()}) {
    EXPECT_TRUE(add(table().int64(kDeduplicationHeader, number))) << number;
  }
  for (const char* text : {"", "0", "1", "t1", "I", "S", "true"}) {
    EXPECT_TRUE(add(table().string(kDeduplicationHeader, text))) << text;
  }
  EXPECT_TRUE(add(table().boolean(kDeduplicationHeader, true)));
  EXPECT_TRUE(add(table().boolean(kDeduplicationHeader, false)));
  EXPECT_TRUE(add(table().real(kDeduplicationHeader, 1)));
  EXPECT_TRUE(add(table().real(kDeduplicationHeader, 1.5)));
  EXPECT_TRUE(add(table().nothing(kDeduplicationHeader)));
  EXPECT_FALSE(seen.contains(std::nullopt));
}

TEST(DeduplicationValue, TheWidthOfANumberDoesNotMatter) {
  EXPECT_EQ(value_of('b', "\x07"), value_of('I', std::string_view("\0\0\0\x07", 4)));
  EXPECT_EQ(value_of('b', "\xFF"), value_of('I', "\xFF\xFF\xFF\xFF"));
  EXPECT_EQ(value_of('f', std::string_view("\x3F\xC0\0\0", 4)),
            value_of('d', std::string_view("\x3F\xF8\0\0\0\0\0\0", 8)));
  EXPECT_EQ(value_of('S', "abc"), value_of('x', "abc"));
}

TEST(DeduplicationValue, WithoutTheHeaderOrWithALargerThingThereIsNone) {
  EXPECT_EQ(deduplication_value(FieldTable()), std::nullopt);
  EXPECT_EQ(value_of(table().string("x-deduplication", "a")), std::nullopt);
  EXPECT_EQ(value_of(table().table(kDeduplicationHeader, "")), std::nullopt);
  EXPECT_EQ(value_of(table().array(kDeduplicationHeader, "")), std::nullopt);
  EXPECT_EQ(value_of('D', std::string_view("\0\0\0\0\0", 5)), std::nullopt);
}

}  // namespace
}  // namespace leveret::protocol::deduplication_value_test
