#include "server/reload/reloader.h"

#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include "config/carry_over.h"
#include "config/metadata/remembered_row.h"
#include "config/restart_only.h"
#include "server/core/control/loading/file_drift.h"
#include "server/management/ui/texts.h"
#include "server/reload/plan_report.h"
#include "server/reload/setting_changes.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/process/logging.h"
#include "server/sockets.h"

namespace leveret::server {
namespace {

// Nodes of earlier releases compare this text with theirs.
std::string digest_of_definitions(const config::Configuration& configuration) {
  std::string text;
  for (const char* key : {"queues", "policies", "operator_policies", "mqtt", "vhosts", "users",
                          "permissions", "topic_permissions", "exchanges", "bindings", "shovels",
                          "federation_upstreams", "federation_upstream_sets"}) {
    const auto at = configuration.digests.find(key);
    text += fmt::format("{:x}.", at == configuration.digests.end() ? 0 : at->second);
  }
  return text;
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
void install_in_broker(Broker& broker, const FilePlan& plan, const Credentials& credentials,
                       bool is_atomic) {
  Registry& registry = broker.context().registry;
  const auto failure = await_reply<std::string>(
      broker.loops().control(), [&](Loop& loop, const Reply<std::string>& reply) {
        Control& control = loop.part<Control>();
        broker.follow(plan, credentials);
        // A client may have declared or deleted something since the plan was made.
        std::vector<Drift> left;
        for (std::size_t position = 0;
             is_atomic && find_some_drift(control, plan.objects, &position, &left);) {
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
}

void require_consent(const ReloadRequest& request, ReloadReport* report) {
  if (report->is_refused() || request.allows_loss) return;
  if (report->lost == 0) {
    if (report->endangers_messages)
      report->add("warning",
                  "a new change is held back while it could drop waiting messages; "
                  "`leveretctl reload --allow-loss` applies it at once");
    return;
  }
  const bool is_dry_run = request.mode == ReloadRequest::Mode::kDryRun;
  report->add(is_dry_run ? "warning" : "error",
              "the reload would drop " + count_of_messages(report->lost) +
                  "; `leveretctl reload --allow-loss` accepts that");
  if (!is_dry_run) report->result = "would_lose";
}

}  // namespace

Reloader::Reloader(ConfigurationSource source, config::Configuration running, Process process,
                   Broker* broker)
    : source_(std::move(source)),
      process_(std::move(process)),
      running_(std::move(running)),
      broker_(broker) {
  file_.set(running_);
  if (source_.is_watched && source_.file.empty()) {
    spdlog::warn("--watch-config has no effect without a configuration file");
  } else if (source_.is_watched) {
    watch_.emplace(source_.file).follow(running_.inputs);
  }
  const Lock lock(mutex_);
  poll_later();
}

void Reloader::start_broker(const std::function<Broker&()>& start) {
  const Lock lock(mutex_);
  broker_ = &start();
  // The start may have completed the configuration from the stored one.
  running_ = broker_->configuration();
  poll_later();
}

void Reloader::stop() {
  worker_.stop();
  const Lock lock(mutex_);
  is_stopped_ = true;
}

ReloadStatus Reloader::status() const {
  ReloadStatus now = *status_.get();
  now.replaced_file = find_replaced_mount(*file_.get());
  if (!source_.is_watched && now.failure.empty()) now.edited_file = find_edited_file(*file_.get());
  return now;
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
    reload_here({.mode = ReloadRequest::Mode::kSignal});
  });
}

ReloadReport Reloader::reload_here(const ReloadRequest& request) {
  // Older scripts for logrotate call `systemctl reload`.
  if (request.mode == ReloadRequest::Mode::kApply || request.mode == ReloadRequest::Mode::kCheck)
    reopen_log();
  const Lock lock(mutex_);
  if (!is_stopped_ && !source_.file.empty())
    return run(request, read(request), /*logs_refusal=*/true);
  // Without a file, only the list of enabled plugins can have changed.
  if (!is_stopped_ && !request.text) {
    const Candidate fresh = read(request);
    if (fresh.credentials &&
        fresh.configuration.settings.other_listeners != running_.settings.other_listeners)
      return run(request, fresh, /*logs_refusal=*/true);
  }
  ReloadReport report{node_name(source_.started_with), source_.file};
  report.fail(is_stopped_ ? "the broker is shutting down"
                          : "the broker was started without a configuration file");
  return report;
}

Reloader::Candidate Reloader::read(const ReloadRequest& request) const {
  Candidate fresh;
  config::InputFiles inputs;
  if (request.text)
    inputs = inputs_with_preview(request.text_name, *request.text, source_.file, running_.inputs);
  try {
    const std::int64_t now_ms = process_.loop.clock().wall_ms();
    {
      const config::InputRecorder recorder(&inputs);
      fresh.file = source_.file.empty() ? config::load_yaml("", "built-in configuration")
                                        : config::load_yaml_file(source_.file);
      source_.overrides(&fresh.file);
    }
    fresh.file.as_read = config::identity_of(fresh.file, now_ms);
    fresh.file.forgets_last = fresh.file.allows_loss = false;
    // Neither a new secret or comment, nor a SIGHUP from logrotate, makes a file newer than the
    // applied configuration. A signal to all nodes does.
    const bool is_watch = request.mode == ReloadRequest::Mode::kWatch;
    const bool is_same = (is_watch || request.mode == ReloadRequest::Mode::kSignal) &&
                         fresh.file.as_read.digest == running_.as_read.digest;
    if (is_same && is_watch) fresh.file.as_read = running_.as_read;
    complete(is_same && running_.is_outdated, &fresh);
  } catch (const std::exception& error) {
    fresh.error = error.what();
  }
  fresh.file.inputs = fresh.configuration.inputs = std::move(inputs);
  if (const std::string stale = find_replaced_mount(fresh.file); !stale.empty())
    fresh.configuration.notices.push_back(
        format_text("attention.file_replaced", {{"name", stale}}));
  return fresh;
}

void Reloader::complete(bool keeps_applied, Candidate* fresh) const {
  fresh->configuration = fresh->file;
  if (keeps_applied) {
    config::keep_applied_configuration(running_, &fresh->configuration);
  } else if (!fresh->file.forgets_last) {
    config::carry_over_at_reload(running_, &fresh->configuration);
  }
  fresh->credentials.emplace(fresh->configuration.settings, process_.loop.clock());
}

ReloadReport Reloader::run(const ReloadRequest& request, const Candidate& fresh,
                           bool logs_refusal) {
  using enum ReloadRequest::Mode;
  const config::Configuration& configuration = fresh.configuration;
  ReloadReport report{node_name(source_.started_with), source_.file};
  report.digest = digest_of_definitions(configuration);
  try {
    if (!fresh.credentials) throw std::runtime_error(kHiddenLoadError);
    if (broker_ == nullptr) {
      plan_and_apply(request, fresh, &report);
    } else {
      Registry& registry = broker_->context().registry;
      const auto before = registry.in_force();
      registry.without_changes(
          [&]() LV_REQUIRES(mutex_) { plan_and_apply(request, fresh, &report); });
      if (report.result == "applied" && configuration.from_rabbitmq_conf)
        registry.change([&](config::Catalog& it) {
          configuration.vhost_defaults.add_to_new_vhosts(*before, &it);
        });
    }
  } catch (const std::exception& error) {
    report.fail(error.what());
  }
  poll_later();
  const bool counts = request.mode != kDryRun && report.result != "planned";
  if (counts) note_result(report);
  if (report.result == "applied") {
    for (const std::string& notice : configuration.notices) spdlog::warn("{}", notice);
    log_plan("reload", report);
    spdlog::info("configuration reloaded from {}",
                 report.file.empty() ? "enabled_plugins" : report.file);
  } else if (counts && logs_refusal) {
    spdlog::error("configuration not reloaded, the old one stays: {}",
                  fresh.credentials ? first_reload_error(report) : fresh.error);
  }
  if (!request.is_local || request.is_for_other_node) return report;
  if (!fresh.credentials) report.items = {{"error", fresh.error}};
  for (const std::string& notice : configuration.notices) report.add("warning", notice);
  return report;
}

void Reloader::plan_and_apply(const ReloadRequest& request, const Candidate& fresh,
                              ReloadReport* report) {
  using enum ReloadRequest::Mode;
  const bool is_atomic = request.mode != kSignal && request.mode != kWatch;
  if (!request.is_for_other_node) {
    report_setting_changes(source_.started_with, running_, fresh.configuration,
                           /*lists_sections=*/broker_ == nullptr, report);
    if (is_atomic)
      call_on(process_.loop,
              [&](Loop&) { process_.sockets.plan(fresh.configuration.settings, report); });
  }
  const FilePlan plan =
      make_plan(fresh.configuration,
                {.allows_loss = request.allows_loss,
                 .is_command = is_atomic,
                 .applies_policies = request.mode == kSignal && !has_refused_loss_},
                report);
  for (const HeldChange& held : plan.held) {
    if (is_atomic && held.is_conflict) {
      report->fail(held.text());
    } else {
      report->add("skip", held.text());
    }
  }
  if (is_atomic) require_consent(request, report);
  has_refused_loss_ |= request.follows_refused_loss ||
                       (request.mode != kDryRun && report->is_refused() && report->lost > 0);
  if (!report->is_refused() && request.mode != kDryRun && request.mode != kCheck)
    apply(fresh, plan, is_atomic, report);
  if (request.mode == kWatch && !plan.held.empty()) report->add("error", kPartlyApplied);
}

FilePlan Reloader::make_plan(const config::Configuration& fresh, const PlanTerms& terms,
                             ReloadReport* report) const {
  if (broker_ != nullptr)
    return plan_reload(broker_->context(), broker_->history(), broker_->shovels(), running_, fresh,
                       terms, report);
  FilePlan plan;
  plan.configuration = fresh;
  return plan;
}

void Reloader::apply(const Candidate& fresh, const FilePlan& plan, bool is_atomic,
                     ReloadReport* report) {
  Candidate old{*file_.get(), running_, std::nullopt, ""};
  const config::Catalog made =
      broker_ != nullptr ? *broker_->context().registry.made() : config::Catalog();
  call_and_rethrow(process_.loop, [&] {
    old.credentials = process_.credentials;
    try {
      process_.sockets.follow(fresh.configuration.settings);
    } catch (const std::runtime_error& error) {
      if (is_atomic) throw;
      report->add("error", std::string("the listeners stay as they were: ") + error.what());
    }
    // In the same task, so that a new TLS listener never accepts a client without its certificate.
    process_.credentials.replace_with(*fresh.credentials);
    process_.sockets.start();
  });
  try {
    install(fresh, plan, is_atomic);
  } catch (const std::runtime_error& error) {
    report->add("error", error.what());
    if (is_atomic) {
      report->result = "failed";
      return restore(old, made);
    }
  }
  report->result = "applied";
  // The refused change is now applied, held back, or gone.
  has_refused_loss_ = false;
}

void Reloader::install(const Candidate& fresh, const FilePlan& plan, bool is_atomic) {
  running_ = plan.configuration;
  file_.set(fresh.file);
  set_log_levels(running_.settings.log);
  if (watch_) watch_->follow(running_.inputs);
  call_on(process_.loop, [&, broker = broker_](Loop&) {
    if (process_.accept) process_.accept(fresh.file);
    if (broker != nullptr) broker->context().open_ports.set(process_.sockets.ports());
  });
  if (broker_ != nullptr) install_in_broker(*broker_, plan, *fresh.credentials, is_atomic);
}

void Reloader::restore(const Candidate& old, const config::Catalog& made) {
  call_on(process_.loop, [&](Loop&) {
    process_.credentials.replace_with(*old.credentials);
    try {
      process_.sockets.follow(old.configuration.settings);
      process_.sockets.start();
    } catch (const std::runtime_error& error) {
      spdlog::error("the previous listeners cannot be restored: {}", error.what());
    }
  });
  // The queues that were held back must stay so.
  running_ = old.configuration;
  FilePlan plan = make_plan(old.configuration, {}, nullptr);
  plan.made = made;
  install(old, plan, /*is_atomic=*/false);
}

void Reloader::note_result(const ReloadReport& report) {
  ReloadStatus now{first_reload_error(report), status_.get()->restart_keys};
  now.applied_at_ms = status_.get()->applied_at_ms;
  if (report.result == "applied") {
    now.restart_keys = config::changed_for_restart(source_.started_with, running_.settings);
    now.applied_at_ms = process_.loop.clock().wall_ms();
  }
  status_.set(std::move(now));
}

void Reloader::poll_later() {
  constexpr MonotonicMs kPollMs = 1000;
  const bool holds_changes = broker_ != nullptr && !broker_->context().held_changes.get()->empty();
  if ((!watch_ && !awaits_other_nodes() && !holds_changes) || std::exchange(is_poll_due_, true))
    return;
  process_.loop.post([this](Loop& loop) {
    loop.call_at(loop.now() + kPollMs, [this](Loop&) { worker_.post([this] { poll(); }); });
  });
}

void Reloader::poll() {
  const Lock lock(mutex_);
  is_poll_due_ = false;
  if (is_stopped_ || (broker_ != nullptr && broker_->loops().stopping())) return;
  try {
    if (watch_) poll_files();
    if (awaits_other_nodes()) adopt_file_of_all_nodes();
    if (broker_ != nullptr) retry_held_changes();
  } catch (const std::exception& error) {
    spdlog::warn("the configuration cannot be checked for changes: {}", error.what());
  }
  poll_later();
}

void Reloader::adopt_file_of_all_nodes() {
  if (!process_.all_have_read_file(running_.applied.file.time_ms)) return;
  Candidate fresh;
  fresh.file = *file_.get();
  complete(/*keeps_applied=*/false, &fresh);
  spdlog::info("all nodes have read the same new configuration, so it is applied");
  run({.mode = ReloadRequest::Mode::kWatch, .allows_loss = fresh.file.allows_loss}, fresh,
      /*logs_refusal=*/true);
}

void Reloader::retry_held_changes() {
  // With very many queues, planning takes at most this part of the time.
  constexpr MonotonicMs kPauseFactor = 50;
  BrokerContext& node = broker_->context();
  const auto held = node.held_changes.get();
  const MonotonicMs begin = node.clock().now_ms();
  if (held->empty() || begin < retry_at_) return;
  node.registry.without_changes([&]() LV_REQUIRES(mutex_) {
    FilePlan plan = make_plan(running_, {}, nullptr);
    retry_at_ = begin + kPauseFactor * (node.clock().now_ms() - begin);
    if (std::ranges::equal(*held, plan.held, {}, &HeldChange::identity, &HeldChange::identity))
      return node.held_changes.set(plan.held);
    ReloadReport report;
    plan = make_plan(running_, {}, &report);
    Candidate same{*file_.get(), running_, std::nullopt, ""};
    call_on(process_.loop, [&](Loop&) { same.credentials = process_.credentials; });
    install(same, plan, /*is_atomic=*/false);
    log_plan("reload", report);
    if (plan.held.empty() && status_.get()->failure == kPartlyApplied) note_result({});
  });
}

void Reloader::poll_files() {
  // A refusal can end while the files stay the same: a port becomes free, or a certificate appears.
  constexpr int kPollsBetweenRetries = 10;
  const int quiet_polls = watch_->poll();
  const std::string failure = status_.get()->failure;
  const bool has_failed = !failure.empty() && failure != kPartlyApplied;
  if (quiet_polls != 1 && !(has_failed && quiet_polls % kPollsBetweenRetries == 1)) return;
  const ReloadRequest request{.mode = ReloadRequest::Mode::kWatch};
  const Candidate fresh = read(request);
  // Files that are new to the watch must be quiet for a while, too.
  watch_->follow(fresh.configuration.inputs);
  if (watch_->has_changed_since_poll()) return;
  if (!has_failed && fresh.configuration.inputs == running_.inputs) return;
  run(request, fresh, /*logs_refusal=*/quiet_polls == 1);
}

}  // namespace leveret::server
