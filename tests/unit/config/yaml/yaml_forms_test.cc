#include <gtest/gtest.h>
#include <initializer_list>
#include <string>

#include "config/model/password.h"
#include "config/yaml/yaml_loader.h"
#include "protocol/field_table.h"
#include "tests/unit/config/yaml/yaml_error_cases.h"

// The forms in which people write one and the same thing. Each means what a reader would say it
// means, or is refused with the cure.
namespace leveret::config::yaml_forms_test {
namespace {

using protocol::FieldTable;
using test::expect_cures;

Configuration load_form(const std::string& text) {
  return load_yaml(text, "f");
}

// Loads `text` with FORM replaced by the form.
Configuration load_form(const std::string& text, const std::string& form) {
  std::string whole = text;
  return load_form(whole.replace(whole.find("FORM"), 4, form));
}

using Forms = std::initializer_list<const char*>;

TEST(YamlForms, SwitchesAreTrueOrFalseInAllTheirForms) {
  const std::string queue = "queues: [{name: q, auto_delete: FORM}]";
  for (const char* form :
       Forms{"true", "True", "TRUE", "yes", "Yes", "on", "ON", "\"true\"", "'yes'", "1"}) {
    EXPECT_TRUE(load_form(queue, form).definitions.queues.at(0).auto_delete) << form;
  }
  for (const char* form : Forms{"false", "False", "no", "off", "\"false\"", "0"}) {
    EXPECT_FALSE(load_form(queue, form).definitions.queues.at(0).auto_delete) << form;
  }
  expect_cures({{"queues: [{name: q, durable: maybe}]", "expected true or false"},
                {"queues: [{name: q, durable: ''}]", "expected true or false"}});
}

TEST(YamlForms, IntegersMayBeQuotedAndHaveUnderscores) {
  for (const char* form : Forms{"5844", "\"5844\"", "'5844'", "5_844", "5844.0", "5.844e3", "05844",
                                "+5844", "' 5844 '"}) {
    EXPECT_EQ(load_form("listeners: [{port: FORM}]", form).settings.listeners.at(0).port, 5844)
        << form;
  }
  expect_cures({{"loops: 1,5", "did you mean 1.5?"},
                {"limits: {connection_max: '1,000'}", "did you mean 1000?"},
                {"limits: {connection_max: '1,000,000'}", "did you mean 1000000?"},
                {"loops: 5__0", "expected an integer"},
                {"loops: _5", "expected an integer"},
                {"loops: 0x10", "expected an integer"},
                {"loops: two", "expected an integer"}});
}

TEST(YamlForms, SizesTakeEveryUnit) {
  struct Size {
    const char* form;
    std::uint64_t bytes;
  };
  for (const Size& size : {Size{"16MiB", 16777216},
                           Size{"16M", 16777216},
                           Size{"16m", 16777216},
                           Size{"16Mi", 16777216},
                           Size{"16 MiB", 16777216},
                           Size{"16mib", 16777216},
                           Size{"16MB", 16000000},
                           Size{"16mb", 16000000},
                           Size{"16Mb", 16000000},
                           Size{"16384k", 16777216},
                           Size{"16384K", 16777216},
                           Size{"16384KiB", 16777216},
                           Size{"16000kB", 16000000},
                           Size{"16_777_216", 16777216},
                           Size{"\"16777216\"", 16777216},
                           Size{"16777216 bytes", 16777216},
                           Size{"16777216B", 16777216},
                           Size{"0.25GiB", 268435456},
                           Size{"0.25G", 268435456},
                           Size{".25GB", 250000000},
                           Size{"1.5MB", 1500000},
                           Size{"1.1MB", 1100000},
                           Size{"16\xC2\xA0MiB", 16777216},
                           Size{"2e7", 20000000},
                           Size{"128 megabytes", 0},
                           Size{"1.5", 0},
                           Size{"-16MiB", 0},
                           Size{"16Mbit", 0}}) {
    const std::string text = "limits: {max_message_size: " + std::string(size.form) + "}";
    if (size.bytes == 0) {
      expect_cures({{text, "expected a size such as 128MiB or 50MB, or bytes"}});
    } else {
      EXPECT_EQ(load_form(text).settings.limits.max_message_size, size.bytes) << size.form;
    }
  }
  expect_cures({{"limits: {max_message_size: '16,5MB'}", "did you mean 16.5MB?"}});
}

TEST(YamlForms, DurationsTakeEveryUnit) {
  struct Duration {
    const char* form;
    std::int64_t ms;
  };
  for (const Duration& duration :
       {Duration{"30s", 30000},        Duration{"30 s", 30000},     Duration{"30sec", 30000},
        Duration{"30 seconds", 30000}, Duration{"30S", 30000},      Duration{"\"30s\"", 30000},
        Duration{"1m30s", 90000},      Duration{"1m 30s", 90000},   Duration{"0.5m", 30000},
        Duration{"0.5h", 1800000},     Duration{"1 hour", 3600000}, Duration{"2 min", 120000},
        Duration{"30000", 30000},      Duration{"30_000", 30000},   Duration{"3e4", 30000},
        Duration{"1500 ms", 1500},     Duration{"1.5s", 1500},      Duration{"1M", 0},
        Duration{"1m30", 0},           Duration{"30s1m", 0},        Duration{"30s30s", 0},
        Duration{"soon", 0},           Duration{"''", 0},           Duration{"5 parsecs", 0}}) {
    const std::string text = "limits: {handshake_timeout: " + std::string(duration.form) + "}";
    if (duration.ms == 0) {
      expect_cures({{text, "expected a duration such as 10s, 500ms or 1m"}});
    } else {
      EXPECT_EQ(load_form(text).settings.limits.handshake_timeout_ms, duration.ms) << duration.form;
    }
  }
}

TEST(YamlForms, BareHeartbeatIsInSecondsAndMayBeOff) {
  const auto heartbeat = [](const char* form) {
    return load_form("limits: {heartbeat: FORM}", form).settings.limits.heartbeat_s;
  };
  EXPECT_EQ(heartbeat("30"), 30);
  EXPECT_EQ(heartbeat("\"30\""), 30);
  EXPECT_EQ(heartbeat("1m30s"), 90);
  for (const char* form : Forms{"0", "0s", "off", "Off", "none", "no", "false"}) {
    EXPECT_EQ(heartbeat(form), 0) << form;
  }
  expect_cures({{"durability: {interval: 200}", "expected a duration such as 10s, 500ms or 1m"}});
}

TEST(YamlForms, SharesMayBePercentages) {
  for (const char* form : Forms{"0.6", "60%", "60 %", "\"0.6\"", ".6", "'60%'"}) {
    EXPECT_EQ(load_form("limits: {memory_watermark: FORM}", form).settings.limits.memory_watermark,
              0.6)
        << form;
  }
  EXPECT_EQ(
      load_form("limits: {disk_free_limit: {relative: 150%}}").settings.limits.disk_free_relative,
      1.5);
  expect_cures({{"limits: {memory_watermark: 0,5}", "did you mean 0.5?"},
                {"limits:\n  memory_watermark: 0,5\n", "did you mean 0.5?"},
                {"limits: {memory_watermark: 60}", "did you mean 60%?"},
                {"limits: {memory_watermark: 160%}", "expected a share above 0, at most 1"}});
}

TEST(YamlForms, WordsMayBeOfAnyCase) {
  EXPECT_EQ(load_form("logging: {level: INFO}").settings.log.level, LogLevel::kInfo);
  EXPECT_EQ(load_form("logging: {level: warn}").settings.log.level, LogLevel::kWarning);
  EXPECT_EQ(load_form("logging: {level: Warning}").settings.log.level, LogLevel::kWarning);
  EXPECT_EQ(load_form("durability: FSYNC").settings.durability.mode, Durability::Mode::kFsync);
  const Definitions definitions =
      load_form(
          "exchanges: [{name: x, type: Topic}, {name: y, type: X_Random}]\n"
          "policies: [{name: p, pattern: '', apply-to: Classic-Queues, definition: {expires: 1}}]\n"
          "bindings: [{source: x, destination: y, destination_type: Exchange}]\n"
          "vhosts: [{name: /, default_queue_type: Quorum}]\n")
          .definitions;
  EXPECT_EQ(definitions.exchanges.at(0).type, "topic");
  EXPECT_EQ(definitions.exchanges.at(1).type, "x-random");
  EXPECT_EQ(definitions.policies.at(0).apply_to, ApplyTo::kClassicQueues);
  EXPECT_EQ(definitions.bindings.at(0).destination_kind, DestinationKind::kExchange);
  EXPECT_EQ(definitions.vhosts.at(0).default_queue_type, "quorum");
}

TEST(YamlForms, KeysMayJoinTheirWordsInAnyWay) {
  for (const char* form : Forms{"auto_delete", "auto-delete", "autoDelete", "AutoDelete",
                                "autodelete", "AUTO_DELETE"}) {
    EXPECT_TRUE(
        load_form("Queues: [{Name: q, FORM: true}]", form).definitions.queues.at(0).auto_delete)
        << form;
  }
  EXPECT_EQ(
      load_form("policies: [{name: p, pattern: '', apply_to: queues, definition: {expires: 1}}]")
          .definitions.policies.at(0)
          .apply_to,
      ApplyTo::kQueues);
  expect_cures(
      {{"queues: [{name: q, auto_delete: true, auto-delete: false}]",
        "'auto-delete' is the same key as 'auto_delete' in line 1"},
       {"queues: [{name: q, auto_delte: true}]", "did you mean auto_delete?"},
       {"lops: 1", "did you mean loops?"},
       {"log: {level: info}", "did you mean logging?"},
       {"bindings: [{source: amq.topic, destination: q, key: k}]", "did you mean routing_key?"}});
}

// The type, size and text of an argument.
std::string typed(const std::string& table, const char* key) {
  const auto value = FieldTable(table).find(key);
  return value ? std::string(1, value->type) + ":" + value->to_text() : "none";
}

TEST(YamlForms, KnownArgumentsOfQueuesAreReadAsEverythingElse) {
  struct Argument {
    const char* key;
    const char* form;
    const char* value;
  };
  for (const Argument& c :
       {Argument{"x-message-ttl", "60s", "I:60000"},
        Argument{"x-message-ttl", "\"60000\"", "I:60000"},
        Argument{"x-message-ttl", "60_000", "I:60000"}, Argument{"x-message-ttl", "6e4", "I:60000"},
        Argument{"x-message-ttl", "60000.0", "I:60000"},
        Argument{"x-message-ttl", "60000", "I:60000"}, Argument{"x-expires", "1h", "I:3600000"},
        Argument{"x-consumer-timeout", "30 minutes", "I:1800000"},
        Argument{"x-max-length", "1_000_000", "I:1000000"},
        Argument{"x-max-length-bytes", "1GiB", "I:1073741824"},
        Argument{"x-max-length-bytes", "4GiB", "l:4294967296"},
        Argument{"x-max-priority", "\"10\"", "I:10"}, Argument{"x-max-length", "0050", "I:50"},
        Argument{"x-single-active-consumer", "yes", "t:true"},
        Argument{"x-single-active-consumer", "\"true\"", "t:true"},
        Argument{"x-overflow", "Reject_Publish", "S:reject-publish"},
        Argument{"x-queue-mode", "Lazy", "S:lazy"},
        Argument{"x-dead-letter-exchange", "404", "S:404"}}) {
    const std::string text =
        "queues: [{name: q, arguments: {" + std::string(c.key) + ": " + c.form + "}}]";
    EXPECT_EQ(typed(load_form(text).definitions.queues.at(0).arguments, c.key), c.value) << text;
  }
  expect_cures({{"queues: [{name: q, arguments: {x-message-ttl: never}}]",
                 "expected milliseconds, or a duration such as 60s"},
                {"queues: [{name: q, arguments: {x-max-length-bytes: lots}}]",
                 "expected bytes, or a size such as 128MiB"},
                {"queues: [{name: q, arguments: {x-max-length: 1.5}}]", "expected an integer"}});
}

TEST(YamlForms, KnownKeysOfPoliciesAndExchangesAreReadSoToo) {
  const Definitions definitions =
      load_form(
          "policies: [{name: p, pattern: '', definition: {message-ttl: 10m, max_length: '5',\n"
          "  overflow: Drop-Head, alternate-exchange: '1', queue-version: 2.0}}]\n"
          "exchanges: [{name: x, type: x-message-deduplication,\n"
          "  arguments: {x-cache-size: 1_000, x-cache-ttl: 1m}}]\n")
          .definitions;
  const std::string& policy = definitions.policies.at(0).definition;
  EXPECT_EQ(typed(policy, "message-ttl"), "I:600000");
  EXPECT_EQ(typed(policy, "max-length"), "I:5");
  EXPECT_EQ(typed(policy, "overflow"), "S:drop-head");
  EXPECT_EQ(typed(policy, "alternate-exchange"), "S:1");
  EXPECT_EQ(typed(policy, "queue-version"), "I:2");
  EXPECT_EQ(typed(definitions.exchanges.at(0).arguments, "x-cache-ttl"), "I:60000");
  expect_cures({{"policies: [{name: p, pattern: '', definition: {x-message-ttl: 5}}]",
                 "did you mean message-ttl?"},
                {"policies: [{name: p, pattern: '', definition: {max-lenght: 5}}]",
                 "did you mean max-length?"}});
}

TEST(YamlForms, BindingsToHeadersExchangesTakeTheirWordInAnyCase) {
  const auto bindings = load_form(
                            "queues: [q]\n"
                            "bindings: [{source: amq.headers, destination: q,\n"
                            "  arguments: {x-match: ANY, kind: ANY}}]\n")
                            .definitions.bindings;
  EXPECT_EQ(typed(bindings.at(0).arguments, "x-match"), "S:any");
  EXPECT_EQ(typed(bindings.at(0).arguments, "kind"), "S:ANY");
}

TEST(YamlForms, OtherArgumentsKeepTheTypeThatTheyAreWrittenWith) {
  const std::string table = load_form(
                                "queues: [{name: q, arguments: {a: '5', b: 5, c: 60s, d: yes,\n"
                                "  e: 'true', f: True, message-ttl: 60s}}]")
                                .definitions.queues.at(0)
                                .arguments;
  EXPECT_EQ(typed(table, "a"), "S:5");
  EXPECT_EQ(typed(table, "b"), "I:5");
  EXPECT_EQ(typed(table, "c"), "S:60s");
  EXPECT_EQ(typed(table, "d"), "S:yes");
  EXPECT_EQ(typed(table, "e"), "S:true");
  EXPECT_EQ(typed(table, "f"), "t:true");
  EXPECT_EQ(typed(table, "message-ttl"), "S:60s");
}

TEST(YamlForms, MisspeltArgumentsAreToldOnce) {
  using Notices = std::vector<std::string>;
  EXPECT_EQ(load_form("queues:\n- {name: a, arguments: {message-ttl: 1}}\n"
                      "- {name: b, arguments: {message-ttl: 1, x-mesage-ttl: 2, x-own: 3}}\n")
                .notices,
            (Notices{"f:2:25: queues[0].arguments: 'message-ttl' has no effect; did you mean "
                     "x-message-ttl?",
                     "f:3:41: queues[1].arguments: 'x-mesage-ttl' has no effect; did you mean "
                     "x-message-ttl?"}));
  EXPECT_EQ(load_form("queues: [{name: a, arguments: {x-ttl: 5, x-owner: b}}]").notices,
            Notices{"f:1:32: queues[0].arguments: 'x-ttl' has no effect; did you mean "
                    "x-message-ttl?"});
  EXPECT_EQ(load_form("exchanges: [{name: a, arguments: {x-alternate-exchange: b}}]").notices,
            Notices{"f:1:35: exchanges[0].arguments: 'x-alternate-exchange' has no effect; did you "
                    "mean alternate-exchange?"});
}

TEST(YamlForms, NamesMayStandWithoutAList) {
  const auto tags = [](const char* form) {
    return load_form("users: [{name: u, password: p, tags: FORM}]", form)
        .definitions.users.at(0)
        .tags;
  };
  using Names = std::vector<std::string>;
  EXPECT_EQ(tags("administrator"), Names{"administrator"});
  EXPECT_EQ(tags("\"\""), Names{});
  EXPECT_EQ(tags("\"a,b\""), (Names{"a", "b"}));
  EXPECT_EQ(tags("'a, b'"), (Names{"a", "b"}));
  EXPECT_EQ(tags("[a, b]"), (Names{"a", "b"}));
  EXPECT_EQ(load_form("loopback_users: guest").settings.loopback_users, Names{"guest"});
  EXPECT_EQ(load_form("loopback_users: none").settings.loopback_users, Names{});
}

TEST(YamlForms, SectionsMayBeListsOfNamesOrMappingsByName) {
  for (const char* form :
       Forms{"[jobs, lost]", "{jobs: {durable: true}, lost: {}}", "\n  jobs:\n  lost:\n",
             "\n- jobs\n- name: lost\n", "[{name: jobs}, lost]", "{jobs: , lost: {name: lost}}"}) {
    const auto queues = load_form("queues: " + std::string(form)).definitions.queues;
    ASSERT_EQ(queues.size(), 2u) << form;
    EXPECT_EQ(queues[0].name, "jobs");
    EXPECT_EQ(queues[1].name, "lost");
  }
  EXPECT_EQ(load_form("queues: {name: jobs, durable: false}").definitions.queues.at(0).name,
            "jobs");
  EXPECT_EQ(load_form("queues: jobs").definitions.queues.at(0).name, "jobs");
  const Definitions definitions =
      load_form(
          "vhosts: [/, staging]\nexchanges: {events: {type: topic, vhost: staging}}\n"
          "users: {app: {password: secret}}\n"
          "permissions: {user: app, configure: '', write: '', read: ''}\n"
          "policies: {ttl: {pattern: '', definition: {message-ttl: 1s}}}\n")
          .definitions;
  EXPECT_EQ(definitions.vhosts.at(1).name, "staging");
  EXPECT_EQ(definitions.exchanges.at(0).type, "topic");
  EXPECT_TRUE(verify_password(definitions.users.at(0), "secret"));
  EXPECT_EQ(definitions.permissions.at(0).user, "app");
  EXPECT_EQ(definitions.policies.at(0).name, "ttl");
  expect_cures({{"queues: jobs, lost", "expected [jobs, lost]"},
                {"queues: {jobs: 5}", "expected jobs: {KEY: VALUE}"},
                {"queues: {jobs: {name: other}}", "expected one of them"},
                {"users: [app]", "expected {name: NAME, password: PASSWORD}"}});
}

TEST(YamlForms, ListenersMayBePortsAndAddresses) {
  struct Form {
    const char* form;
    Listener listener;
  };
  for (const Form& c : {Form{"[5844]", {"", 5844}}, Form{"5844", {"", 5844}},
                        Form{"[\"5844\"]", {Listener{}.address, 5844}},
                        Form{"[\"127.0.0.1:5844\"]", {"127.0.0.1", 5844}},
                        Form{"[0.0.0.0:5844]", {"0.0.0.0", 5844}},
                        Form{"['[::1]:5844']", {"::1", 5844}}, Form{"['::1']", {"::1", 5672}},
                        Form{"['::']", {"::", 5672}}, Form{"['[::]']", {"::", 5672}},
                        Form{"['*:5844']", {"*", 5844}}, Form{"[localhost]", {"localhost", 5672}},
                        Form{"[{address: localhost}]", {"localhost", 5672}},
                        Form{"[{address: '*', port: 5844}]", {"*", 5844}},
                        Form{"[{address: mq-1.example.org}]", {"mq-1.example.org", 5672}},
                        Form{"{port: 5844}", {Listener{}.address, 5844}}}) {
    const auto listeners = load_form("listeners: " + std::string(c.form)).settings.listeners;
    ASSERT_EQ(listeners.size(), 1u) << c.form;
    EXPECT_EQ(listeners[0].address, c.listener.address) << c.form;
    EXPECT_EQ(listeners[0].port, c.listener.port) << c.form;
  }
  expect_cures({{"listeners:\n- address: ::\n", "in quotes"},
                {"listeners: [{address: ::}]", "in quotes"},
                {"listeners:\n- address: *\n", "put text that begins with * in quotes"},
                {"listeners: [70000]", "expected a port from 0 to 65535"},
                {"listeners: ['localhost:http']", "expected a port from 0 to 65535"},
                {"listeners: [10.0.0.0/8]", "expected an address such as 127.0.0.1"},
                {"listeners: ['tcp://localhost']", "expected an address such as 127.0.0.1"}});
}

TEST(YamlForms, EmptyPasswordHashIsTold) {
  EXPECT_EQ(load_form("users: [{name: u, password_hash: ''}]").notices.back(),
            "f:1:34: users[0].password_hash: is empty: this user cannot log in with a password");
}

TEST(YamlForms, AnchorsAndMergesWorkAsInComposeFiles) {
  const Definitions definitions = load_form(
                                      "x-defaults: &defaults\n"
                                      "  durable: false\n"
                                      "  arguments: &arguments {x-max-length: 5}\n"
                                      "x-more: &more {auto_delete: true, durable: true}\n"
                                      "queues:\n"
                                      "- {<<: *defaults, name: a}\n"
                                      "- name: b\n  auto-delete: false\n  <<: [*defaults, *more]\n"
                                      "- {name: c, arguments: *arguments}\n"
                                      "- name: d\n  arguments: {<<: *arguments, x-expires: 1s}\n")
                                      .definitions;
  const auto& queues = definitions.queues;
  ASSERT_EQ(queues.size(), 4u);
  EXPECT_FALSE(queues[0].durable);
  EXPECT_EQ(typed(queues[0].arguments, "x-max-length"), "I:5");
  EXPECT_FALSE(queues[1].durable);
  EXPECT_FALSE(queues[1].auto_delete);
  EXPECT_TRUE(queues[2].durable);
  EXPECT_EQ(queues[2].arguments, queues[0].arguments);
  EXPECT_EQ(typed(queues[3].arguments, "x-max-length"), "I:5");
  EXPECT_EQ(typed(queues[3].arguments, "x-expires"), "I:1000");
  expect_cures({{"x-a: &a [1]\nqueues: [{<<: *a}]", "expected an alias to a mapping"},
                {"queues: &a [*a]", "refers to the value that contains it"},
                {"data_dir: *nobody", "put text that begins with * in quotes"},
                {"x-a: {&a b: 1}\nloops: *a", "an anchor precedes a key"},
                {"users: [{name: u, password: &x}]", "put text that begins with & in quotes"}});
}

}  // namespace
}  // namespace leveret::config::yaml_forms_test
