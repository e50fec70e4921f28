#include "server/tools/ctl/errors.h"

#include <gtest/gtest.h>

namespace leveret::ctl::errors_test {
namespace {

std::string json_error(decltype(parse_json_object) parse, std::string_view text) {
  try {
    parse(text, "It", "");
  } catch (const Failure& failure) {
    const std::string message = failure.what();
    return message.substr(0, message.find('\n'));
  }
  return "no error";
}

TEST(CtlErrors, JsonErrorsGiveThePositionInTheUsersText) {
  EXPECT_EQ(json_error(parse_json_object, "{max-length:10}"),
            "It is not valid JSON: syntax error at line 1, column 2.");
  EXPECT_EQ(json_error(parse_json_object, "{\n\"é\" 1}"),
            "It is not valid JSON: syntax error at line 2, column 5.");
  EXPECT_EQ(json_error(parse_json_value, "[1,]"),
            "It is not valid JSON: syntax error at line 1, column 4.");
  EXPECT_EQ(json_error(parse_json_value, "{\"a\":1"),
            "It is not valid JSON: unexpected end at line 1, column 7.");
  EXPECT_EQ(json_error(parse_json_object, "[1]"), "It must be a JSON object.");
  EXPECT_EQ(json_error(parse_json_value, "[1]"), "no error");
}

TEST(CtlErrors, FindsTheObjectsOfAPath) {
  const auto objects = objects_in_path("queues/%2F/a%20b/contents");
  ASSERT_EQ(objects.size(), 2U);
  EXPECT_EQ(objects[0].list_path, "vhosts");
  EXPECT_EQ(objects[1].name, "a b");
  EXPECT_EQ(objects[1].vhost, "/");
  EXPECT_EQ(objects[1].list_path, "queues/%2F");
  EXPECT_EQ(objects_in_path("shovels/vhost/v/s/restart").at(1).list_path, "shovels/v");
  EXPECT_EQ(objects_in_path("permissions/v/app").at(1).list_path, "users");
  EXPECT_EQ(objects_in_path("connections/name").at(0).kind, "connection");
  EXPECT_TRUE(objects_in_path("overview").empty());
}

TEST(CtlErrors, SuggestsOnlyNearNamesAndEscapesThem) {
  EXPECT_EQ(did_you_mean("orders", {"jobs", "orders\x1b"}), " Did you mean 'orders\\x1b'?");
  EXPECT_EQ(did_you_mean("orders", {"jobs"}), "");
}

}  // namespace
}  // namespace leveret::ctl::errors_test
