#include "server/program.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <fmt/ranges.h>
#include <grp.h>
#include <pwd.h>
#include <spdlog/spdlog.h>
#include <string>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

#include "config/ldap/activation.h"
#include "config/metadata/metadata_recovery.h"
#include "config/metadata/remembered_row.h"
#include "config/yaml/config_check.h"
#include "config/yaml/input_files.h"
#include "config/yaml/yaml_loader.h"
#include "queue/store/disk/posix_disk.h"
#include "server/broker.h"
#include "server/core/durability/data_directory.h"
#include "server/frontends/mqtt/sessions/definitions.h"
#include "server/ha/backup/restore.h"
#include "server/ha/backup/watched_database.h"
#include "server/ha/cluster/founding.h"
#include "server/roles/cluster_formation.h"
#include "server/roles/cluster_process.h"
#include "server/roles/promotion.h"
#include "server/roles/standby_process.h"
#include "server/roles/standby_source.h"
#include "server/runtime/loop/system_clock.h"
#include "server/runtime/net/local_socket.h"
#include "server/runtime/options/container_listeners.h"
#include "server/runtime/options/options.h"
#include "server/runtime/options/rabbitmq_files.h"
#include "server/runtime/process/logging.h"
#include "server/runtime/process/memory.h"
#include "server/runtime/process/memory_plan.h"
#include "server/runtime/process/service_notice.h"
#include "server/runtime/process/signals.h"
#include "server/runtime/process/standard_files.h"
#include "server/toolchain/commit.h"
#include "server/tools/config_check/config_schema.h"
#include "server/tools/config_check/route_tests.h"
#include "server/tools/ctl/commands.h"
#include "server/tools/ctl/files.h"
#include "server/tools/ping/ping.h"
#include "server/tools/store_check/check_store.h"

