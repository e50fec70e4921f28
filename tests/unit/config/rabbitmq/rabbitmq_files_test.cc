#include <algorithm>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <unistd.h>

#include "protocol/field_table.h"
#include "tests/unit/config/yaml/yaml_error_cases.h"

namespace leveret::config::rabbitmq_files_test {
namespace {

constexpr const char* kExport = R"({
 "rabbit_version": "3.13.1", "product_name": "RabbitMQ",
 "users": [{"name": "shop", "password": "${literal}", "hashing_algorithm": null,
            "tags": "administrator,monitoring", "limits": []}],
 "vhosts": [{"name": "/", "limits": [], "metadata": {"description": "main", "tags": []}}],
 "permissions": [{"user": "shop", "vhost": "/", "configure": "^[\\w-.]+$", "write": "", "read": ""},
                 {"user": "gone", "vhost": "/", "configure": "", "write": "", "read": ""}],
 "topic_permissions": [{"user": "shop", "vhost": "/", "exchange": "", "write": "", "read": ""}],
 "parameters": [
  {"component": "vhost-limits", "vhost": "/", "name": "limits", "value": {"max-connections": 50}},
  {"component": "operator_policy", "vhost": "/", "name": "cap",
   "value": {"pattern": "", "definition": [["max-length", 9]], "apply-to": "queues"}},
  {"component": "shovel", "vhost": "/", "name": "mover", "value": {}}],
 "global_parameters": [{"name": "internal_cluster_id", "value": "x"}],
 "queues": [{"name": "jobs", "vhost": "/", "durable": true, "type": "quorum", "arguments": {}},
            {"name": "amq.gen-1", "vhost": "/"}],
 "exchanges": [{"name": "events", "vhost": "/", "type": "topic"},
               {"name": "last", "vhost": "/", "type": "x-lvc"}],
 "bindings": [{"source": "events", "vhost": "/", "destination": "jobs", "routing_key": "#"},
              {"source": "events", "vhost": "/", "destination": "amq.gen-1", "routing_key": "#"}
]})";

bool tells(const Configuration& loaded, const char* words) {
  return std::any_of(
      loaded.notices.begin(), loaded.notices.end(),
      [words](const std::string& notice) { return notice.find(words) != std::string::npos; });
}

TEST(RabbitMqFiles, AnExportHoldsAsFarAsItCan) {
  const Definitions all = load_yaml(kExport, "f").definitions;
  EXPECT_EQ(all.users.at(0).tags, (std::vector<std::string>{"administrator", "monitoring"}));
  EXPECT_EQ(all.vhosts.at(0).description, "main");
  EXPECT_EQ(all.vhosts.at(0).limits.max_connections, 50);
  EXPECT_EQ(all.operator_policies.at(0).name, "cap");
  EXPECT_EQ(all.permissions.size(), 1u);
  ASSERT_EQ(all.queues.size(), 1u);
  EXPECT_EQ(protocol::FieldTable(all.queues[0].arguments).find("x-queue-type")->string(), "quorum");
  EXPECT_EQ(all.bindings.size(), 1u);
}

TEST(RabbitMqFiles, EachThingThatIsLeftOutIsNamed) {
  const Configuration loaded = load_yaml(kExport, "f");
  for (const char* words : {"'mover'", "'amq.gen-1'", "x-lvc", "'gone'", "topic permission"}) {
    EXPECT_TRUE(tells(loaded, words)) << words;
  }
  EXPECT_EQ(loaded.notices.size(), 5u);
}

TEST(RabbitMqFiles, DefinitionsThatWereWrittenByHandAreRecognised) {
  EXPECT_EQ(load_yaml(R"({"vhosts": [{"name": "a", "metadata": {}}]})", "f.json")
                .definitions.vhosts.at(0)
                .name,
            "a");
}

TEST(RabbitMqFiles, TheExportOfOneVhostKeepsItsPolicies) {
  const char* text = R"({"rabbit_version": "3.10.8", "queues": [{"name": "q"}],
   "policies": [{"vhost": "shop", "name": "p", "pattern": "", "definition": {"expires": 1}}]})";
  EXPECT_EQ(load_yaml(text, "f").definitions.policies.at(0).vhost, "/");
}

