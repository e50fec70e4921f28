#include "server/reload/reloader.h"

#include <array>
#include <spdlog/spdlog.h>
#include <utility>

#include "config/carry_over.h"
#include "config/restart_only.h"
#include "protocol/base/words.h"
#include "server/core/control/file_drift.h"
#include "server/reload/plan.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/process/logging.h"
#include "server/sockets.h"

namespace leveret::server {
namespace {

std::string digest_of_sections(const config::Configuration& configuration,
                               std::initializer_list<const char*> keys) {
  std::string text;
  for (const char* key : keys) {
    const auto at = configuration.digests.find(key);
    text += fmt::format("{:x}.", at == configuration.digests.end() ? 0 : at->second);
  }
  return text;
}

std::string digest_of_lossy_sections(const config::Configuration& configuration) {
  return digest_of_sections(configuration, {"queues", "policies", "operator_policies", "mqtt"});
}

// It begins with digest_of_lossy_sections().
std::string digest_of_definitions(const config::Configuration& configuration) {
  return digest_of_lossy_sections(configuration) +
         digest_of_sections(configuration, {"vhosts", "users", "permissions", "topic_permissions",
                                            "exchanges", "bindings", "shovels",
                                            "federation_upstreams", "federation_upstream_sets"});
}

// Loading errors and warnings may quote a secret file or a variable.
constexpr const char* kHiddenLoadError =
    "the configuration cannot be loaded; run `leveretctl reload --dry-run` on that node to see why";

std::string first_reload_error(const ReloadReport& report) {
  for (const auto& item : report.items) {
    if (item.action == "error") return item.text;
  }
  return "";
}

void log_applied_plan(const ReloadReport& report) {
  for (const auto& [action, text] : report.items) {
    if (action == "error") {
      spdlog::error("reload: {}", text);
    } else if (action == "restart") {
      spdlog::warn("{} has changed in {}, which takes effect with the next start", text,
                   report.file);
    } else if (has_word(std::array{"drop", "dead-letter", "skip", "keep", "warning"}, action)) {
      spdlog::warn("reload: {}: {}", action, text);
    }
  }
  spdlog::info("configuration reloaded from {}",
               report.file.empty() ? "enabled_plugins" : report.file);
}

// An exception must not leave a task of an event loop, so it is thrown again on the calling thread.
void call_and_rethrow(Loop& loop, const std::function<void()>& task) {
  std::optional<std::string> failure;
  call_on(loop, [&](Loop&) {
    try {
      task();
    } catch (const std::runtime_error& error) {
      failure = error.what();
    }
  });
  if (failure) throw std::runtime_error(*failure);
}

// Returns when the changes are stored and every event loop has them. Throws std::runtime_error.
void install_in_broker(Broker& broker, const config::Configuration& fresh,
                       const Credentials& credentials, bool is_signal) {
  Registry& registry = broker.context().registry;
  const auto before = registry.in_force();
  const auto failure = await_reply<std::string>(
      broker.loops().control(), [&](Loop& loop, const Reply<std::string>& reply) {
        Control& control = loop.part<Control>();
        if (!is_signal) change_queue_arguments(control, fresh.definitions);
        broker.follow(fresh, credentials);
        // A client may have declared or deleted something since the plan was made.
        std::vector<Drift> left;
        for (std::size_t position = 0;
             !is_signal && find_some_drift(control, fresh.definitions, &position, &left);) {
        }
        const std::string problem =
            left.empty() ? "" : left.front().object + " was refused; see the log";
        control.turn.wait(
            [reply, problem](Loop& last) { reply(last, problem); },
            [reply, &control](const protocol::AmqpError&) {
              control.turn.when_installed([reply](Loop& last) {
                reply(last, "the definitions could not be stored; check the free disk space");
              });
            });
      });
  registry.finish_policies();
  if (!failure.empty()) throw std::runtime_error(failure);
  if (fresh.from_rabbitmq_conf)
    registry.change(
        [&](config::Catalog& it) { fresh.vhost_defaults.add_to_new_vhosts(*before, &it); });
}

}  // namespace

Reloader::Reloader(ConfigurationSource source, config::Configuration running, Process process,
                   Broker* broker)
    : source_(std::move(source)),
      process_(std::move(process)),
      running_(std::move(running)),
      broker_(broker) {
  if (!source_.is_watched) return;
  if (source_.file.empty()) {
    spdlog::warn("--watch-config has no effect without a configuration file");
    return;
  }
  watch_.emplace(source_.file).follow(running_.inputs);
  poll_later();
}

void Reloader::start_broker(const std::function<Broker&()>& start) {
  const Lock lock(mutex_);
  broker_ = &start();
  // The start may have completed the configuration from the stored one.
  running_ = broker_->configuration();
}

void Reloader::stop() {
  worker_.stop();
  const Lock lock(mutex_);
  is_stopped_ = true;
}

std::string Reloader::digest() const {
  const Lock lock(mutex_);
  return digest_of_definitions(running_);
}

void Reloader::take_signal() {
  if (source_.file.empty())
    return spdlog::warn("configuration not reloaded: started without a file");
  if (signal_waits_.exchange(true)) return;
  worker_.post([this] {
    signal_waits_ = false;
    reload_here({.mode = ReloadRequest::Mode::kSignal, .allows_loss = true});
  });
}

ReloadReport Reloader::reload_here(const ReloadRequest& request) {
  // Scripts for logrotate call `systemctl reload`.
  if (request.mode == ReloadRequest::Mode::kApply || request.mode == ReloadRequest::Mode::kCheck)
    reopen_log();
  const Lock lock(mutex_);
  if (!is_stopped_ && !source_.file.empty())
    return run(request, read(request.text), /*logs_refusal=*/true);
  // Without a file, only the list of enabled plugins can have changed.
  if (!is_stopped_ && !request.text) {
    const Candidate fresh = read(std::nullopt);
    if (fresh.credentials &&
        fresh.configuration.settings.other_listeners != running_.settings.other_listeners)
      return run(request, fresh, /*logs_refusal=*/true);
  }
  ReloadReport report{node_name(source_.started_with), source_.file};
  report.fail(is_stopped_ ? "the broker is shutting down"
                          : "the broker was started without a configuration file");
  return report;
}

Reloader::Candidate Reloader::read(const std::optional<std::string>& text) const {
  Candidate fresh;
  config::InputFiles inputs;
  if (text) inputs[config::text_input_key(source_.file)] = *text;
  try {
    {
      const config::InputRecorder recorder(&inputs);
      fresh.configuration = source_.file.empty() ? config::load_yaml("", "built-in configuration")
                                                 : config::load_yaml_file(source_.file);
    }
    source_.overrides(&fresh.configuration);
    config::carry_over_at_reload(running_, &fresh.configuration);
    fresh.credentials.emplace(fresh.configuration.settings, process_.loop.clock());
  } catch (const std::exception& error) {
    fresh.error = error.what();
  }
  fresh.configuration.inputs = std::move(inputs);
  return fresh;
}

ReloadReport Reloader::run(const ReloadRequest& request, const Candidate& fresh,
                           bool logs_refusal) {
  using enum ReloadRequest::Mode;
  const bool is_signal = request.mode == kSignal;
  const config::Configuration& configuration = fresh.configuration;
  ReloadReport report{node_name(source_.started_with), source_.file};
  report.digest = digest_of_definitions(configuration);
  try {
    if (!fresh.credentials) throw std::runtime_error(kHiddenLoadError);
    if (!request.is_for_other_node) plan_settings(configuration, is_signal, &report);
    if (broker_ != nullptr) plan_definitions(broker_->context(), configuration, is_signal, &report);
    if (!report.is_refused() && !request.allows_loss)
      require_consent(request, configuration, &report);
    if (!report.is_refused() && (is_signal || request.mode == kApply))
      apply(fresh, is_signal, &report);
  } catch (const std::exception& error) {
    report.fail(error.what());
  }
  const bool counts = request.mode != kDryRun && report.result != "planned";
  if (counts) note_result(report);
  if (report.result == "applied") {
    for (const std::string& notice : configuration.notices) spdlog::warn("{}", notice);
    log_applied_plan(report);
  } else if (counts && logs_refusal) {
    spdlog::error("configuration not reloaded, the old one stays: {}",
                  fresh.credentials ? first_reload_error(report) : fresh.error);
  }
  if (!request.is_local || request.is_for_other_node) return report;
  if (!fresh.credentials) report.items = {{"error", fresh.error}};
  for (const std::string& notice : configuration.notices) report.add("warning", notice);
  return report;
}

void Reloader::plan_settings(const config::Configuration& fresh, bool is_signal,
                             ReloadReport* report) {
  // The plan lists these sections object by object, if this process has a broker.
  constexpr std::array kDetailed{"listeners",
                                 "vhosts",
                                 "users",
                                 "permissions",
                                 "topic_permissions",
                                 "policies",
                                 "operator_policies",
                                 "exchanges",
                                 "queues",
                                 "bindings",
                                 "shovels",
                                 "federation_upstreams",
                                 "federation_upstream_sets"};
  const auto restart_keys = config::changed_for_restart(source_.started_with, fresh.settings);
  for (const std::string& key : restart_keys) report->add("restart", key);
  auto sections = fresh.section_digests;
  for (const auto& [key, digest] : running_.section_digests) sections[key] ^= digest;
  for (const auto& [key, difference] : sections) {
    if (difference == 0 || has_word(restart_keys, key)) continue;
    if (!has_word(kDetailed, key)) {
      report->add("change", "setting '" + key + "'");
    } else if (broker_ == nullptr && key != "listeners") {
      report->add("change", "section '" + key + "'");
    }
  }
  if (!is_signal)
    call_on(process_.loop, [&](Loop&) { process_.sockets.plan(fresh.settings, report); });
}

void Reloader::require_consent(const ReloadRequest& request, const config::Configuration& fresh,
                               ReloadReport* report) {
  const bool is_dry_run = request.mode == ReloadRequest::Mode::kDryRun;
  const std::string lossy = digest_of_lossy_sections(fresh);
  std::string reason;
  if (report->lost > 0) {
    reason = fmt::format("the reload would drop {} message{}", report->lost,
                         report->lost == 1 ? "" : "s");
  } else if (broker_ == nullptr && process_.leader_digest && !request.text &&
             lossy != digest_of_lossy_sections(running_) &&
             !(request.leader_digest.empty() ? process_.leader_digest() : request.leader_digest)
                  .starts_with(lossy)) {
    // A follower cannot count messages, and applies its file without a plan when it is elected.
    reason =
        "no leader has accepted the same queues and policies, so they might drop messages when "
        "this node takes over";
  }
  if (reason.empty()) return;
  report->add(is_dry_run ? "warning" : "error",
              reason + "; `leveretctl reload --allow-loss` accepts that");
  if (!is_dry_run) report->result = "would_lose";
}

void Reloader::apply(const Candidate& fresh, bool is_signal, ReloadReport* report) {
  Candidate old{running_, std::nullopt, ""};
  call_and_rethrow(process_.loop, [&] {
    old.credentials = process_.credentials;
    try {
      process_.sockets.follow(fresh.configuration.settings);
    } catch (const std::runtime_error& error) {
      if (!is_signal) throw;
      report->add("error", std::string("the listeners stay as they were: ") + error.what());
    }
    // In the same task, so that a new TLS listener never accepts a client without its certificate.
    process_.credentials.replace_with(*fresh.credentials);
    process_.sockets.start();
  });
  try {
    install(fresh, is_signal);
  } catch (const std::runtime_error& error) {
    report->add("error", error.what());
    if (!is_signal) {
      report->result = "failed";
      return restore(old);
    }
  }
  report->result = "applied";
}

void Reloader::install(const Candidate& fresh, bool is_signal) {
  running_ = fresh.configuration;
  set_log_levels(running_.settings.log);
  if (watch_) watch_->follow(running_.inputs);
  call_on(process_.loop, [&, broker = broker_](Loop&) {
    if (process_.accept) process_.accept(fresh.configuration);
    if (broker != nullptr) broker->context().open_ports.set(process_.sockets.ports());
  });
  if (broker_ != nullptr) install_in_broker(*broker_, running_, *fresh.credentials, is_signal);
}

void Reloader::restore(const Candidate& old) {
  call_on(process_.loop, [&](Loop&) {
    process_.credentials.replace_with(*old.credentials);
    try {
      process_.sockets.follow(old.configuration.settings);
      process_.sockets.start();
    } catch (const std::runtime_error& error) {
      spdlog::error("the previous listeners cannot be restored: {}", error.what());
    }
  });
  // As for a signal, because nobody has counted what the old file's arguments would drop.
  install(old, /*is_signal=*/true);
}

void Reloader::note_result(const ReloadReport& report) {
  ReloadStatus now{first_reload_error(report), status().restart_keys};
  if (report.result == "applied")
    now.restart_keys = config::changed_for_restart(source_.started_with, running_.settings);
  status_.set(std::move(now));
}

void Reloader::poll_later() {
  constexpr MonotonicMs kPollMs = 1000;
  const auto poll = [this] {
    try {
      poll_files();
    } catch (const std::exception& error) {
      spdlog::warn("the configuration files cannot be watched: {}", error.what());
    }
    poll_later();
  };
  process_.loop.post([this, poll](Loop& loop) {
    loop.call_at(loop.now() + kPollMs, [this, poll](Loop&) { worker_.post(poll); });
  });
}

void Reloader::poll_files() {
  // A refusal can end while the files stay the same: a queue drains, or the leader catches up.
  constexpr int kPollsBetweenRetries = 10;
  const Lock lock(mutex_);
  const int quiet_polls = watch_->poll();
  const bool has_failed = !status().failure.empty();
  if (quiet_polls != 1 && !(has_failed && quiet_polls % kPollsBetweenRetries == 1)) return;
  const Candidate fresh = read(std::nullopt);
  // Files that are new to the watch must be quiet for a while, too.
  watch_->follow(fresh.configuration.inputs);
  if (watch_->has_changed_since_poll()) return;
  if (!has_failed && fresh.configuration.inputs == running_.inputs) return;
  run({.mode = ReloadRequest::Mode::kApply}, fresh, /*logs_refusal=*/quiet_polls == 1);
}

}  // namespace leveret::server
