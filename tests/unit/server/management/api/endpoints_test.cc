#include "server/management/api/endpoints.h"

#include <gtest/gtest.h>
#include <map>
#include <string>
#include <vector>

namespace leveret::server::endpoints_test {
namespace {

using PathParameters = std::map<std::string, std::string>;

TEST(Endpoints, APathMayEndBeforeAnOptionalParameterOnly) {
  EXPECT_EQ(find_endpoints({"api", "permissions"}).at("GET").parts, PathParameters());
  EXPECT_TRUE(find_endpoints({"api", "permissions", "/"}).empty());
  EXPECT_EQ(find_endpoints({"api", "permissions", "/", "ann"}).at("GET").parts,
            (PathParameters{{"vhost", "/"}, {"user", "ann"}}));
  EXPECT_TRUE(find_endpoints({"api", "permissions", "/", "ann", "more"}).empty());
  EXPECT_TRUE(find_endpoints({"permissions"}).empty());
  EXPECT_TRUE(find_endpoints({}).empty());
}

TEST(Endpoints, AFixedWordWinsOverAParameterForTheSameMethod) {
  const auto matches = find_endpoints({"api", "users", "without-permissions"});
  EXPECT_EQ(matches.at("GET").endpoint->pattern, "users/without-permissions");
  EXPECT_EQ(matches.at("PUT").parts, (PathParameters{{"user", "without-permissions"}}));
}

TEST(Endpoints, OnlyAPostThatChangesNothingIsReadOnly) {
  const auto is_read_only = [](const std::string& action) {
    return find_endpoints({"api", "queues", "/", "q", action}).at("POST").endpoint->is_read_only;
  };
  EXPECT_TRUE(is_read_only("peek"));
  for (const char* action : {"get", "move", "copy", "redrive", "remove"})
    EXPECT_FALSE(is_read_only(action)) << action;
}

}  // namespace
}  // namespace leveret::server::endpoints_test
