#include "server/tools/config_check/route_tests.h"

#include <cstddef>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <optional>
#include <set>
#include <stdexcept>
#include <vector>

#include "config/yaml/yaml_reader.h"
#include "config/yaml/yaml_text.h"
#include "protocol/named_properties.h"
#include "protocol/properties.h"
#include "server/runtime/json/writer.h"
#include "server/tools/ctl/terminal.h"

namespace leveret::server {
namespace {

constexpr config::YamlKey kRouteTestKeys[] = {
    {"vhost"}, {"exchange"}, {"routing_key"}, {"headers"}, {"properties"}, {"body"}, {"queues"}};

// A mapping or a list stands for its JSON text.
std::string route_test_body(const std::optional<config::YamlValue>& body) {
  using Kind = config::YamlNode::Kind;
  if (!body || body->node().kind == Kind::kNull) return "";
  if (body->node().kind == Kind::kScalar) return body->text();
  const std::string table = body->table_entry("body");
  return to_json(*protocol::FieldTable(table).find("body"));
}

// Returns the report of a failure, or an empty text. Throws as ConfiguredRoutes::route() does.
std::string route_test_failure(ConfiguredRoutes& routes, const config::YamlValue& test) {
  const config::YamlFields fields(test, {"", kRouteTestKeys});
  const std::string vhost = fields.find("vhost") ? fields.require("vhost").name() : "/";
  std::string name = fields.require("exchange").short_text();
  if (name == "amq.default") name.clear();
  const std::string key =
      fields.find("routing_key") ? fields.require("routing_key").short_text() : "";
  const std::string body = route_test_body(fields.find("body"));
  const std::vector<std::string> listed = fields.require("queues").names();
  const std::set<std::string> expected(listed.begin(), listed.end());

  const std::string headers = fields.table_or_empty("headers");
  const std::string named = fields.table_or_empty("properties");
  protocol::BasicProperties properties;
  if (!headers.empty()) properties.headers = protocol::FieldTable(headers);
  protocol::set_named_properties(protocol::FieldTable(named), &properties);
  const std::string encoded = protocol::encode_properties(properties);

  const exchange::RouteRequest request{name, key, {}, properties.header_table(), encoded, body};
  if (routes.route(vhost, request) == expected) return "";
  std::string explanation;
  const std::set<std::string> reached = routes.route(vhost, request, &explanation);
  return fmt::format("the message with key '{}' reaches the queues [{}]; expected [{}]\n{}", key,
                     fmt::join(reached, ", "), fmt::join(expected, ", "), explanation);
}

}  // namespace

bool run_route_tests(ConfiguredRoutes& routes, const std::string& file) {
  std::vector<std::string> notices;
  const config::YamlNode root = config::parse_yaml(config::read_text_file(file), file, &notices);
  for (const std::string& notice : notices) fmt::print(stderr, "{}\n", notice);
  const config::YamlValue tests(file, root, "tests");
  if (root.items.empty())
    tests.fail("found no test; expected a list of {exchange, routing_key, queues}");
  std::size_t failed = 0;
  for (const config::YamlValue& test : tests.items()) {
    std::string failure;
    try {
      failure = route_test_failure(routes, test);
    } catch (const std::invalid_argument& error) {
      failure = fmt::format("{}\n", error.what());
    }
    if (failure.empty()) continue;
    ++failed;
    fmt::print("{}", ctl::printable_lines(test.located(failure)));
  }
  fmt::print("route tests: {} passed, {} failed\n", root.items.size() - failed, failed);
  return failed == 0;
}

}  // namespace leveret::server
