#include <gtest/gtest.h>
#include <string>

#include "config/yaml/yaml_loader.h"
#include "tests/unit/config/yaml/yaml_error_cases.h"

namespace leveret::config::yaml_errors_test {
namespace {

using test::error_of;
using test::expect_errors;
using test::repeat;

const std::string kTopKeys =
    "listeners, data_dir, durability, max_store_format, loops, logging, limits, compatibility, "
    "loopback_users, "
    "trusted_proxies, default_queue_type, add_timestamp, add_routing_node, "
    "definitions, include, vhosts, users, permissions, topic_permissions, policies, "
    "operator_policies, "
    "exchanges, "
    "queues, bindings, shovels, tls, auth, management, metrics, replication, cluster, "
    "amqp10, mqtt, stomp, websocket, event_exchange, discarded, shutdown, federation_upstreams, "
    "federation_upstream_sets";
const std::string kLimitKeys =
    "frame_max, channel_max, heartbeat, handshake_timeout, read_interval, max_message_size, "
    "connection_max, "
    "consumers_per_channel, memory_watermark, disk_free_limit, paging_budget, output_buffer, "
    "consumer_timeout, gather_max, gather_memory";

TEST(YamlErrors, SyntaxErrorsNameTheirPlace) {
  expect_errors({
      {"a: [",
       "f:1:5: not valid YAML: end of sequence flow not found; close the list with ], or put text "
       "with [ in quotes"},
      {"listeners: [1, 2\nloops: 3",
       "f:2:6: not valid YAML: end of sequence flow not found; close the list with ], or put text "
       "with [ in quotes"},
      {"\n\nlogging: {level: 'info",
       "f:3:23: not valid YAML: illegal EOF in scalar; a quote is not closed"},
      {"a: b: c",
       "f:1:5: not valid YAML: illegal map value; put text with ': ' in it, or ':' at its end, in "
       "quotes"},
      {"loops:\n\t- 1",
       "f:2:2: not valid YAML: illegal block entry; indent with spaces in place of tabs"},
      {"data_dir: @x",
       "f:1:11: not valid YAML: unknown token; put text that begins with @, % or ` in quotes"},
      {"data_dir: \"\\q\"",
       "f:1:14: not valid YAML: unknown escape character: q; in double quotes a backslash begins "
       "an escape: use single quotes"},
      {"data_dir: \"\\uD800\"", "f:1:18: not valid YAML: invalid unicode: 55296"},
      {"loops: ]", "f:1:8: not valid YAML: illegal flow end"},
      {"- a\nb: c",
       "f:2:1: a second document begins; expected one: put all keys into the first, and no --- "
       "between them"},
      {"loops: 1\n---\nloops: 2\n",
       "f:3:1: a second document begins; expected one: put all keys into the first, and no --- "
       "between them"},
      {"%YAML 9.9\n---\nloops: 1\n", "f:1:1: not valid YAML: YAML major version too large"},
  });
}

TEST(YamlErrors, TextThatIsNoYamlNamesItsPlace) {
  const std::string encoding =
      "not UTF-8 but perhaps Latin-1 or Windows-1252; expected a file that was saved as UTF-8";
  expect_errors({
      {"loops: 1\ndata_dir: \377", "f:2:11: " + encoding},
      {"loops: 1 # \303", "f:1:12: " + encoding},
      {"data_dir: \355\240\200", "f:1:11: " + encoding},
      {"data_dir: \004 x", "f:1:11: control character; expected text"},
      {"data_dir: \303\251\007", "f:1:12: control character; expected text"},
      {"data_dir: \"a\\0b\"", "f:1:11: contains a zero byte; expected text"},
      {std::string("l\000o\000", 4),
       "f:1:2: zero byte; expected UTF-8 text, or UTF-16 with a byte order mark"},
  });
}

TEST(YamlErrors, TopLevelMustBeAMappingOfKnownKeys) {
  expect_errors({
      {"5", "f:1:1: the document: got '5'; expected a mapping with " + kTopKeys},
      {"[a]", "f:1:1: the document: got a list; expected a mapping with " + kTopKeys},
      {"lops: 1", "f:1:1: the document: unknown key 'lops'; did you mean loops?"},
      {"loops: 1\nloops: 2", "f:2:1: duplicate key 'loops'; the first is at line 1"},
      {"? [a]\n: b", "f:1:3: a list or mapping is used as a key; expected text"},
      {"~: 1", "f:1:1: empty key; expected text"},
      {"? {a: b}\n: c", "f:1:3: a list or mapping is used as a key; expected text"},
  });
}

TEST(YamlErrors, AliasesNeedTheirAnchorAndTagsAreRefused) {
  expect_errors({
      {"data_dir: &a x\nloops: *a", "f:1:11: loops: got 'x'; expected an integer from 0 to 1024"},
      {"listeners: &a [*a]", "f:1:16: refers to the value that contains it"},
      {"data_dir: !x y", "f:1:11: unknown tag; put text that begins with ! in quotes"},
      {"listeners: !!set []", "f:1:12: unknown tag; put text that begins with ! in quotes"},
  });
  // Newer versions of yaml-cpp add the anchor's name in the middle.
  const std::string error = error_of("data_dir: *nobody");
  EXPECT_TRUE(error.starts_with("f:1:11: not valid YAML: the referenced anchor is not defined"));
  EXPECT_TRUE(error.ends_with("; put text that begins with * in quotes")) << error;
}

TEST(YamlErrors, ListenersAreChecked) {
  expect_errors({
      {"listeners:\n  - port: 70000",
       "f:2:11: listeners[0].port: got '70000'; expected an integer from 0 to 65535"},
      {"listeners:\n  - port: -1",
       "f:2:11: listeners[0].port: got '-1'; expected an integer from 0 to 65535"},
      {"listeners:\n  - port: 5672x",
       "f:2:11: listeners[0].port: got '5672x'; expected an integer from 0 to 65535"},
      {"listeners:\n  - {address: 10.0.0.0/8, port: 1}",
       "f:2:15: listeners[0].address: got '10.0.0.0/8'; expected an address such as 127.0.0.1 or "
       "'::', localhost, a host name, or '*' for all addresses"},
      {"listeners:\n  - {address: 1.2.3, port: 1}",
       "f:2:15: listeners[0].address: got '1.2.3'; expected an address such as 127.0.0.1 or '::', "
       "localhost, a host name, or '*' for all addresses"},
      {"listeners:\n  - {adress: 127.0.0.1}",
       "f:2:6: listeners[0]: unknown key 'adress'; did you mean address?"},
      {"listeners:\n  - {port: 1}\n  - {port: 1}",
       "f:3:5: listeners[1]: appears twice; expected each address and port once"},
  });
}

TEST(YamlErrors, SettingsAreChecked) {
  expect_errors({
      {"data_dir: ''", "f:1:11: data_dir: is empty; expected a directory"},
      {"data_dir: [a]", "f:1:11: data_dir: got a list; expected text"},
      {"data_dir:",
       "f:1:1: data_dir: got nothing; expected text, in quotes if it is ~ or begins with #"},
      {"loops: -1", "f:1:8: loops: got '-1'; expected an integer from 0 to 1024"},
      {"loops: 1.5", "f:1:8: loops: got '1.5'; expected an integer from 0 to 1024"},
      {"loops: many", "f:1:8: loops: got 'many'; expected an integer from 0 to 1024"},
      {"loops: 99999999999999999999",
       "f:1:8: loops: got '99999999999999999999'; expected an integer from 0 to 1024"},
      {"logging: {level: verbose}",
       "f:1:18: logging.level: got 'verbose'; expected trace, debug, info, warning or error"},
      {"logging: {levels: info}", "f:1:11: logging: unknown key 'levels'; did you mean level?"},
      {"logging: {file: {}}", "f:1:17: logging.file: got a mapping; expected text"},
      {"loopback_users: [a, a]",
       "f:1:21: loopback_users[1]: 'a' appears twice; expected each name once"},
      {"loopback_users: ['']", "f:1:18: loopback_users[0]: is empty; expected a name"},
  });
}

TEST(YamlErrors, LimitsAreChecked) {
  expect_errors({
      {"limits: []", "f:1:9: limits: got a list; expected a mapping with " + kLimitKeys},
      {"limits: {frame_max: 4095}",
       "f:1:21: limits.frame_max: got '4095'; expected a size such as 128MiB or 50MB, or bytes, "
       "from 4096 to 2097152"},
      {"limits: {frame_max: 4GiB}",
       "f:1:21: limits.frame_max: got '4GiB'; expected a size such as 128MiB or 50MB, or bytes, "
       "from 4096 to 2097152"},
      {"limits: {frame_max: -1}",
       "f:1:21: limits.frame_max: got '-1'; expected a size such as 128MiB or 50MB, or bytes, from "
       "4096 to 2097152"},
      {"limits: {channel_max: 0}",
       "f:1:23: limits.channel_max: got '0'; expected an integer from 1 to 65535"},
      {"limits: {channel_max: 65536}",
       "f:1:23: limits.channel_max: got '65536'; expected an integer from 1 to 65535"},
      {"limits: {heartbeat: 1500ms}",
       "f:1:21: limits.heartbeat: got '1500ms'; expected whole seconds"},
      {"limits: {heartbeat: -1s}",
       "f:1:21: limits.heartbeat: got '-1s'; expected a duration such as 10s, 500ms or 1m, at most "
       "65535s, or seconds"},
      {"limits: {heartbeat: 20h}",
       "f:1:21: limits.heartbeat: got '20h'; expected a duration such as 10s, 500ms or 1m, at most "
       "65535s, or seconds"},
      {"limits: {handshake_timeout: 0}",
       "f:1:29: limits.handshake_timeout: got '0'; expected a duration above 0"},
      {"limits: {handshake_timeout: 99999999999999999999s}",
       "f:1:29: limits.handshake_timeout: got '99999999999999999999s'; expected a duration such as "
       "10s, 500ms or 1m, at most 3600s, or milliseconds"},
      {"limits: {max_message_size: 1GiB}",
       "f:1:28: limits.max_message_size: got '1GiB'; expected a size such as 128MiB or 50MB, or "
       "bytes, from 1 to 536870912"},
      {"limits: {max_message_size: 0}",
       "f:1:28: limits.max_message_size: got '0'; expected a size such as 128MiB or 50MB, or "
       "bytes, from 1 to 536870912"},
      {"limits: {max_message_size: -5MiB}",
       "f:1:28: limits.max_message_size: got '-5MiB'; expected a size such as 128MiB or 50MB, or "
       "bytes, from 1 to 536870912"},
      {"limits: {max_message_size: {}}",
       "f:1:28: limits.max_message_size: got a mapping; expected a size such as 128MiB or 50MB, or "
       "bytes, from 1 to 536870912"},
      {"limits: {connection_max: -1}",
       "f:1:26: limits.connection_max: got '-1'; expected an integer from 0 to 4294967295"},
      {"limits: {connection_max: 4294967296}",
       "f:1:26: limits.connection_max: got '4294967296'; expected an integer from 0 to 4294967295"},
      {"limits: {consumers_per_channel: x}",
       "f:1:33: limits.consumers_per_channel: got 'x'; expected an integer from 0 to 4294967295"},
      {"limits: {memory_watermark: 0}",
       "f:1:28: limits.memory_watermark: got '0'; expected a share above 0, at most 1, or a size "
       "such as 2GiB"},
      {"limits: {memory_watermark: -0.5}",
       "f:1:28: limits.memory_watermark: got '-0.5'; expected a share above 0, at most 1, or a "
       "size such as 2GiB"},
      {"limits: {memory_watermark: 1.5}",
       "f:1:28: limits.memory_watermark: got '1.5'; expected a share above 0, at most 1, or a size "
       "such as 2GiB"},
      {"limits: {memory_watermark: lots}",
       "f:1:28: limits.memory_watermark: got 'lots'; expected a share above 0, at most 1, or a "
       "size such as 2GiB"},
      {"limits: {memory_watermark: 0.5x}",
       "f:1:28: limits.memory_watermark: got '0.5x'; expected a share above 0, at most 1, or a "
       "size such as 2GiB"},
      {"compatibility: {overflow_drops: all}",
       "f:1:33: compatibility.overflow_drops: got 'all'; expected lowest_priority or "
       "highest_priority"},
      {"limits: {disk_free_limit: -1}",
       "f:1:27: limits.disk_free_limit: got '-1'; expected a size such as 128MiB or 50MB, or "
       "bytes, from 0 to 9223372036854775807"},
      {"limits: {disk_free_limit: 99999999TiB}",
       "f:1:27: limits.disk_free_limit: got '99999999TiB'; expected a size such as 128MiB or 50MB, "
       "or bytes, from 0 to 9223372036854775807"},
      {"limits: {disk_free_limit: {relative: 0}}",
       "f:1:38: limits.disk_free_limit.relative: got '0'; expected a number above 0, at most 1000, "
       "as a multiple of the memory size"},
      {"limits: {disk_free_limit: {relative: 1GB}}",
       "f:1:38: limits.disk_free_limit.relative: got '1GB'; expected a number above 0, at most "
       "1000, as a multiple of the memory size"},
      {"limits: {disk_free_limit: {}}",
       "f:1:27: limits.disk_free_limit: has no 'relative'; expected that key"},
      {"limits: {disk_free_limit: [1]}",
       "f:1:27: limits.disk_free_limit: got a list; expected a size such as 128MiB or 50MB, or "
       "bytes, from 0 to 9223372036854775807"},
      {"limits: {paging_budget: 1023KiB}",
       "f:1:25: limits.paging_budget: got '1023KiB'; expected a size such as 128MiB or 50MB, or "
       "bytes, from 1048576 to 9223372036854775807"},
      {"limits: {output_buffer: 1}",
       "f:1:25: limits.output_buffer: got '1'; expected a size such as 128MiB or 50MB, or bytes, "
       "from 4096 to 1073741824"},
  });
}

TEST(YamlErrors, DurabilityIsChecked) {
  const std::string expected = "; expected fsync, os or {interval: 200ms}";
  expect_errors({
      {"durability: sync", "f:1:13: durability: got 'sync'" + expected},
      {"durability: interval", "f:1:13: durability: got 'interval'" + expected},
      {"durability: 200ms", "f:1:13: durability: got '200ms'" + expected},
      {"durability:", "f:1:1: durability: got nothing" + expected},
      {"durability: [fsync]", "f:1:13: durability: got a list" + expected},
      {"durability: {}", "f:1:13: durability: has no 'interval'; expected that key"},
      {"durability: {fsync: true}", "f:1:14: durability: unknown key 'fsync'; expected interval"},
      {"durability: {interval: 0}",
       "f:1:24: durability.interval: got '0'; expected a duration above 0, or fsync instead"},
      {"durability: {interval: 200}",
       "f:1:24: durability.interval: got '200'; expected a duration such as 10s, 500ms or 1m, at "
       "most 60s"},
      {"durability: {interval: 61s}",
       "f:1:24: durability.interval: got '61s'; expected a duration such as 10s, 500ms or 1m, at "
       "most 60s"},
  });
}

TEST(YamlErrors, DeepNestingEndsAt64Levels) {
  const auto nested = [](int depth) {
    return "exchanges: [{name: x, arguments: {a: " + repeat("[", depth) + repeat("]", depth) +
           "}}]";
  };
  EXPECT_EQ(error_of(nested(60)), "loaded");
  EXPECT_EQ(error_of(nested(61)), "f:1:98: nested too deeply; expected at most 64 levels");
  EXPECT_EQ(error_of(nested(100000)), "f:1:98: nested too deeply; expected at most 64 levels");
  EXPECT_EQ(error_of(repeat("{a: ", 65) + repeat("}", 65)),
            "f:1:257: nested too deeply; expected at most 64 levels");
  EXPECT_EQ(error_of(repeat("- ", 100000)),
            "f:1:129: nested too deeply; expected at most 64 levels");
}

TEST(YamlErrors, AliasesCannotMakeASmallFileLarge) {
  std::string bomb = "a: &a [x, x, x, x, x, x, x, x, x]\n";
  for (char c = 'b'; c < 'n'; ++c) {
    const std::string alias = std::string("*") + static_cast<char>(c - 1);
    bomb += std::string(1, c) + ": &" + c + " [" + repeat(alias + ", ", 8) + alias + "]\n";
  }
  EXPECT_EQ(error_of(bomb), "f:7:28: too many values; expected at most 4,000,000");
  // Nor with one long text, nor deeper than files may be.
  const std::string text = "x-a: &a " + std::string(1000000, 'x') + "\nx-b: [";
  test::expect_cures(
      {{text + repeat("*a, ", 1000) + "]", "too many values; expected at most 4,000,000"}});
  std::string deep = "x-a0: &a0 [x]\n";
  for (int i = 1; i < 100; ++i) {
    const std::string number = std::to_string(i);
    deep += "x-a" + number + ": &a" + number + " [*a" + std::to_string(i - 1) + "]\n";
  }
  EXPECT_EQ(error_of(deep), "f:64:14: nested too deeply; expected at most 64 levels");
}

TEST(YamlErrors, LargeFilesAreRefusedBeforeTheyAreParsed) {
  const std::string comment = "# " + std::string(kYamlBytesMax - 3, 'x') + "\n";
  EXPECT_EQ(error_of(comment), "loaded");
  EXPECT_EQ(error_of(comment + "\n"), "f:1:1: file is too large; expected at most 16 MiB");
}

TEST(YamlErrors, OnlyTheFirstIsTold) {
  EXPECT_EQ(error_of("loops: x\nlimits: {channel_max: 0}\nqueues: 5"),
            "f:1:8: loops: got 'x'; expected an integer from 0 to 1024");
}

TEST(YamlErrors, PasswordsAreNeverShown) {
  for (const char* text : {"users: [{name: u, password: [hunter2]}]",
                           "users: [{name: u, password: hunter2, password_hash: x}]",
                           "users: [{name: u, password: hunter2}, {name: u, password: hunter2}]"}) {
    EXPECT_EQ(error_of(text).find("hunter2"), std::string::npos) << text;
  }
}

TEST(YamlErrors, FilesThatCannotBeReadAreNamed) {
  const auto file_error = [](const std::string& path) -> std::string {
    try {
      load_yaml_file(path);
      return "loaded";
    } catch (const ConfigError& error) {
      return error.what();
    }
  };
  EXPECT_EQ(file_error("/nonexistent/leveret.yaml"),
            "/nonexistent/leveret.yaml: cannot be opened: No such file or directory; expected a "
            "readable YAML file");
  EXPECT_EQ(file_error("/"), "/: cannot be read: Is a directory; expected a readable YAML file");
  EXPECT_EQ(file_error("/dev/zero"), "/dev/zero:1:1: file is too large; expected at most 16 MiB");
}

}  // namespace
}  // namespace leveret::config::yaml_errors_test
