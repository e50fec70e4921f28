#include "server/core/gather/reply_json.h"

#include <gtest/gtest.h>
#include <string>

#include "server/core/gather/json_syntax.h"

namespace leveret::server::reply_json_test {
namespace {

queue::MessageRef bare_reply(std::string_view body) {
  return queue::Message::create({"", "address", std::string_view("\0\0", 2), body.size()}, body);
}

TEST(JsonSyntax, AcceptsExactlyOneStrictValue) {
  for (const char* text : {"0", "-0.5e+3", " true\n", "null", "\"\"", "[ ]", "{ }", "[1 , [2]]",
                           R"({"a" : {"b":"\u00e9\ud83d\ude00\"\/ !"} , "c":false})"}) {
    EXPECT_TRUE(is_embeddable_json(text)) << text;
  }
  for (const char* text :
       {"", " ", "01", "1.", ".5", "+1", "1e", "-", "NaN", "tru", "1 2", "[1,]", "[1", "{\"a\"}"}) {
    EXPECT_FALSE(is_embeddable_json(text)) << text;
  }
  for (const char* text : {"{a:1}", R"(1},{"body":2)", "\"a", "\"\t\"", R"("\x")", R"("\u12")",
                           R"("\u-123")", R"("\ud83d")", R"("\ude00")", "\"\\"}) {
    EXPECT_FALSE(is_embeddable_json(text)) << text;
  }
  EXPECT_FALSE(is_embeddable_json(std::string_view("1\0", 2)));
}

TEST(JsonSyntax, AcceptsNumbersOfAnySize) {
  EXPECT_TRUE(is_embeddable_json("[18446744073709551616, 1e999]"));
}

TEST(JsonSyntax, LimitsTheDepth) {
  const auto nested = [](std::size_t n) { return std::string(n, '[') + std::string(n, ']'); };
  EXPECT_TRUE(is_embeddable_json(nested(128)));
  EXPECT_FALSE(is_embeddable_json(nested(129)));
  EXPECT_FALSE(is_embeddable_json(nested(1'000'000)));
}

TEST(ReplyJson, AnElementIsAppendedCompletelyOrNotAtAll) {
  const std::pair<std::string, std::string> cases[] = {{"[1]", R"("body":[1])"},
                                                       {"\xEF\xBB\xBF{}", R"("body":{})"},
                                                       {"", R"("body":"")"},
                                                       {"a\"\\\n\x1F", R"("body":"a\"\\\n\u001f")"},
                                                       {"\xFF", R"("body_base64":"/w==")"}};
  for (const auto& [body, member] : cases) {
    const std::string expected = R"([{"properties":{},)" + member + "}";
    std::string out = "[";
    for (std::size_t limit = 0; limit < expected.size(); ++limit) {
      EXPECT_FALSE(append_reply_json(*bare_reply(body), limit, &out));
      EXPECT_EQ(out, "[");
    }
    EXPECT_TRUE(append_reply_json(*bare_reply(body), expected.size(), &out));
    EXPECT_EQ(out, expected);
  }
}

}  // namespace
}  // namespace leveret::server::reply_json_test
