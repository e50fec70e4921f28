#include "server/runtime/options/options.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>
#include <string_view>
#include <sys/stat.h>

#include "config/rabbitmq/enabled_plugins.h"
#include "config/rabbitmq/erlang_sources.h"
#include "config/rabbitmq/rabbitmq_conf.h"
#include "config/yaml/input_files.h"
#include "config/yaml/yaml_environment.h"
#include "protocol/base/words.h"
#include "server/runtime/options/environment.h"
#include "server/runtime/options/exposure.h"
#include "server/runtime/options/protocol_plugins.h"
#include "server/runtime/options/rabbitmq_files.h"
#include "server/runtime/options/shared_ports.h"

namespace leveret::server {
namespace {

config::LogLevel parse_level(CommandLine& line) {
  using enum config::LogLevel;
  const std::map<std::string, config::LogLevel> levels{{"trace", kTrace},
                                                       {"debug", kDebug},
                                                       {"info", kInfo},
                                                       {"warning", kWarning},
                                                       {"error", kError}};
  return levels.at(line.one_of({"trace", "debug", "info", "warning", "error"}));
}

void set_option(Options* options, CommandLine& line) {
  const std::string name = line.name();
  if (name == "--config") {
    options->config_file = line.value();
  } else if (name == "--data-dir") {
    options->data_dir = line.value();
  } else if (name == "--follow") {
    options->follow = config::PeerAddress::parse(line.value());
    if (!options->follow)
      throw OptionError(name + ": '" + line.value() + "' is not HOST or HOST:PORT");
  } else if (name == "--secret-file") {
    options->secret_file = line.value();
  } else if (name == "--restore") {
    if (line.value().empty())
      throw OptionError(name + " needs the file that `leveretctl backup` wrote");
    options->archive = line.value();
  } else if (name == "--test-routes") {
    if (line.value().empty()) throw OptionError(name + " needs a file of tests");
    options->route_tests = line.value();
    options->without_secrets = true;
    options->action = Options::Action::kCheckConfig;
  } else if (name == "--port") {
    options->port = line.number(0, UINT16_MAX);
  } else if (name == "--management-port") {
    options->management_port = line.number(0, UINT16_MAX);
  } else if (name == "--metrics-port") {
    options->metrics_port = line.number(0, UINT16_MAX);
  } else if (name == "--log-format") {
    if (line.value() != "text" && line.value() != "json")
      throw OptionError(name + ": '" + line.value() + "' is neither text nor json");
    options->log_json = line.value() == "json";
  } else if (name == "--bind") {
    options->bind = line.value();
  } else if (name == "--log-level") {
    options->log_level = parse_level(line);
  } else if (name == "--loops") {
    options->loops = line.number(0, 1024);
  } else if (name == "--loopback-users") {
    // An unset shell variable must not open guest to other hosts.
    if (line.value().empty() || line.value().starts_with("--"))
      throw OptionError(name + " needs the names of users, or the word none");
    options->loopback_users = split_words(line.value() == "none" ? "" : line.value(), ",");
  } else {
    throw OptionError("unknown option " + name);
  }
}

constexpr const char* kContainerFile = "/etc/leveret/leveret.yaml";

// The file that LEVERET_CONFIG_FILE names; null: it names none.
const char* named_config_file() {
  const char* path = std::getenv("LEVERET_CONFIG_FILE");
  return path == nullptr || *path == '\0' ? nullptr : path;
}

// A file that cannot be read, or a link to nothing, is a mistake to report, not to pass over.
bool is_there(const std::string& path) {
  struct stat ignored {};
  return lstat(path.c_str(), &ignored) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

// Empty: there is none.
std::string find_container_file() {
  const char* named = named_config_file();
  if (named != nullptr && std::string_view(named) != kContainerFile)
    return is_there(named) ? named : "";
  if (is_there(kContainerFile)) return kContainerFile;
  const std::string path = config::usual_rabbitmq_conf();
  return is_there(path) || config::has_settings_elsewhere(path) ? path : "";
}

// A file that is mounted but not read may be the one that has the users.
void check_unread_files(const Options& options, config::Configuration* configuration) {
  namespace fs = std::filesystem;
  const char* named = named_config_file();
  const fs::path own = named != nullptr ? named : kContainerFile;
  const fs::path rabbitmq = config::usual_rabbitmq_conf();
  const std::string& chosen = options.config_file;
  for (const fs::path& other :
       {rabbitmq, own.parent_path() / "rabbitmq.conf", own.parent_path() / "leveret.yml",
        rabbitmq.parent_path() / "leveret.yaml", rabbitmq.parent_path() / "leveret.yml"}) {
    std::error_code missing;
    if (other == chosen || fs::equivalent(other, chosen, missing) || config::is_blank_file(other))
      continue;
    const std::string text =
        (is_there(other) ? other.string() : *config::rabbitmq_drop_ins(other).begin()) +
        " is not read";
    if (chosen.empty())
      throw EnvironmentError(text + ". Name it in LEVERET_CONFIG_FILE, or remove it");
    const std::string reason = ", because the configuration is " + chosen;
    if (chosen == find_container_file())
      throw EnvironmentError(text + reason + ". Remove one of them, or put both into one file");
    return configuration->notices.push_back(text + reason);
  }
}

// The files in `directory` that look like a configuration and were not read, sorted by name.
std::vector<std::string> unloaded_files(const std::filesystem::path& directory,
                                        const Options& options) {
  namespace fs = std::filesystem;
  constexpr auto kSuffixes = std::to_array<std::string_view>({".yaml", ".yml", ".conf", ".json"});
  std::set<std::string> used = config::recorded_paths();
  used.insert({options.config_file, options.route_tests});
  std::vector<std::string> found;
  std::error_code ignored;
  for (const fs::directory_entry& entry : fs::directory_iterator(directory, ignored)) {
    const fs::path& file = entry.path();
    const auto is_same = [&](const std::string& it) { return fs::equivalent(file, it, ignored); };
    if (has_word(kSuffixes, file.extension().string()) &&
        !file.filename().string().starts_with('.') && entry.is_regular_file(ignored) &&
        entry.file_size(ignored) > 0 && std::ranges::none_of(used, is_same))
      found.push_back(file);
  }
  std::ranges::sort(found);
  return found;
}

// Unlike check_unread_files(), this only warns: such a file may belong to another program.
void note_unloaded_files(const Options& options, config::Configuration* configuration) {
  constexpr std::size_t kNamedMax = 5;
  if (options.config_file != find_container_file()) return;
  const char* named = named_config_file();
  const std::filesystem::path own = named != nullptr ? named : kContainerFile;
  const bool has_login = configuration->users_configured || configuration->default_login_given;
  const bool reads_own = options.config_file == own && !configuration->is_empty;
  // Beside a file in use, others are normal: tests of routes, or a directory that is shared.
  if (reads_own && (has_login || own.parent_path().filename() != "leveret")) return;
  std::vector<std::string> files = unloaded_files(own.parent_path(), options);
  files.resize(std::min(files.size(), kNamedMax));
  const std::string advice =
      reads_own ? "Name it under `include` or `definitions` in " + own.string()
                : "Rename it to " + own.filename().string() + ", name it in LEVERET_CONFIG_FILE";
  const std::string problem = " is not loaded. " + advice + ", or remove it";
  for (const std::string& file : files)
    configuration->add_finding("setting_ignored", file + problem);
}

// One listener takes the place of the plain ones, or if all have TLS, of those.
void override_listeners(std::vector<config::Listener>& listeners, std::optional<std::uint16_t> port,
                        const std::optional<std::string>& address) {
  const auto secure = std::stable_partition(listeners.begin(), listeners.end(),
                                            [](const auto& it) { return !it.tls; });
  listeners.erase(listeners.begin() + 1, secure == listeners.begin() ? listeners.end() : secure);
  if (port) listeners.front().port = *port;
  for (config::Listener& listener : listeners)
    listener.address = address.value_or(listener.address);
}

// The option wins over the file, and that over the variable.
void override_http(config::HttpSettings& http, std::optional<std::uint16_t> port,
                   const char* variable) {
  // Kubernetes sets such a variable to tcp://... for a service of that name.
  const char* text = std::getenv(variable);
  if (!http.port && text != nullptr && std::isdigit(*text) != 0)
    http.port = parse_option_number(variable, text, 0, UINT16_MAX);
  if (!port) return;
  http.enabled = true;
  http.port = port;
  if (!http.listeners.empty()) override_listeners(http.listeners, port, std::nullopt);
}

// Both IPv4 and, where the container has it, IPv6.
config::Listener container_listener(std::vector<std::string>* followed) {
  config::Listener listener{"*"};
  const char* address = std::getenv("RABBITMQ_NODE_IP_ADDRESS");
  if (address != nullptr && *address != '\0') {
    listener.address = address;
    followed->emplace_back("RABBITMQ_NODE_IP_ADDRESS");
  }
  const char* port = std::getenv("RABBITMQ_NODE_PORT");
  if (port != nullptr && std::isdigit(*port) != 0)
    listener.port =
        parse_option_number(followed->emplace_back("RABBITMQ_NODE_PORT"), port, 0, UINT16_MAX);
  return listener;
}

// For a container without a file: which variable names one in vain. Empty: none does. An image may
// set a variable to its usual value, which says nothing about a file being expected.
std::string missing_file_text() {
  const char* own = named_config_file();
  if (own != nullptr && std::string_view(own) != kContainerFile)
    return std::string("LEVERET_CONFIG_FILE names ") + own;
  const std::string other = config::usual_rabbitmq_conf();
  return other == config::kUsualRabbitmqConf ? "" : "RABBITMQ_CONFIG_FILE names " + other;
}

// The clients of a container are outside of it. Adds the variables of RabbitMQ that it follows.
void apply_container_defaults(const Options& options, config::Configuration* configuration,
                              std::vector<std::string>* followed) {
  config::Settings& settings = configuration->settings;
  if (!configuration->listeners_configured && settings.listeners.empty())
    settings.listeners.push_back(container_listener(followed));
  const std::string missing = options.config_file.empty() ? missing_file_text() : "";
  if (!missing.empty()) {
    // The variable may name a file of Erlang terms, which gets its own notice.
    if (!config::read_old_format_file(config::named_rabbitmq_conf()).settings.empty()) return;
    configuration->notices.push_back(missing +
                                     ", which does not exist: the built-in settings apply, "
                                     "and guest can connect only from inside the container");
  } else if (configuration->is_empty && !options.config_file.empty() &&
             !configuration->from_rabbitmq_conf && !options.loopback_users) {
    // RabbitMQ's image admits guest with an empty rabbitmq.conf, so that file is exempt.
    configuration->notices.push_back(
        options.config_file + " is empty, so guest can connect only from inside the container");
  } else if (!configuration->loopback_users_configured) {
    settings.loopback_users.clear();
    configuration->opens_guest_by_default = true;
  }
}

// What a RabbitMQ in this place would also read must not be ignored if it restricts access.
void apply_surroundings(const Options& options, config::Configuration* configuration,
                        const std::vector<std::string>& followed) {
  if (options.container) check_unread_files(options, configuration);
  apply_environment(configuration, followed);
  if (options.container) note_unloaded_files(options, configuration);
  for (config::VhostDefinition& vhost : configuration->definitions.vhosts)
    configuration->vhost_defaults.add_limits(&vhost);
  const std::string main_file = rabbitmq_main_file(options, *configuration);
  // In an image, `rabbitmq-plugins enable` also counts beside Leveret's own configuration.
  const config::EnabledPlugins plugins = config::read_enabled_plugins(
      main_file.empty() && options.container ? config::usual_rabbitmq_conf() : main_file);
  check_enabled_plugins(plugins, main_file, configuration);
  apply_protocol_plugins(plugins, /*replaces_rabbitmq=*/!main_file.empty(), configuration);
  apply_event_exchange_plugin(plugins, configuration);
  if (main_file.empty()) return;
  check_rabbitmq_files(main_file, configuration);
  refuse_ignored_variables(*configuration, followed);
}

void apply_secret(const Options& options, config::Settings* settings) {
  if (options.secret_file) {
    std::string error = "it has fewer than " + std::to_string(config::kSecretBytesMin) + " bytes";
    const std::string secret = config::read_secret_file(*options.secret_file, "", &error);
    if (secret.size() < config::kSecretBytesMin)
      throw OptionError("--secret-file: no secret in " + *options.secret_file + ": " + error);
    settings->replication = {std::nullopt, secret};
  }
  if (!settings->replication && !settings->cluster)
    throw OptionError(
        "--follow needs that broker's secret: --secret-file, or the section replication");
}

void choose_restore(Options* options) {
  using enum Options::Action;
  if (options->stops_links && options->archive.empty() && options->action != kHelp)
    throw OptionError("--stop-links needs --restore");
  if (options->archive.empty() || options->action == kHelp) return;
  if (options->action != kServe || options->follow || options->force_promote)
    throw OptionError("--restore only fills the data directory; run other actions after it");
  options->action = kRestore;
}

void choose_promotion(Options* options) {
  if (options->force_promote && options->follow)
    throw OptionError("--force-promote ends a warm standby, so leave out --follow");
  const char* variable = std::getenv("LEVERET_FORCE_PROMOTE");
  const std::string value = variable == nullptr ? "" : variable;
  if (value == "true" || value == "1") {
    options->force_promote = true;
  } else if (!value.empty() && value != "false" && value != "0") {
    throw OptionError("LEVERET_FORCE_PROMOTE: '" + value + "' is neither true nor false");
  }
}

}  // namespace

Options parse_options(int argc, const char* const* argv) {
  Options options;
  options.arguments.assign(argv, argv + argc);
  using enum Options::Action;
  const std::map<std::string, Options::Action> actions{{"--help", kHelp},
                                                       {"-h", kHelp},
                                                       {"--version", kVersion},
                                                       {"--check-config", kCheckConfig},
                                                       {"--config-schema", kConfigSchema},
                                                       {"ping", kPing},
                                                       {"--verify", kVerify},
                                                       {"--repair", kRepair}};
  const std::map<std::string, bool*> flags{
      {"--strict", &options.strict},
      {"--without-secrets", &options.without_secrets},
      {"--json", &options.json},
      {"--stop-links", &options.stops_links},
      {"--force-promote", &options.force_promote},
      {"--forget-configuration", &options.forget_configuration},
      {"--watch-config", &options.watches_config},
      {"--allow-loss", &options.allows_loss},
      {"--container", &options.container}};
  bool recovers = false;
  for (CommandLine line({argv + std::min(argc, 1), argv + argc}); line.next();) {
    const std::string& name = line.argument();
    if (name == "cluster" && line.take_word("recover")) {
      recovers = true;
    } else if (recovers && name == "--from-this-node") {
      options.action = kRecover;
    } else if (actions.contains(name)) {
      options.action = actions.at(name);
    } else if (flags.contains(name)) {
      *flags.at(name) = true;
    } else if (name == "backup" || name == "--backup") {
      throw OptionError("to back up a running broker, run `leveretctl backup FILE`");
    } else if (name == "restore") {
      throw OptionError("to restore a backup, run `leveret --restore FILE`");
    } else if (name.starts_with("--")) {
      set_option(&options, line);
    } else {
      throw OptionError("unknown argument '" + name + "'");
    }
  }
  choose_restore(&options);
  choose_promotion(&options);
  if ((options.strict || options.without_secrets) && options.action != kCheckConfig &&
      options.action != kHelp) {
    throw OptionError("--strict and --without-secrets need --check-config");
  }
  if (options.json && options.action != kVerify && options.action != kRepair) {
    throw OptionError("--json needs --verify or --repair");
  }
  if (recovers && options.action != kRecover && options.action != kHelp) {
    throw OptionError(
        "cluster recover removes all other nodes, and loses the data that only they have; confirm "
        "with --from-this-node");
  }
  if (options.secret_file && !options.follow) throw OptionError("--secret-file needs --follow");
  // The image sets this variable, and `docker exec` does not run its entry point.
  if (options.config_file.empty() && named_config_file() != nullptr &&
      (options.action == kCheckConfig || options.action == kPing))
    options.container = true;
  if (options.container && options.config_file.empty()) {
    options.config_file = find_container_file();
  }
  return options;
}

const char* help_text() {
  return R"(Usage: leveret [OPTION...]        run the broker
       leveret ping [OPTION...]   check that a running broker serves AMQP; exit code 0 or 1
       leveret cluster status     show the nodes and warm standbys, and their replication lag
       leveret cluster add NODE [ADDRESS] | remove NODE [--yes] | handover [NODE] [--force]
       leveret cluster stop [--force]
       leveret cluster recover --from-this-node
                                  make this stopped node the only member, after a majority of
                                  the nodes is lost permanently

Configuration:
  --config FILE        read FILE (YAML or rabbitmq.conf); SIGHUP reloads it
  --check-config       print the errors and warnings of the configuration, and exit
  --watch-config       apply the configuration files when they change, as a start does
  --allow-loss         at this start, also apply changes that drop stored messages
  --forget-configuration
                       do not keep the users and policies of a file or variable that is missing now
  --strict             with --check-config or --test-routes, fail if there is a warning
  --without-secrets    with --check-config, accept unset variables and missing secret files
  --test-routes FILE   check that the messages in FILE reach the queues that it lists, and exit
  --config-schema      print a JSON Schema of the configuration file, and exit
  --data-dir DIR       store data in DIR, which is created if missing; default: /var/lib/leveret
                       if it is writable, otherwise leveret in $XDG_DATA_HOME or ~/.local/share
  --container          use the defaults for a container: read $LEVERET_CONFIG_FILE,
                       /etc/leveret/leveret.yaml or /etc/rabbitmq/rabbitmq.conf if one exists;
                       unless that file says otherwise, listen on all addresses, let guest connect
                       from any host if it is the only login, and store data in $LEVERET_DATA_DIR
  --loops N            number of event loops; 0 means one per core, but only one on two cores
  --log-format FORMAT  text or json
  --log-level LEVEL    trace, debug, info, warning or error

Network (port 0 selects a free port, which the log shows):
  --port N             listen for AMQP on this port instead of the configured ones
  --management-port N  port of the management UI and the HTTP API; default: 15672
  --metrics-port N     port of the Prometheus metrics; default: 15692
  --bind ADDR          listen on ADDR instead of the configured addresses, for every protocol
  --loopback-users L   comma-separated users who can connect only from localhost, or "none";
                       default: guest

Checking and restoring data (the broker must be stopped):
  --verify             check all stored data, print the message counts and any damage, and exit;
                       exit code 0: valid, 1: damaged, 2: cannot be checked
  --repair             like --verify, but move damaged data to DIR/damaged and keep the rest;
                       exit code 0: the data is now valid
  --json               print the report of --verify or --repair as JSON
  --restore FILE       check an archive of `leveretctl backup`, restore it into the empty data
                       directory, and exit; FILE - is standard input
  --stop-links         with --restore: keep shovels and federation links stopped until
                       `leveretctl start_links`

Warm standby:
  --follow HOST[:PORT] run as a warm standby of that broker; to take over, restart without this
  --secret-file FILE   with --follow, read the replication secret from FILE
  --force-promote      take over even if the standby has never synchronised, its source still
                       runs, or its files were changed; or set LEVERET_FORCE_PROMOTE=true

Other:
  --version            print the version and exit
  --help               print this help and exit

Without a configuration: localhost:5672, user guest with password guest, vhost "/".
If the configuration has no users, LEVERET_DEFAULT_USER, LEVERET_DEFAULT_PASS and
LEVERET_DEFAULT_VHOST define one. The same names with RABBITMQ_ also work. With the suffix _FILE,
a variable names a file that contains the value.
SIGUSR1 reopens the log files.
)";
}

std::string rabbitmq_main_file(const Options& options, const config::Configuration& configuration) {
  if (options.container && options.config_file.empty()) return config::usual_rabbitmq_conf();
  return configuration.from_rabbitmq_conf ? options.config_file : "";
}

void apply_overrides(const Options& options, config::Configuration* configuration) {
  config::Settings& settings = configuration->settings;
  std::vector<std::string> followed = configuration->variables_used;
  if (!options.config_file.empty() && options.config_file == config::named_rabbitmq_conf())
    followed.emplace_back("RABBITMQ_CONFIG_FILE");
  if (options.container) apply_container_defaults(options, configuration, &followed);
  if (options.port || options.bind) {
    if (settings.listeners.empty()) settings.listeners.emplace_back();
    override_listeners(settings.listeners, options.port, options.bind);
  }
  override_http(settings.management, options.management_port, "LEVERET_MANAGEMENT_PORT");
  override_http(settings.metrics, options.metrics_port, "LEVERET_METRICS_PORT");
  if (options.log_json) settings.log.json = *options.log_json;
  const char* data_dir = std::getenv("LEVERET_DATA_DIR");
  if (options.container && data_dir != nullptr && settings.data_dir.empty())
    settings.data_dir = data_dir;
  if (options.data_dir) settings.data_dir = *options.data_dir;
  if (options.follow) apply_secret(options, &settings);
  if (options.log_level) settings.log.level = *options.log_level;
  if (options.loops) settings.loops = *options.loops;
  if (options.loopback_users) settings.loopback_users = *options.loopback_users;
  if (options.loopback_users) configuration->loopback_users_configured = true;
  configuration->forgets_last = options.forget_configuration;
  configuration->allows_loss = options.allows_loss;
  // Whoever asks a broker or looks at its data needs no user, and may not read secrets.
  if (options.action == Options::Action::kServe ||
      options.action == Options::Action::kCheckConfig) {
    apply_surroundings(options, configuration, followed);
    warn_about_exposure(options, configuration);
    if (options.action == Options::Action::kCheckConfig && configuration->is_empty &&
        !options.config_file.empty())
      configuration->notices.push_back(options.config_file +
                                       " is empty, so it cannot replace a configuration");
  }
  for (config::Listener& listener : settings.other_listeners)
    listener.address = options.bind.value_or(listener.address);
  if (options.action == Options::Action::kCheckConfig) refuse_shared_ports(settings);
}

}  // namespace leveret::server
