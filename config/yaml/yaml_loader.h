#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "config/model/definitions.h"
#include "config/model/queue_hold.h"
#include "config/model/skipped_entry.h"
#include "config/model/vhost_defaults.h"
#include "config/settings.h"
#include "config/yaml/section_summary.h"

namespace leveret::config {

// A notice that `leveretctl attention` reports as long as the configuration is in force.
struct ConfigurationFinding {
  const char* trouble;  // a stable identifier
  std::string text;
};

// Identifies the definitions and access settings of a file.
struct FileIdentity {
  std::string digest;        // see identity_of()
  std::int64_t time_ms = 0;  // since 1970
};

// What the broker stores about the configuration that it has applied.
struct AppliedState {
  // Whether an LDAP back end at the end of auth_backends may run. These numbers are stored.
  enum class Ldap : std::uint8_t { kUnknown, kAllowed, kHeld };

  // Counts the different files that a cluster has applied. 0: release 0.3.0 or earlier has applied
  // it.
  std::int64_t version = 0;
  // With the time when it was first applied. The digest is empty if no other machine has the data.
  FileIdentity file;
  std::vector<QueueHold> holds;
  std::vector<AlternateHold> alternates;
  std::optional<std::uint64_t> held_discard_bytes;  // replaces discarded.max_bytes
  // Other arguments than those in force that the file has or had for an exchange, oldest first.
  // Clients may declare them.
  std::vector<ExchangeDefinition> other_exchange_arguments;
  // The same for queues, but with all sets. The last one of a queue is the file's newest.
  std::vector<QueueDefinition> queue_arguments;
  // Exchanges whose arguments wait for a reload; see hold_arguments_from_before_upgrade(). Without
  // a value, release 0.4.0 or earlier has applied the file.
  std::optional<std::vector<ExchangeDefinition>> waiting_exchanges;
  // The skipped entries that stand for nothing that was applied; see skipped_entries.h.
  std::vector<std::string> unmatched_entries;
  // Shovels and upstreams whose passwords are not stored, each with the digest of its value.
  std::vector<ParameterDefinition> absent_parameters;
  // If other machines have the data. The last one is empty without LDAP.
  std::string http_auth_digest, oauth_digest, ldap_digest;
  Ldap ldap = Ldap::kUnknown;             // kUnknown: a release without LDAP has applied the file
  std::vector<std::string> ldap_queries;  // the access queries that a rabbitmq.conf has ever set
};

// What a rabbitmq.conf says about LDAP beyond the settings; see config/ldap/activation.h.
struct LdapOrigin {
  // The back end is listed where release 0.4.0 ignored it, so it is not in the settings yet.
  bool is_pending = false;
  std::optional<LdapSettings> pending;
  std::string error;  // why the pending back end cannot be used
  std::vector<std::string> given_queries, default_queries;  // names of access queries
};

struct Configuration {
  void add_finding(const char* trouble, const std::string& text) {
    findings.push_back({trouble, text});
    notices.push_back(text);
  }

  Settings settings;
  Definitions definitions;
  std::vector<SkippedEntry> skipped;
  // False: the file names no users, and there is one default user: guest, or the one that the
  // default_* keys of a rabbitmq.conf describe. Its password hash is empty if a rabbitmq.conf loads
  // definitions and sets no default_pass; then it is meant to exist only if it gets a password.
  bool users_configured = false;
  // The default user's name and password were chosen, even if they are guest and guest.
  bool default_login_given = false;
  bool is_empty = false;  // there is no file, or it has only comments
  // The file that the definitions come from. With `is_empty`, only carry_over.h sets it.
  std::string file;
  bool forgets_last = false;               // --forget-configuration
  bool allows_loss = false;                // --allow-loss, for the file that the start has read
  bool opens_container_listeners = false;  // see server/runtime/options/container_listeners.h
  std::vector<ConfigurationFinding> findings;
  bool from_rabbitmq_conf = false;
  std::vector<std::string> variables_used;  // of the environment, by a rabbitmq.conf
  // Of a rabbitmq.conf: the default listeners that open if their plugins are enabled.
  std::vector<Listener> plugin_listeners;
  VhostDefaults vhost_defaults;  // of a rabbitmq.conf
  LdapOrigin ldap;
  // Whether the file has these keys, whatever they say: defaults for containers stand in if not.
  bool listeners_configured = false;
  bool loopback_users_configured = false;
  bool opens_guest_by_default = false;   // a container has emptied loopback_users
  bool amqp10_vhost_configured = false;  // in YAML, where it outranks the default vhost
  // What stands in the file and has no effect, or hardly the one that was meant, each with its
  // place. For the log, at start and at every reload.
  std::vector<std::string> notices;
  // In a cluster: of each key of the top level that should say the same on all nodes.
  std::map<std::string, std::uint64_t> digests;
  // For each key of the top level, so that a reload can say what has changed.
  std::map<std::string, SectionSummary> sections;
  FileIdentity as_read;  // with the time when this process read it
  // After a change of leader or a promotion: the definitions and access settings are the stored
  // ones, not those of the file.
  bool is_outdated = false;
  AppliedState applied;
  // What was read from the disk, for --watch-config and a node's restart. See input_files.h.
  std::map<std::string, std::string> inputs;
};

// what(): "FILE:LINE:COLUMN: KEY: what was wrong and what was expected".
class ConfigError : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Reads leveret.yaml. Unknown keys, bad values, bad regular expressions, duplicate names and
// references to things that are not declared are errors, each with its place. Throws ConfigError.
// In a cluster node that has restarted itself, the first call reads the inherited contents instead.
Configuration load_yaml_file(const std::string& path);
// Whether the file and its conf.d files have nothing but comments, or do not exist. Throws
// ConfigError.
bool is_blank_file(const std::string& path);
// The same from memory; `name` stands for the file in messages.
Configuration load_yaml(const std::string& text, const std::string& name);

}  // namespace leveret::config
