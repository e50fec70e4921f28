#include <gtest/gtest.h>
#include <string>

#include "yaml_error_cases.h"

namespace leveret::config::test::yaml_cluster_test {
namespace {

std::string cluster_with(const std::string& more,
                         const std::string& nodes = "{a: h1, b: 'h2:7', c: '[::1]:9'}") {
  return "cluster: {name: shop, node: b, nodes: " + nodes + ", secret: 0123456789abcdef" + more +
         "}\n";
}

TEST(TheSectionCluster, NeedsOnlyNamesAddressesAndASecret) {
  const Configuration read = load_yaml(cluster_with(""), "f");
  const ClusterSettings cluster = read.settings.cluster.value();
  EXPECT_EQ(cluster.nodes.at("a").text(), "h1:5680");
  EXPECT_EQ(cluster.nodes.at("c").text(), "[::1]:9");
  EXPECT_EQ(cluster.listen.text(), "h2:7");
  EXPECT_EQ(cluster.election_timeout_ms, 300);
  EXPECT_TRUE(cluster.proxies_clients);
  EXPECT_TRUE(read.notices.empty());
}

TEST(TheSectionCluster, IsRefusedWithTheCureWhereItCouldNotKeepItsPromise) {
  expect_cures({
      {cluster_with("", "{a: h1, b: h2}"), "the failure of either would stop both"},
      {cluster_with("", "{a: h1, b: h1, c: h3}"), "an address of its own"},
      {cluster_with("", "{a: h1, b: 0.0.0.0, c: h3}"), "at which the other nodes reach"},
      {cluster_with("", "{a: h1, b: 5680, c: h3}"), "HOST or HOST:PORT"},
      {cluster_with("", "{a: h1, x: h2, c: h3}"), "one of the names under nodes"},
      {cluster_with("", "{a b: h1, b: h2, c: h3}"), "letters, digits"},
      {cluster_with(", election_timeout: 5ms"), "from 100ms"},
      {cluster_with(", prefer: x"), "one of the names under nodes"},
      {cluster_with("") + "durability: os", "a majority has on its disks"},
      {cluster_with("") + "replication: {secret: 0123456789abcdef}", "one of the two"},
      {"replication: {listen: h}", "has no secret"},
      {"replication: {secret: short}", "16 bytes or more"},
      {"replication: {secret_file: /no/such/file}", "No such file"},
  });
}

TEST(TheSectionCluster, WarnsOfAnEvenNumberOfNodes) {
  const auto notices = load_yaml(cluster_with("", "{a: h1, b: h2, c: h3, d: h4}"), "f").notices;
  ASSERT_EQ(notices.size(), 1U);
  EXPECT_NE(notices[0].find("even number"), std::string::npos);
}

TEST(TheDigestsOfANode, DifferOnlyInKeysThatSaySomethingElse) {
  const auto digests = [](const std::string& text) {
    return load_yaml(cluster_with("") + text, "f").digests;
  };
  const auto one = digests("limits: {heartbeat: 5, frame_max: 8192}\nqueues: [p]");
  const auto other = digests("loops: 2\nqueues: [q]\nlimits: {frame_max: 8192, heartbeat: 5}");
  EXPECT_EQ(one.size(), other.size());
  EXPECT_EQ(one.at("limits"), other.at("limits"));
  EXPECT_NE(one.at("queues"), other.at("queues"));
}

}  // namespace
}  // namespace leveret::config::test::yaml_cluster_test