TEST(RabbitMqFiles, EscapesOfJsonAreRead) {
  const char* text = R"({"queues": [{"name": "\ud83d\ude00 \u00e4 \\ud83d\\ude00"}]})";
  EXPECT_EQ(load_yaml(text, "f.json").definitions.queues.at(0).name, R"(😀 ä \ud83d\ude00)");
}

TEST(RabbitMqFiles, NothingThatRestrictsIsLeftOut) {
  EXPECT_TRUE(load_yaml("{parameters: [], listeners: [localhost]}", "f").listeners_configured);
  test::expect_cures(
      {{"{parameters: [], topic_permissions: [{user: guest, exchange: e, write: '(', read: ''}]}",
        "not a regular expression"}});
}

TEST(RabbitMqFiles, IncludedDefinitionsGiveWayToTheFileThatNamesThem) {
  const auto folder =
      std::filesystem::temp_directory_path() / ("leveret-definitions-" + std::to_string(getpid()));
  std::filesystem::create_directories(folder);
  std::ofstream(folder / "export.json") << kExport;
  for (const std::string path : {"export.json", ".", "[export.json]"}) {
    const Configuration loaded =
        load_yaml("definitions: " + path + "\nexchanges: [{name: events, type: fanout}]",
                  folder / "leveret.yaml");
    EXPECT_EQ(loaded.definitions.exchanges.at(0).type, "fanout");
    EXPECT_EQ(loaded.definitions.users.at(0).name, "shop");
    EXPECT_TRUE(tells(loaded, "export.json:17:"));
  }
  std::filesystem::remove_all(folder);
}

TEST(RabbitMqFiles, KeysOfRabbitMqConfAreTakenOrListed) {
  for (const char* line_end : {"\n", "\r\n", "\r"}) {
    std::string text = "\xEF\xBB\xBF";
    for (const char* line :
         {"# ours", "listeners.tcp.default = 5673", "heartbeat = 30 # seconds",
          "vm_memory_high_watermark.absolute = 2GB", "default_user = app", "default_pass = 'a#b'",
          "loopback_users.guest = false", "net_ticktime = 60"}) {
      text.append(line).append(line_end);
    }
    const Configuration loaded = load_yaml(text, "f");
    EXPECT_EQ(loaded.settings.listeners, (std::vector<Listener>{{"*", 5673}}));
    EXPECT_EQ(loaded.settings.limits.heartbeat_s, 30);
    EXPECT_EQ(loaded.settings.limits.memory_watermark_bytes, 2'000'000'000u);
    EXPECT_TRUE(loaded.settings.loopback_users.empty());
    EXPECT_EQ(loaded.definitions.users.at(0).name, "app");
    EXPECT_EQ(loaded.notices,
              std::vector<std::string>{"f:8:1: 'net_ticktime' has no meaning here"});
  }
}

TEST(RabbitMqFiles, AClosedPortIsNotOpened) {
  test::expect_cures({{"listeners.tcp = none", "no listener is left"}});
}

}  // namespace
TEST(RabbitmqConfWithTls, KeepsThePlainPortAndAsksForCertificates) {
  const Settings settings =
      load_yaml(
          "listeners.ssl.default = 5671\nssl_options.certfile = /c\nssl_options.keyfile = /k\n"
          "ssl_options.cacertfile = /a\nssl_options.verify = verify_peer\n"
          "ssl_options.versions.1 = tlsv1.3\nssl_cert_login_from = common_name\n",
          "conf")
          .settings;
  EXPECT_EQ(settings.listeners, (std::vector<Listener>{{"*", 5671, true}, {"*", 5672}}));
  EXPECT_EQ(settings.tls->client_certificates, TlsSettings::Clients::kRequired);
  EXPECT_EQ(settings.tls->login_from, TlsSettings::LoginFrom::kCommonName);
  EXPECT_TRUE(settings.tls->only_1_3);
}

}  // namespace leveret::config::rabbitmq_files_test
