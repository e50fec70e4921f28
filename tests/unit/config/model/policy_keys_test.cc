#include <gtest/gtest.h>
#include <initializer_list>
#include <set>
#include <string>
#include <vector>

#include "config/model/setting_table.h"
#include "config/yaml/yaml_loader.h"

namespace leveret::config::policy_keys_test {
namespace {

// What the loader says about `policies` with this definition; empty: nothing.
std::string refusal(const std::string& definition, const char* section = "policies") {
  try {
    load_yaml(std::string(section) + ": [{name: p, pattern: a, definition: {" + definition + "}}]",
              "f");
  } catch (const ConfigError& error) {
    const std::string text = error.what();
    return text.substr(text.find(section));
  }
  return {};
}

struct Rule {
  const char* key;
  const char* what;
  std::vector<const char*> good;
  std::vector<const char*> bad;
};

const std::initializer_list<Rule> kRules = {
    {"alternate-exchange", "alternate exchange name", {"a", "''", "'1'"}, {"1", "true", "[a]"}},
    {"consumer-timeout", "consumer timeout", {"0", "1"}, {"-1", "1.5", "a", "true"}},
    {"dead-letter-exchange", "dead letter exchange name", {"a", "''"}, {"1", "1.5", "true"}},
    {"dead-letter-routing-key", "dead letter routing key", {"a", "''"}, {"1", "true"}},
    {"dead-letter-strategy",
     "dead letter strategy",
     {"at-most-once", "at-least-once"},
     {"never", "1", "true"}},
    {"delivery-limit", "delivery limit", {"0", "20", "-1"}, {"1.5", "a", "true"}},
    {"expires", "queue expiry", {"1"}, {"0", "-1", "1.5", "a", "true"}},
    {"initial-cluster-size", "cluster size", {"0", "3"}, {"-1", "1.5", "a"}},
    {"max-age", "max age", {"1D", "10Y", "5M", "2h", "3m", "4s"}, {"D", "1", "'1'", "1x", "1DD"}},
    {"max-in-memory-bytes", "maximum memory in bytes", {"0"}, {"-1", "1.5", "a"}},
    {"max-in-memory-length", "maximum memory in bytes", {"0"}, {"-1", "1.5", "a"}},
    {"max-length", "maximum length", {"0", "1", "'1'"}, {"-1", "1.5", "a", "true"}},
    {"max-length-bytes", "maximum length in bytes", {"0", "5000000000"}, {"-1", "1.5", "a"}},
    {"message-ttl", "message TTL", {"0", "1"}, {"-1", "1.5", "a", "true"}},
    {"overflow",
     "overflow value",
     {"drop-head", "reject-publish", "reject-publish-dlx"},
     {"drop-tail", "1", "true"}},
    {"queue-leader-locator",
     "queue leader locator value",
     {"client-local", "balanced", "random", "least-leaders"},
     {"here", "1"}},
    {"x-message-deduplication", "message deduplication", {"true", "false", "1", "'true'"}, {"a"}},
    {"queue-mode", "queue-mode value", {"default", "lazy"}, {"busy", "1"}},
    {"queue-version", "queue-version value", {"1", "2"}, {"0", "3", "1.5", "a"}},
    {"stream-filter-size-bytes", "filter size", {"16", "255"}, {"15", "256", "a"}},
    {"stream-max-segment-size-bytes", "segment size", {"0"}, {"-1", "1.5", "a"}},
};

// Those that Leveret takes whatever they say, because it has nothing that they steer.
const std::set<std::string> kUnchecked = {"consumer-disconnected-timeout",
                                          "ha-mode",
                                          "ha-params",
                                          "ha-promote-on-failure",
                                          "ha-promote-on-shutdown",
                                          "ha-sync-batch-size",
                                          "ha-sync-mode",
                                          "member-placement-tag",
                                          "queue-master-locator",
                                          "routing-key",
                                          "shards-per-node",
                                          "target-group-size"};

std::string as_shown(const std::string& yaml) {
  const std::string bare = yaml.front() == '\'' ? yaml.substr(1, yaml.size() - 2) : yaml;
  if (yaml == "[a]") return "this list";
  const bool plain = yaml == "true" || yaml.find_first_not_of("-.0123456789") == yaml.npos;
  return plain ? bare : "'" + bare + "'";
}

TEST(PolicyKeys, EveryKeyTakesItsValuesAndRefusesOthersWithPlaceAndReason) {
  for (const Rule& rule : kRules) {
    const std::string key = rule.key;
    for (const char* value : rule.good) {
      EXPECT_EQ(refusal(key + ": " + value), "") << key << ' ' << value;
    }
    for (const char* value : rule.bad) {
      const std::string good = key == "expires" ? "max-length: 1, " : "expires: 1, ";
      const std::string place = "policies[0].definition." + key + ": ";
      const std::string told = refusal(good + key + ": " + value);
      // What is no number, size or switch at all is refused by the reader of those.
      if (told.starts_with(place + "got '" + value + "'; expected ")) continue;
      EXPECT_EQ(told, place + as_shown(value) + " is not a valid " + rule.what +
                          "; expected another key or value");
    }
  }
}

TEST(PolicyKeys, AreThoseOfRabbitMq3And4) {
  std::set<std::string> checked;
  for (const Rule& rule : kRules) checked.insert(rule.key);
  for (const std::string& key : checked) EXPECT_NE(find_policy_key(key), nullptr) << key;
  for (const std::string& key : kUnchecked) {
    EXPECT_FALSE(checked.contains(key));
    ASSERT_NE(find_policy_key(key), nullptr) << key;
    EXPECT_EQ(refusal(key + ": [anything]"), "") << key;
  }
  for (const char* key :
       {"max-priority", "queue-type", "single-active-consumer", "x-message-ttl"}) {
    EXPECT_EQ(find_policy_key(key), nullptr) << key;
  }
}

TEST(PolicyKeys, OperatorsHaveFewer) {
  const std::set<std::string> for_operators = {
      "expires",           "message-ttl",          "max-length",           "max-length-bytes",
      "delivery-limit",    "max-in-memory-bytes",  "max-in-memory-length", "queue-version",
      "overflow",          "target-group-size",    "delayed-retry-type",   "delayed-retry-min",
      "delayed-retry-max", "member-placement-tag", "queue-master-locator"};
  std::set<std::string> all = kUnchecked;
  for (const Rule& rule : kRules) all.insert(rule.key);
  for (const std::string& key : all) {
    EXPECT_EQ(find_policy_key(key)->policy.is_for_operators, for_operators.contains(key)) << key;
  }
}

}  // namespace
}  // namespace leveret::config::policy_keys_test
