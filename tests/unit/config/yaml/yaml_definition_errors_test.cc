#include <gtest/gtest.h>
#include <string>

#include "tests/unit/config/yaml/yaml_error_cases.h"

namespace leveret::config::yaml_definition_errors_test {
namespace {

using test::expect_errors;
using test::repeat;

TEST(YamlDefinitionErrors, MistakesInVhostsAreRefusedWithTheirPlace) {
  expect_errors({
      {"vhosts: [{name: a, default_queue_type: ring}]",
       "f:1:40: vhosts[0].default_queue_type: got 'ring'; expected classic, quorum or stream"},
      {"vhosts: [{description: x}]", "f:1:10: vhosts[0]: has no 'name'; expected that key"},
      {"vhosts: [{name: ''}]", "f:1:17: vhosts[0].name: is empty; expected a name"},
      {"vhosts: [{name: " + std::string(256, 'a') + "}]",
       "f:1:17: vhosts[0].name: has 256 bytes; expected at most 255"},
      {"vhosts: [{name: a}, {name: a}]",
       "f:1:21: vhosts[1]: vhost 'a' appears twice; expected it once"},
      {"vhosts: [{name: a, limits: {max_queues: -2}}]",
       "f:1:41: vhosts[0].limits.max_queues: got '-2'; expected an integer from -1 to 2147483647"},
      {"vhosts: [{name: a, limits: {queues: 1}}]",
       "f:1:29: vhosts[0].limits: unknown key 'queues'; did you mean max_queues?"},
      {"vhosts: [{name: a, limits: {max_publish_rate: 0}}]",
       "f:1:47: vhosts[0].limits.max_publish_rate: got '0'; expected messages per second, at least "
       "1, or -1 for no limit"},
      {"vhosts: [{name: [a]}]", "f:1:17: vhosts[0].name: got a list; expected text"},
  });
}

TEST(YamlDefinitionErrors, MistakesInUsersAreRefusedWithTheirPlace) {
  expect_errors({
      {"users: [{password: p}]", "f:1:9: users[0]: has no 'name'; expected that key"},
      {"users: [{name: u}]",
       "f:1:9: users[0]: user 'u' has no password or several; expected one of password, "
       "password_hash, password_env, password_file"},
      {"users: [{name: u, password: ''}]",
       "f:1:29: users[0].password: the password is empty; expected at least one byte"},
      {"users: [{name: u, password: p, password_hash: ''}]",
       "f:1:9: users[0]: user 'u' has no password or several; expected one of password, "
       "password_hash, password_env, password_file"},
      {"users: [{name: u, password_env: LEVERET_TEST_UNSET}]",
       "f:1:33: users[0].password_env: environment variable 'LEVERET_TEST_UNSET' is not set; "
       "expected the password in it"},
      {"users: [{name: u, password_hash: abc}]",
       "f:1:34: users[0].password_hash: not a salted password hash; expected base64 of 36 bytes, "
       "got text that is not base64"},
      {"users: [{name: u, password_hash: kI3G}]",
       "f:1:34: users[0].password_hash: not a salted password hash; expected base64 of 36 bytes, "
       "got 3"},
      {"users: [{name: u, password_hash: '', hashing_algorithm: sha1}]",
       "f:1:57: users[0].hashing_algorithm: got 'sha1'; expected rabbit_password_hashing_sha256, "
       "rabbit_password_hashing_sha512, rabbit_password_hashing_md5 or leveret_pbkdf2_sha512"},
      {"users: [{name: u, password: p, hashing_algorithm: rabbit_password_hashing_md5}]",
       "f:1:51: users[0].hashing_algorithm: is set without password_hash; expected both or none"},
      {"users: [{name: u, password: p}, {name: u, password: q}]",
       "f:1:33: users[1]: user 'u' appears twice; expected it once"},
      {"users: [{name: u, password: p, limits: {max_channels: x}}]",
       "f:1:55: users[0].limits.max_channels: got 'x'; expected an integer from -1 to 2147483647"},
      {"users: [{name: u, password: p, limits: {max_publish_rate: 1MB}}]",
       "f:1:59: users[0].limits.max_publish_rate: got '1MB'; expected an integer from -1 to "
       "2147483647"},
      {"users: [{name: u, password: p, limits: {max_publish_bytes_rate: 0MB}}]",
       "f:1:65: users[0].limits.max_publish_bytes_rate: got '0MB'; expected a size per second, "
       "such as 1MB, or -1 for no limit"},
      {"users: [{name: u, password: ~}]",
       "f:1:19: users[0].password: got nothing; expected text, in quotes if it is ~ or begins with "
       "#"},
  });
}

TEST(YamlDefinitionErrors, MistakesInPermissionsAreRefusedWithTheirPlace) {
  expect_errors({
      {"permissions: [{user: nobody, configure: '', write: '', read: ''}]",
       "f:1:22: permissions[0].user: user 'nobody' does not exist; expected one of users"},
      {"permissions: [{user: guest, vhost: v, configure: '', write: '', read: ''}]",
       "f:1:36: permissions[0].vhost: vhost 'v' does not exist; expected one of vhosts"},
      {"permissions: [{user: guest, configure: '', write: ''}]",
       "f:1:15: permissions[0]: has no 'read'; expected that key"},
      {"permissions: [{user: guest, configure: '(', write: '', read: ''}]",
       "f:1:40: permissions[0].configure: not a regular expression: missing closing parenthesis at "
       "offset 1; expected PCRE syntax"},
      {"permissions: [{user: guest, configure: '', write: 'a**', read: ''}]",
       "f:1:51: permissions[0].write: not a regular expression: quantifier does not follow a "
       "repeatable item at offset 2; expected PCRE syntax"},
      {"permissions:\n  - {user: guest, configure: '', write: '', read: ''}\n  - {user: guest, "
       "configure: '', write: '', read: ''}",
       "f:3:5: permissions[1]: the permission of user 'guest' in vhost '/' appears twice; expected "
       "it once"},
      {"vhosts: []\npermissions: [{user: guest, configure: '', write: '', read: ''}]",
       "f:2:15: permissions[0]: vhost '/' does not exist; expected one of vhosts"},
      {"topic_permissions: [{user: guest, write: '', read: ''}]",
       "f:1:21: topic_permissions[0]: has no 'exchange'; expected that key"},
      {"topic_permissions: [{user: guest, exchange: x, write: '[', read: ''}]",
       "f:1:55: topic_permissions[0].write: not a regular expression: missing terminating ] for "
       "character class at offset 1; expected PCRE syntax"},
      {"topic_permissions: [{user: x, exchange: x, write: '', read: ''}]",
       "f:1:28: topic_permissions[0].user: user 'x' does not exist; expected one of users"},
      {"topic_permissions:\n- {user: guest, exchange: x, write: '', read: ''}\n- {user: guest, "
       "exchange: x, write: '', read: ''}",
       "f:3:3: topic_permissions[1]: the topic permission of user 'guest' for exchange 'x' in "
       "vhost '/' appears twice; expected it once"},
  });
}

TEST(YamlDefinitionErrors, MistakesInPoliciesAreRefusedWithTheirPlace) {
  expect_errors({
      {"policies: [{name: p, pattern: '('}]",
       "f:1:31: policies[0].pattern: not a regular expression: missing closing parenthesis at "
       "offset 1; expected PCRE syntax"},
      {"policies: [{name: p, pattern: 'a'}]",
       "f:1:12: policies[0]: has no 'definition'; expected that key"},
      {"policies: [{name: p, pattern: a, definition: {}}]",
       "f:1:46: policies[0].definition: no policy provided; expected keys and values"},
      {"policies: [{name: p, pattern: a, definition: {foo: 1}}]",
       "f:1:52: policies[0].definition.foo: is not a key of this kind of policy; "
       "expected another key or value"},
      {"policies:\n- name: p\n  pattern: a\n  definition:\n    max-length: 1\n    message-ttl: "
       "-1\n",
       "f:6:18: policies[0].definition.message-ttl: -1 is not a valid message TTL; expected "
       "another key or value"},
      {"policies: [{name: p, pattern: a, definition: [a]}]",
       "f:1:46: policies[0].definition: got a list; expected a mapping"},
      {"policies: [{name: p, pattern: a, apply-to: foo, definition: {expires: 1}}]",
       "f:1:44: policies[0].apply-to: got 'foo'; expected all, queues, exchanges, classic_queues, "
       "quorum_queues or streams"},
      {"policies: [{name: p, pattern: a, priority: high, definition: {expires: 1}}]",
       "f:1:44: policies[0].priority: got 'high'; expected an integer from -2147483648 to "
       "2147483647"},
      {"policies: [{name: p, vhost: v, pattern: a, definition: {expires: 1}}]",
       "f:1:29: policies[0].vhost: vhost 'v' does not exist; expected one of vhosts"},
      {"policies:\n- {name: p, pattern: a, definition: {expires: 1}}\n- {name: p, pattern: b, "
       "definition: {expires: 1}}",
       "f:3:3: policies[1]: policy 'p' in vhost '/' appears twice; expected it once"},
      {"operator_policies: [{name: p, pattern: a, definition: {alternate-exchange: a}}]",
       "f:1:76: operator_policies[0].definition.alternate-exchange: "
       "is not a key of this kind of policy; expected "
       "another key or value"},
      {"policies: [{name: p, pattern: a, merge: maybe, definition: {expires: 1}}]",
       "f:1:41: policies[0].merge: got 'maybe'; expected true or false"},
      {"policies: [{pattern: a, definition: {expires: 1}}]",
       "f:1:12: policies[0]: has no 'name'; expected that key"},
  });
}

TEST(YamlDefinitionErrors, MistakesInExchangesAreRefusedWithTheirPlace) {
  expect_errors({
      {"exchanges: [{type: topic}]", "f:1:13: exchanges[0]: has no 'name'; expected that key"},
      {"exchanges: [{name: amq.mine}]",
       "f:1:20: exchanges[0].name: exchange name 'amq.mine' contains reserved prefix 'amq.*'; "
       "expected another name"},
      {"exchanges: [{name: ''}]", "f:1:20: exchanges[0].name: is empty; expected a name"},
      {"exchanges: [{name: x, type: x-delayed-message}]",
       "f:1:13: exchanges[0]: x-delayed-message needs the argument x-delayed-type; expected a type "
       "of exchange, such as direct"},
      {"exchanges: [{name: x, type: x-delayed-message, arguments: {x-delayed-type: odd}}]",
       "f:1:76: exchanges[0].arguments.x-delayed-type: x-delayed-message needs the argument "
       "x-delayed-type; expected a type of exchange, such as direct"},
      {"exchanges: [{name: x, type: x-lvc}]",
       "f:1:29: exchanges[0].type: got 'x-lvc'; expected direct, fanout, topic, headers, "
       "x-consistent-hash, x-random, x-local-random, x-modulus-hash, x-delayed-message, "
       "x-recent-history, x-message-deduplication, x-router, x-mqtt-topic, x-routing-slip or "
       "x-federation-upstream"},
      {"exchanges: [{name: x, type: x-recent-history, arguments: {x-recent-history-length: 0}}]",
       "f:1:58: exchanges[0].arguments: Invalid argument 0, 'x-recent-history-length' must be a "
       "positive integer; expected how many it remembers"},
      {"exchanges: [{name: x, type: x-message-deduplication, arguments: {x-cache-size: 0}}]",
       "f:1:65: exchanges[0].arguments: Missing or invalid argument, 'x-cache-size' must be an "
       "integer greater than 0; expected x-cache-size: VALUES, and optionally x-cache-ttl: "
       "MILLISECONDS"},
      {"exchanges: [{name: x, type: x-consistent-hash, arguments: {hash-property: app_id}}]",
       "f:1:59: exchanges[0].arguments: Unsupported property: app_id; expected hash-header: "
       "HEADER, or hash-property: correlation_id, message_id or timestamp"},
      {"exchanges: [{name: x, type: x-local-random}]\nqueues: [{name: q}]\nbindings: [{source: x, "
       "destination: q, routing_key: k}]",
       "f:3:53: bindings[0].routing_key: is 'k'; expected none, for an x-local-random exchange"},
      {"exchanges: [{name: x, type: x-local-random}]\nbindings: [{source: x, destination: x, "
       "destination_type: exchange}]",
       "f:2:58: bindings[0].destination_type: is exchange; expected queue, for an x-local-random "
       "exchange"},
      {"exchanges: [{name: x, type: x-consistent-hash}]\nqueues: [{name: q}]\nbindings: [{source: "
       "x, destination: q, routing_key: heavy}]",
       "f:3:53: bindings[0].routing_key: The binding key must be an integer: 'heavy'; "
       "expected a weight, 1 or more"},
      {"exchanges: [{name: x, type: x-consistent-hash}]\nqueues: [{name: q}]\nbindings: [{source: "
       "x, destination: q}]",
       "f:3:12: bindings[0]: The binding key must be an integer: ''; expected a weight, 1 or "
       "more"},
      {"exchanges: [{name: x, vhost: v}]",
       "f:1:30: exchanges[0].vhost: vhost 'v' does not exist; expected one of vhosts"},
      {"exchanges: [{name: x, arguments: [a]}]",
       "f:1:34: exchanges[0].arguments: got a list; expected a mapping"},
      {"exchanges: [{name: x}, {name: x}]",
       "f:1:24: exchanges[1]: exchange 'x' in vhost '/' appears twice; expected it once"},
      {"exchanges: [{name: x, exclusive: true}]",
       "f:1:23: exchanges[0]: unknown key 'exclusive'; expected name, vhost, type, durable, "
       "auto_delete, internal, arguments"},
      {"exchanges: [{name: x, arguments: {n: 99999999999999999999}}]",
       "f:1:38: exchanges[0].arguments.n: got '99999999999999999999'; expected an integer of at "
       "most 64 bits, or quotes"},
      {"exchanges: [{name: x, arguments: {n: 1e999}}]",
       "f:1:38: exchanges[0].arguments.n: got '1e999'; expected a number that fits a double, or "
       "quotes"},
      {"exchanges: [{name: x, arguments: {" + std::string(256, 'k') + ": 1}}]",
       "f:1:35: exchanges[0].arguments: key of 256 bytes; expected at most 255"},
  });
}

TEST(YamlDefinitionErrors, MistakesInQueuesAreRefusedWithTheirPlace) {
  expect_errors({
      {"queues: [{durable: true}]", "f:1:10: queues[0]: has no 'name'; expected that key"},
      {"queues: [{name: amq.mine}]",
       "f:1:17: queues[0].name: queue name 'amq.mine' contains reserved prefix 'amq.*'; expected "
       "another name"},
      {"queues: [{name: " + repeat("\303\251", 128) + "}]",
       "f:1:17: queues[0].name: has 256 bytes; expected at most 255"},
      {"queues:\n- name: q\n  arguments:\n    x-max-length: 5\n    x-message-ttl: -1\n",
       "f:5:20: queues[0].arguments.x-message-ttl: invalid arg 'x-message-ttl' for queue 'q' in "
       "vhost '/': the value is negative; expected a valid argument"},
      {"queues: [{name: q, arguments: {x-overflow: foo}}]",
       "f:1:44: queues[0].arguments.x-overflow: invalid arg 'x-overflow' for queue 'q' in vhost "
       "'/': the choices are drop-head, reject-publish and reject-publish-dlx; expected a valid "
       "argument"},
      {"queues: [{name: q, arguments: {x-queue-type: ring}}]",
       "f:1:46: queues[0].arguments.x-queue-type: invalid arg 'x-queue-type' for queue 'q' in "
       "vhost '/': \"unsupported queue type 'ring'\"; expected a valid "
       "argument"},
      {"queues: [{name: q, arguments: {x-max-age: 1D}}]",
       "f:1:43: queues[0].arguments.x-max-age: invalid arg 'x-max-age' for queue 'q' "
       "in vhost '/' of queue type classic; expected a valid argument"},
      {"queues: [{name: q, durable: false, arguments: {x-queue-type: quorum}}]",
       "f:1:10: queues[0]: invalid property 'non-durable' for queue 'q' in vhost '/'; expected a "
       "durable queue without auto_delete"},
      {"queues: [{name: q, exclusive: true}]",
       "f:1:20: queues[0]: unknown key 'exclusive'; expected name, vhost, durable, auto_delete, "
       "arguments"},
      {"queues:\n  - {name: q}\n  - {name: q}",
       "f:3:5: queues[1]: queue 'q' in vhost '/' appears twice; expected it once"},
  });
}

TEST(YamlDefinitionErrors, MistakesInBindingsAreRefusedWithTheirPlace) {
  expect_errors({
      {"bindings: [{destination: q}]", "f:1:12: bindings[0]: has no 'source'; expected that key"},
      {"bindings: [{source: amq.topic}]",
       "f:1:12: bindings[0]: has no 'destination'; expected that key"},
      {"bindings: [{source: nope, destination: q}]",
       "f:1:21: bindings[0].source: no exchange 'nope' in vhost '/'; expected one of exchanges, or "
       "amq.*"},
      {"bindings: [{source: amq.nope, destination: q}]",
       "f:1:21: bindings[0].source: no exchange 'amq.nope' in vhost '/'; expected one of "
       "exchanges, or amq.*"},
      {"bindings: [{source: '', destination: q}]",
       "f:1:21: bindings[0].source: is empty; expected a name"},
      {"bindings: [{source: amq.topic, destination: q}]",
       "f:1:45: bindings[0].destination: no queue 'q' in vhost '/'; expected one of queues"},
      {"bindings: [{source: amq.topic, destination: x, destination_type: exchange}]",
       "f:1:45: bindings[0].destination: no exchange 'x' in vhost '/'; expected one of exchanges, "
       "or amq.*"},
      {"queues: [{name: q}]\nbindings: [{source: amq.topic, destination: q, destination_type: "
       "topic}]",
       "f:2:66: bindings[0].destination_type: got 'topic'; expected queue or exchange"},
      {"vhosts: [{name: a}, {name: b}]\nqueues: [{name: q, vhost: a}]\nbindings: [{source: "
       "amq.topic, vhost: b, destination: q}]",
       "f:3:55: bindings[0].destination: no queue 'q' in vhost 'b'; expected one of queues"},
      {"queues: [{name: q}]\nbindings: [{source: amq.topic, destination: q, routing_key: " +
           std::string(256, 'k') + "}]",
       "f:2:61: bindings[0].routing_key: has 256 bytes; expected at most 255"},
      {"queues: [{name: q}]\nbindings:\n- {source: amq.topic, destination: q, routing_key: k}\n- "
       "{source: amq.topic, destination: q, routing_key: k, arguments: {}}",
       "f:4:3: bindings[1]: the binding of 'q' to 'amq.topic' with key 'k' appears twice; expected "
       "it once"},
      {"queues: [{name: q}]\nbindings: [{source: amq.topic, destination: q, routing_key: [k]}]",
       "f:2:61: bindings[0].routing_key: got a list; expected text"},
      {"queues: [{name: q}]\nbindings: [{source: amq.topic, destination: q, key: k}]",
       "f:2:48: bindings[0]: unknown key 'key'; did you mean routing_key?"},
  });
}

}  // namespace
}  // namespace leveret::config::yaml_definition_errors_test
