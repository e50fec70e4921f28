#include <fmt/format.h>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "config/yaml/yaml_loader.h"

namespace leveret::config::definition_warnings_test {
namespace {

// Expects one notice for each of `parts`, in that order, which contains it.
void expect_warnings(const std::string& text, const std::vector<std::string>& parts) {
  const std::vector<std::string> notices = load_yaml(text, "f").notices;
  ASSERT_EQ(notices.size(), parts.size()) << text << "\n" << testing::PrintToString(notices);
  for (std::size_t i = 0; i < parts.size(); ++i)
    EXPECT_NE(notices[i].find(parts[i]), std::string::npos) << notices[i];
}

std::string permitted_user(const std::string& tags) {
  return "users: [{name: u, password: p, tags: " + tags +
         "}]\npermissions: [{user: u, configure: '', write: '', read: ''}]\n";
}

std::string file_with_binding(const std::string& type, const std::string& arguments) {
  return "exchanges: [{name: e, type: " + type +
         "}]\nqueues: [q]\nbindings: [{source: e, destination: q, arguments: " + arguments + "}]\n";
}

TEST(DefinitionWarnings, SomeUserMustBeAbleToUseTheManagementApi) {
  const std::string warning = "f:1:8: users: none of these users can log in to the management UI";
  for (const char* tags : {"[]", "[impersonator]", "[none]"})
    expect_warnings(permitted_user(tags), {warning});
  expect_warnings("users: []", {warning});
  for (const char* tags : {"[administrator]", "[management]", "[policymaker]", "[monitoring]"})
    expect_warnings(permitted_user(tags), {});
  expect_warnings("", {});
}

TEST(DefinitionWarnings, NoLocalManagerIsNeededWithAnotherBackendOrWithoutTheApi) {
  const std::string oauth = "oauth2: {resource_server_id: mq, issuer: 'https://localhost'}";
  expect_warnings(permitted_user("[]") + "auth: {" + oauth + "}", {});
  expect_warnings(permitted_user("[]") +
                      "auth: {http: {user_path: &u 'http://localhost', vhost_path: *u, "
                      "resource_path: *u}}",
                  {});
  expect_warnings(permitted_user("[]") + "management: off", {});
  expect_warnings("users: [{name: u, password: p}]\nauth: {backends: [oauth2], " + oauth + "}", {});
}

TEST(DefinitionWarnings, AUserWithoutPermissionsIsReportedUnlessItMonitors) {
  expect_warnings(
      "users:\n- {name: a, password: p, tags: [administrator]}\n"
      "- {name: m, password: p, tags: [monitoring]}\n",
      {"f:2:3: users[0]: user 'a' has no permissions"});
}

TEST(DefinitionWarnings, AnUnknownTagGetsTheNearestKnownOne) {
  expect_warnings(permitted_user("[management, admin, team-a]"),
                  {"f:1:51: users[0].tags[1]: the tag 'admin' is unknown and grants nothing; did "
                   "you mean administrator?",
                   "'team-a' is unknown and grants nothing; expected administrator, monitoring"});
  expect_warnings(permitted_user("'management, Monitoring'"), {"did you mean monitoring?"});
}

TEST(DefinitionWarnings, AnUndeclaredExchangeIsReportedOnceForEachVhost) {
  expect_warnings(
      "vhosts: [/, v]\n"
      "policies:\n"
      "- {name: p, pattern: '', definition: {alternate-exchange: a, dead-letter-exchange: b}}\n"
      "exchanges: [lost, {name: e, arguments: {alternate-exchange: lots}}]\n"
      "queues:\n"
      "- {name: q1, arguments: {x-dead-letter-exchange: b}}\n"
      "- {name: q2, vhost: v, arguments: {x-dead-letter-exchange: lost}}\n"
      "- {name: q3, arguments: {x-dead-letter-exchange: amq.dead}}\n",
      {"f:3:59: policies[0].definition.alternate-exchange: exchange 'a' is not declared",
       "'b' is not declared in vhost '/', and dead-lettered messages reach no queue without it",
       "unless a client declares it. Did you mean 'lost'?", "'lost' is not declared in vhost 'v'",
       "amq.* is reserved"});
}

TEST(DefinitionWarnings, BuiltInAndDeclaredExchangesAreValidTargets) {
  for (const std::string name : {"''", "amq.fanout", "late"}) {
    expect_warnings(
        fmt::format("queues: [{{name: q, arguments: {{x-dead-letter-exchange: {0}}}}}]\n"
                    "exchanges: [{{name: e, arguments: {{alternate-exchange: {0}}}}}, late]\n"
                    "bindings: [{{source: late, destination: q}}]",
                    name),
        {});
  }
}

TEST(DefinitionWarnings, ARouterKnowsOnlyRuleAndPriority) {
  expect_warnings(file_with_binding("x-router", "{x-rule: a > 1, x-priority: 2}"), {});
  for (const std::string name : {"rule", "x-rules", "X_Rule"}) {
    expect_warnings(file_with_binding("x-router", "{" + name + ": a > 1}"),
                    {"bindings[0].arguments." + name +
                     ": has no effect on an x-router exchange, so this binding matches by routing "
                     "key alone; did you mean x-rule?"});
  }
  expect_warnings(file_with_binding("x-router", "{x-rule: a > 1, priority: 2, x-match: all}"),
                  {"exchange; did you mean x-priority?", "write the condition in x-rule"});
}

TEST(DefinitionWarnings, AHeadersBindingMayCompareAnyHeader) {
  for (const char* arguments : {"{x-match: any, rule: 1, priority: 2, match: final}",
                                "{match: final}", "{x-match: all-with-x, x-rule: 1, x-own: 2}"}) {
    expect_warnings(file_with_binding("headers", arguments), {});
  }
  expect_warnings(file_with_binding("x-delayed-message, arguments: {x-delayed-type: headers}",
                                    "{x-match: any, a: 1}"),
                  {});
  expect_warnings(file_with_binding("headers", "{match: any, x-rule: a > 1, x-own: 2}"),
                  {"did you mean x-match?", "set x-match to all-with-x"});
}

TEST(DefinitionWarnings, OtherExchangeTypesIgnoreBindingArguments) {
  expect_warnings(file_with_binding("topic", "{x-rile: a > 1, x-match: all, region: eu}"),
                  {"f:3:60: bindings[0].arguments.x-rile: has no effect on an exchange of type "
                   "topic; did you mean x-rule?",
                   "x-match needs an exchange of type headers", "to filter messages"});
  expect_warnings(
      "queues: [q]\nbindings:\n- {source: amq.match, destination: q, arguments: {x-match: any}}\n"
      "- {source: amq.direct, destination: q, arguments: {x-match: any}}\n"
      "- {source: amq.direct, destination: q, arguments: {x-match: all}}\n",
      {"bindings[1].arguments.x-match"});
}

TEST(DefinitionWarnings, AnExportKeepsItsPlacesAndItsPluginArguments) {
  expect_warnings(R"({"rabbit_version": "4.2.0",
"queues": [{"name": "bad", "arguments": {"x-max-length": -1}},
 {"name": "q", "arguments": {"x-dead-letter-exchange": "d"}}],
"bindings": [{"source": "amq.topic", "destination": "q", "arguments": {"x-bound-from": []}}]})",
                  {"it is left out", "f:3:56: queues[1].arguments.x-dead-letter-exchange"});
}

TEST(DefinitionWarnings, AProxyThatNothingUsesIsReported) {
  expect_warnings("auth: {proxy: 'http://localhost:3128'}", {"f:1:15: auth.proxy: has no effect"});
  expect_warnings("auth: {proxy: ''}", {});
}

}  // namespace
}  // namespace leveret::config::definition_warnings_test