namespace leveret::program {
namespace {

using leveret::server::Options;

constexpr int kUsageError = 2;

leveret::config::Configuration load(const Options& options) {
  auto configuration = options.config_file.empty()
                           ? leveret::config::load_yaml("", "built-in configuration")
                           : leveret::config::load_yaml_file(options.config_file);
  {
    // The variables may name files with secrets, which --watch-config must know.
    const leveret::config::InputRecorder recorder(&configuration.inputs);
    leveret::server::apply_overrides(options, &configuration);
  }
  return configuration;
}

// Each connection takes a descriptor: as many as the system lets this process have.
void raise_descriptor_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

void require_engine(const leveret::config::Settings& settings) {
  const char* missing = leveret::cluster::why_no_engine();
  if (settings.cluster && missing != nullptr)
    throw std::runtime_error(std::string("cluster: ") + missing);
}

int serve_alone(leveret::config::Configuration configuration,
                leveret::server::ConfigurationSource source, const leveret::Clock& clock,
                leveret::server::Signals& signals, bool forces_promotion) {
  const leveret::config::Settings& settings = configuration.settings;
  leveret::server::promote_standby(settings.data_dir, forces_promotion,
                                   configuration.as_read.digest);
  leveret::backup::SnapshotDisk disk(
      leveret::replication::must(leveret::queue::store::open_posix_disk(settings.data_dir)));
  leveret::backup::WatchedDatabase database(disk);
  leveret::server::Replication files{{&disk, nullptr}, &database};
  std::optional<leveret::server::StandbySource> copies;
  if (settings.replication && settings.replication->listen)
    files = copies.emplace(settings, clock, disk).for_broker();
  files.controls.take_snapshot = [&disk] { return disk.take_snapshot(); };
  if (leveret::server::was_promoted_with(settings.data_dir, configuration.as_read.digest))
    files.end_promotion = [dir = settings.data_dir] { leveret::server::forget_promotion(dir); };
  files.store.clock_lead_ms = leveret::replication::ClockLead::read(disk);
  leveret::server::Broker broker(std::move(configuration), std::move(source), clock, files);
  broker.start();
  if (files.store.clock_lead_ms != 0) leveret::replication::ClockLead::forget(disk);
  if (copies) copies->begin_serving();
  const leveret::server::Signals::Receiver receiver(
      signals, [&broker](int signal) { broker.take_signal(signal); });
  spdlog::info("Server startup complete");
  leveret::server::notify_systemd("READY=1");
  return broker.run();
}

std::string data_directory_of(const leveret::config::Settings& settings) {
  return settings.data_dir.empty() ? leveret::server::default_data_directory() : settings.data_dir;
}

int serve(const Options& options) {
  // The reader of the log may exit.
  std::signal(SIGPIPE, SIG_IGN);
  // A limit on the size of files is an error of the write that meets it, like a full disk.
  std::signal(SIGXFSZ, SIG_IGN);
  // The threads of the log and of signals would get heaps of their own, which loops then share out.
  leveret::server::fit_allocator(
      leveret::server::plan_memory({}, leveret::server::available_memory()).watermark);
  leveret::server::start_logging();
  leveret::server::Signals signals;
  const bool is_restart = std::getenv(leveret::config::kInputsVariable) != nullptr;
  auto configuration = load(options);
  const leveret::server::ClusterFormation formation(
      options, configuration, data_directory_of(configuration.settings), is_restart);
  formation.apply(&configuration);
  if (!options.follow) require_engine(configuration.settings);
  const bool opens_listeners = options.container && leveret::server::opens_container_listeners(
                                                        data_directory_of(configuration.settings));
  const auto place_listeners = [options, opens_listeners](leveret::config::Configuration* it) {
    if (options.container && !options.bind)
      leveret::server::place_container_listeners(opens_listeners, it);
    if (opens_listeners && options.config_file.empty())
      leveret::server::follow_erlang_loopback_users(it);
  };
  place_listeners(&configuration);
  const leveret::config::Settings as_read = configuration.settings;
  std::string& data_dir = configuration.settings.data_dir;
  if (data_dir.empty()) data_dir = leveret::server::default_data_directory();
  leveret::server::set_up_logging(configuration.settings.log);
  spdlog::info("Leveret " LEVERET_VERSION " starts, configuration: {}",
               options.config_file.empty() ? "built-in" : options.config_file);
  for (const std::string& notice : configuration.notices) spdlog::warn("{}", notice);
  if (formation.is_node()) spdlog::info("{}", formation.describe());
  // All files from here on are data: messages, and hashes of passwords.
  umask(S_IRWXG | S_IRWXO);
  const leveret::server::DataDirectory data_directory(
      data_dir, leveret::server::DataDirectory::Purpose::kServe, options.container);
  leveret::backup::refuse_incomplete_restore(data_directory.path());
  data_dir = data_directory.path();
  if (opens_listeners) leveret::server::mark_open_listeners(data_dir);
  raise_descriptor_limit();
  const leveret::server::SystemClock clock;
  configuration.as_read = leveret::config::identity_of(configuration, clock.wall_ms());
  const leveret::server::ConfigurationSource source{
      options.config_file,
      [options, formation, place_listeners](leveret::config::Configuration* fresh) {
        leveret::server::apply_overrides(options, fresh);
        formation.apply(fresh);
        place_listeners(fresh);
      },
      as_read, options.watches_config};
  try {
    if (options.follow)
      return leveret::server::run_standby(configuration, source, *options.follow, clock, signals);
    if (!configuration.settings.cluster)
      return serve_alone(std::move(configuration), source, clock, signals, options.force_promote);
    if (options.force_promote) spdlog::warn("--force-promote has no effect on a node of a cluster");
    formation.store();
    leveret::server::ClusterProcess(std::move(configuration), source, options.arguments, clock,
                                    signals, /*joins_by_itself=*/formation.is_node())
        .run();
  } catch (const leveret::replication::ReplicaError& error) {
    throw std::runtime_error("data directory " + data_directory.path() + ": " + error.what());
  }
}

int recover(const Options& options) {
  auto configuration = load(options);
  const leveret::config::Settings& settings = configuration.settings;
  leveret::server::ClusterFormation(options, configuration, data_directory_of(settings))
      .apply(&configuration);
  umask(S_IRWXG | S_IRWXO);
  const leveret::server::DataDirectory directory(
      settings.data_dir.empty() ? leveret::server::default_data_directory() : settings.data_dir,
      leveret::server::DataDirectory::Purpose::kRepair);
  try {
    const auto disk =
        leveret::replication::must(leveret::queue::store::open_posix_disk(directory.path()));
    std::fputs(
        leveret::cluster::recover_from(*disk, settings.cluster, leveret::queue::store::draw_random)
            .c_str(),
        stdout);
    return 0;
  } catch (const leveret::replication::ReplicaError& error) {
    throw std::runtime_error("data directory " + directory.path() + ": " + error.what());
  }
}

int restore_backup(const Options& options) {
  const std::string directory = data_directory_of(load(options).settings);
  // A limit on the size of files must be an error of the write, so that the restore cleans up.
  std::signal(SIGXFSZ, SIG_IGN);
  umask(S_IRWXG | S_IRWXO);
  const std::string report =
      leveret::backup::restore(options.archive, directory, options.stops_links);
  if (options.container) leveret::server::restore_listeners_marker(directory);
  std::fputs(report.c_str(), stdout);
  return 0;
}

// These ask the running node, as leveretctl does, which finds it by its data directory.
int run_cluster_command(std::vector<std::string> arguments) {
  const auto option = std::find(arguments.begin(), arguments.end() - 1, "--config");
  if (option != arguments.end() - 1) {
    const std::string directory = leveret::config::load_yaml_file(option[1]).settings.data_dir;
    arguments.erase(option, option + 2);
    if (!directory.empty()) arguments.push_back("--data-dir=" + directory);
  }
  return leveret::ctl::run_command_line("leveret", arguments);
}

// Unlike load(), this reports all errors at once, and can do without secrets.
leveret::config::Configuration load_for_check(const Options& options) {
  leveret::config::ConfigCheck check(options.without_secrets);
  auto configuration = load(options);
  leveret::config::ConfigCheck::throw_errors();
  if (!check.missing().empty())
    fmt::print(stderr, "not available, and not checked: {}\n", fmt::join(check.missing(), ", "));
  return configuration;
}

// `docker exec` runs as root, which can read files that the image's broker cannot.
void become_image_user() {
  if (::geteuid() != 0 || ::access("/usr/local/bin/leveret-entrypoint", F_OK) != 0) return;
  const passwd* user = ::getpwnam("leveret");
  if (user == nullptr) return;
  std::vector<gid_t> groups(static_cast<std::size_t>(::getgroups(0, nullptr)));
  if (::getgroups(static_cast<int>(groups.size()), groups.data()) < 0) groups.clear();
  std::erase(groups, gid_t{0});
  if (::setgroups(groups.size(), groups.data()) != 0 || ::setgid(user->pw_gid) != 0 ||
      ::setuid(user->pw_uid) != 0)
    std::fputs("not checked: whether the user leveret can read the files\n", stderr);
}

std::string directory_to_check(const Options& options, const leveret::config::Settings& settings) {
  if (!settings.data_dir.empty()) return settings.data_dir;
  try {
    // `docker exec` does not run the entry point, which names the data directory.
    return options.container ? leveret::ctl::find_data_directory()
                             : leveret::server::default_data_directory();
  } catch (const leveret::server::DataDirectoryError&) {
    return "/nonexistent";  // a user without a home can still check a file
  }
}

void check_formation(const Options& options, leveret::config::Configuration* configuration) {
  const leveret::server::ClusterFormation formation(
      options, *configuration, directory_to_check(options, configuration->settings));
  formation.apply(configuration);
  if (formation.is_node()) fmt::print(stderr, "{}\n", formation.describe());
}

// A broker that has data starts without an LDAP back end that cannot be used. Returns false then.
bool check_ldap(const Options& options, leveret::config::Configuration* configuration) {
  if (!configuration->ldap.is_pending) return true;
  const std::filesystem::path directory = directory_to_check(options, configuration->settings);
  std::error_code ignored;
  const bool has_data = std::filesystem::exists(directory / leveret::config::kPrimaryFile, ignored);
  leveret::config::activate_ldap(nullptr, /*may_refuse=*/!has_data, configuration);
  if (!configuration->settings.auth.ldap || options.without_secrets)
    return configuration->settings.auth.ldap.has_value();
  try {
    const leveret::server::SystemClock clock;
    leveret::server::Credentials({}, clock).add_directory(configuration->settings.auth, clock);
  } catch (const std::runtime_error& error) {
    if (!has_data) throw;
    leveret::config::turn_ldap_off(error.what(), configuration);
  }
  return configuration->settings.auth.ldap.has_value();
}

int check_config(const Options& options) {
  if (options.container) become_image_user();
  auto configuration = load_for_check(options);
  // These checks run on other machines, which have neither the node's name nor its cookie.
  if (options.route_tests.empty() && !options.without_secrets)
    check_formation(options, &configuration);
  const bool has_valid_ldap = check_ldap(options, &configuration);
  leveret::server::ConfiguredRoutes routes(configuration);
  for (const std::string& refusal : routes.refusals()) configuration.notices.push_back(refusal);
  for (const std::string& notice : configuration.notices) {
    std::fprintf(stderr, "%s\n", notice.c_str());
  }
  if (options.strict && options.config_file.empty())
    throw std::runtime_error("no file was checked; name one with --config FILE");
  if (options.strict && !configuration.notices.empty())
    throw std::runtime_error("the configuration has warnings, which --strict does not allow");
  if (!options.route_tests.empty())
    return leveret::server::run_route_tests(routes, options.route_tests) ? 0 : 1;
  const leveret::server::SystemClock clock;
  require_engine(configuration.settings);
  if (!options.without_secrets) {
    const leveret::server::Credentials readable(configuration.settings, clock);
  }
  if (options.config_file.empty())
    std::fputs("no file was checked; name one with --config FILE\n", stderr);
  const bool skips_entries = std::ranges::any_of(
      configuration.skipped, [](const auto& it) { return it.misspelt_keys.empty(); });
  std::puts(skips_entries                 ? "the configuration loads, but entries are skipped"
            : !has_valid_ldap             ? "the configuration loads, but LDAP stays off"
            : options.config_file.empty() ? "the built-in configuration is valid"
                                          : "configuration is valid");
  return 0;
}

// Returns the data directory of the process that a ping asks. Empty: it asks the AMQP port.
std::string directory_to_ping(const Options& options) {
  if (options.port || options.bind || (!options.container && !options.data_dir)) return "";
  const char* named = std::getenv("LEVERET_DATA_DIR");
  const std::string directory = options.data_dir ? *options.data_dir
                                : named != nullptr && *named != '\0'
                                    ? named
                                    : leveret::ctl::find_data_directory();
  return leveret::server::may_have_control_file(directory) ? directory : "";
}

int ping(const Options& options) {
  if (const std::string directory = directory_to_ping(options); !directory.empty()) {
    const int code = leveret::ctl::run_command_line(
        "leveretctl", {"-q", "ping", "--timeout=5", "--data-dir=" + directory});
    return code == 0 ? 0 : 1;
  }
  const auto configuration = load(options);
  auto listeners = configuration.settings.listeners;
  std::stable_partition(listeners.begin(), listeners.end(),
                        [](const auto& it) { return !it.tls && !it.proxy_protocol; });
  const std::string problem =
      leveret::server::ping(listeners.empty() ? leveret::config::Listener{} : listeners.front());
  if (problem.empty()) return 0;
  std::fprintf(stderr, "%s\n", problem.c_str());
  return 1;
}

int check_store(const Options& options) {
  std::string directory;
  try {
    directory = load(options).settings.data_dir;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return kUsageError;  // and not 1, which says that the store is damaged
  }
  if (directory.empty()) directory = leveret::server::default_data_directory();
  try {
    leveret::backup::refuse_incomplete_restore(directory);
  } catch (const std::runtime_error& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return kUsageError;
  }
  umask(S_IRWXG | S_IRWXO);
  return leveret::server::check_store(
      {directory, options.action == Options::Action::kRepair, options.json});
}

// One line, in which scripts find the version as the second word.
void print_version() {
  const std::string_view commit = leveret::server::build_commit();
  fmt::print(
      "leveret " LEVERET_VERSION " ({}{})\n",
      commit.empty() ? "" : fmt::format("commit {}, ", commit),
      leveret::cluster::why_no_engine() == nullptr ? "with clustering" : "without clustering");
}

int run(const Options& options) {
  switch (options.action) {
    case Options::Action::kHelp:
      std::fputs(leveret::server::help_text(), stdout);
      return 0;
    case Options::Action::kVersion:
      print_version();
      return 0;
    case Options::Action::kCheckConfig:
      return check_config(options);
    case Options::Action::kConfigSchema:
      std::puts(leveret::server::config_schema().c_str());
      return 0;
    case Options::Action::kPing:
      return ping(options);
    case Options::Action::kVerify:
    case Options::Action::kRepair:
      return check_store(options);
    case Options::Action::kRecover:
      return recover(options);
    case Options::Action::kRestore:
      return restore_backup(options);
    case Options::Action::kServe:
      return serve(options);
  }
  return kUsageError;
}

}  // namespace

int run_program(int argc, char** argv) {
  leveret::server::keep_standard_files();
  leveret::server::managed_queues = &leveret::server::mqtt::session_rules();
  try {
    if (argc > 1 && std::string_view(argv[1]) == "cluster" &&
        (argc == 2 || std::string_view(argv[2]) != "recover"))
      return run_cluster_command({argv + 1, argv + argc});
    const int code = run(leveret::server::parse_options(argc, argv));
    leveret::server::flush_log();
    return code;
  } catch (const OptionError& error) {
    std::fprintf(stderr, "leveret: %s\nTry 'leveret --help'.\n", error.what());
    return kUsageError;
  } catch (const std::exception& error) {
    leveret::server::flush_log();
    leveret::server::print_error(error.what());
    return 1;
  }
}

}  // namespace leveret::program
