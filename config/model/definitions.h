#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

// What a broker serves: plain data, filled from YAML and from the metadata store. Argument tables
// are encoded field tables (entries without size).
namespace leveret::config {

// Where a definition came from. What a client made is kept until a client removes it.
enum class Origin : std::uint8_t { kConfiguration, kClient };

// What all connections of a user or vhost may publish together.
struct PublishLimits {
  std::int64_t max_rate = -1;        // messages a second; -1: no limit
  std::int64_t max_bytes_rate = -1;  // bytes of bodies a second; -1: no limit

  friend bool operator==(const PublishLimits&, const PublishLimits&) = default;
};

// A limit that somebody has set to none: it is listed, which -1 is not.
inline constexpr std::int64_t kSetUnlimited = -2;

// vhost_limits.h has the names.
struct VhostLimits {
  std::int64_t max_connections = -1;  // -1: none
  std::int64_t max_queues = -1;
  std::int64_t max_bytes = -1;  // of message bodies
  std::int64_t max_channels = -1;
  std::int64_t max_consumers = -1;
  std::int64_t max_exchanges = -1;
  std::int64_t max_bindings = -1;
  PublishLimits publish = {};

  bool operator==(const VhostLimits&) const = default;
};

struct VhostDefinition {
  std::string name;
  std::string description;
  std::vector<std::string> tags;
  VhostLimits limits;
  // classic or quorum: of queues that are declared without x-queue-type. Empty: classic.
  std::string default_queue_type = {};
  bool protected_from_deletion = false;
  bool tracing = false;  // copies publishes and deliveries to amq.rabbitmq.trace
  // The broker has it without being told, so it may be changed or deleted at run time.
  bool built_in = false;

  bool operator==(const VhostDefinition&) const = default;
};

struct UserLimits {
  std::int64_t max_connections = -1;
  std::int64_t max_channels = -1;
  PublishLimits publish = {};

  bool operator==(const UserLimits&) const = default;
};

// A password as the configuration gives it. It is never stored, and it does not make two users
// differ.
struct ClearPassword {
  std::string text;  // empty: only the hash is known

  bool operator==(const ClearPassword&) const { return true; }
};

struct UserDefinition {
  std::string name;
  // As RabbitMQ's password_hash: base64 of salt and digest. Empty: the user cannot log in with a
  // password.
  std::string password_hash;
  std::string hashing_algorithm;  // see password.h
  std::vector<std::string> tags;
  UserLimits limits;
  bool built_in = false;
  ClearPassword password = {};

  bool operator==(const UserDefinition&) const = default;
};

struct PermissionDefinition {
  std::string user, vhost, configure, write, read;  // regular expressions
  bool built_in = false;

  bool operator==(const PermissionDefinition&) const = default;
};

struct TopicPermissionDefinition {
  std::string user, vhost, exchange, write, read;

  bool operator==(const TopicPermissionDefinition&) const = default;
};

struct ExchangeDefinition {
  std::string vhost, name, type = "direct";
  bool durable = true, auto_delete = false, internal = false;
  std::string arguments;
};

struct QueueDefinition {
  std::string vhost, name;
  bool durable = true, auto_delete = false;
  std::string arguments;
};

enum class DestinationKind : std::uint8_t { kQueue, kExchange };

struct BindingDefinition {
  std::string vhost, source, destination;
  DestinationKind destination_kind = DestinationKind::kQueue;
  std::string routing_key;
  std::string arguments;
  // Of one that is stored; see exchange::Binding.
  std::int64_t ordinal = 0;
  std::int64_t expires_at_ms = 0;
  // Only the bindings of routers expire. In other rows, this time says that x-rule is in effect.
  static constexpr std::int64_t kAppliesRule = -1;
};

enum class ApplyTo : std::uint8_t {
  kAll,
  kQueues,
  kExchanges,
  kClassicQueues,
  kQuorumQueues,
  kStreams
};

struct PolicyDefinition {
  std::string vhost, name, pattern;
  ApplyTo apply_to = ApplyTo::kAll;
  std::int32_t priority = 0;
  // Policy keys and values as an encoded field table: {"alternate-exchange": "ae"}.
  std::string definition;
  // Applies beside others, key by key; see PolicySet::match.
  bool merge = false;

  bool operator==(const PolicyDefinition&) const = default;
};

// A named value of some component, such as an extension's settings in a vhost.
struct ParameterDefinition {
  static constexpr const char* kShovel = "shovel";
  static constexpr const char* kGlobal = "global";  // of no vhost
  static constexpr const char* kUpstream = "federation-upstream";
  static constexpr const char* kUpstreamSet = "federation-upstream-set";

  // Whether it configures shovels or federation links. Such a parameter records who stored it.
  bool configures_links() const {
    return component == kShovel || component == kUpstream || component == kUpstreamSet;
  }

  std::string vhost, component, name;
  // Of the components above: a field table with the one entry "value".
  std::string value;

  bool operator==(const ParameterDefinition&) const = default;
};

struct Definitions {
  std::vector<VhostDefinition> vhosts;
  std::vector<UserDefinition> users;
  std::vector<PermissionDefinition> permissions;
  std::vector<TopicPermissionDefinition> topic_permissions;
  std::vector<PolicyDefinition> policies;
  std::vector<PolicyDefinition> operator_policies;
  std::vector<ExchangeDefinition> exchanges;
  std::vector<QueueDefinition> queues;
  std::vector<BindingDefinition> bindings;
  std::vector<ParameterDefinition> parameters;
  // The included file of each definition that has one: by its section, its vhost or "/", and its
  // name. A permission has the name of its user, and a binding "SOURCE DESTINATION KEY".
  std::map<std::array<std::string, 3>, std::string> included_from = {};
  // The parameters that come from a file in RabbitMQ's format, by vhost, component and name. Such
  // an entry can be skipped later, so it is stored even if it has a password.
  std::set<std::array<std::string, 3>> exported_parameters = {};
};

}  // namespace leveret::config
