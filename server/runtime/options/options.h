#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "config/yaml/yaml_loader.h"
#include "protocol/base/command_line.h"

namespace leveret::server {

// The command line of the daemon.
struct Options {
  enum class Action : std::uint8_t {
    kServe,
    kCheckConfig,
    kConfigSchema,
    kPing,
    kVerify,
    kRepair,
    kRecover,
    kRestore,
    kVersion,
    kHelp
  };
  Action action = Action::kServe;
  bool json = false;             // kVerify, kRepair
  bool strict = false;           // kCheckConfig: a warning fails the check
  bool without_secrets = false;  // kCheckConfig
  std::string route_tests;       // kCheckConfig: a file of tests to run after the check
  // Defaults for clients that are on other hosts: see apply_overrides().
  bool container = false;
  // With `container`, and unless it is given: what LEVERET_CONFIG_FILE names, or
  // /etc/leveret/leveret.yaml, or RabbitMQ's file, if it is there.
  std::string config_file;
  bool allows_loss = false;
  bool watches_config = false;
  std::optional<config::PeerAddress> follow;  // kServe: as a warm standby of that broker
  // kServe: take over from a warm standby even if that is unsafe; see promote_standby().
  bool force_promote = false;
  bool forget_configuration = false;  // kServe; see config/carry_over.h
  std::string archive;                // kRestore
  bool stops_links = false;           // kRestore
  std::optional<std::string> secret_file;
  std::optional<std::string> data_dir;
  std::optional<std::uint16_t> port;
  std::optional<std::uint16_t> management_port;
  std::optional<std::uint16_t> metrics_port;
  std::optional<bool> log_json;
  std::optional<std::string> bind;
  std::optional<config::LogLevel> log_level;
  std::optional<std::uint16_t> loops;
  std::optional<std::vector<std::string>> loopback_users;
  std::vector<std::string> arguments;  // all, with the program
};

// Throws OptionError with a sentence for the user.
Options parse_options(int argc, const char* const* argv);

// What --help prints.
const char* help_text();

// What the command line says wins over the file, and the environment's default user and vhost
// stand in where the file names no users (see apply_environment(), which throws). With
// `options.container` the broker listens on every address, and guest may come from anywhere, each
// only where the file has no key that says something else.
void apply_overrides(const Options& options, config::Configuration* configuration);

// The rabbitmq.conf of the RabbitMQ that this process replaces. In a container it need not exist.
// Empty if the process has Leveret's own configuration.
std::string rabbitmq_main_file(const Options& options, const config::Configuration& configuration);

}  // namespace leveret::server
