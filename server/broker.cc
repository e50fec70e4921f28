#include "server/broker.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <spdlog/spdlog.h>
#include <utility>

#include <boost/asio/post.hpp>

#include "config/merge.h"
#include "config/restart_only.h"
#include "server/alarms/alarms.h"
#include "server/amqp/server_properties.h"
#include "server/amqp/session.h"
#include "server/durability/running_store.h"
#include "server/net/listener.h"
#include "server/process/logging.h"
#include "server/process/memory.h"
#include "server/process/memory_plan.h"
#include "server/process/processors.h"
#include "server/queues/queue_host.h"
#include "server/vhosts/control.h"

namespace leveret::server {
namespace {

constexpr std::chrono::milliseconds kStopPoll{20};
// Clients have this long to answer connection.close at shutdown.
constexpr int kStopPolls = 150;

// One loop carries more than a core's worth of clients; a second one on a machine that also runs
// the kernel's network stack and the clients costs hand-overs without gaining throughput.
std::uint16_t choose_loop_count(std::uint16_t configured) {
  if (configured != 0) return configured;
  const unsigned cores = available_processors();
  return static_cast<std::uint16_t>(cores <= 2 ? 1 : std::min(cores, 64u));
}

}  // namespace

Broker::Broker(config::Configuration configuration, ConfigurationSource source, const Clock& clock)
    : configuration_(std::move(configuration)),
      source_(std::move(source)),
      clock_(clock),
      loop_count_(choose_loop_count(configuration_.settings.loops)) {
  for (std::uint16_t i = 0; i <= loop_count_; ++i) {
    loops_.push_back(std::make_unique<Loop>(*this, i, loop_count_, clock_));
  }
  const MemoryPlan memory = plan_memory(configuration_.settings.limits, available_memory());
  fit_allocator(memory.watermark);
  durable_ = std::make_unique<DurableStore>(
      configuration_.settings.data_dir, configuration_.settings.durability, memory.journal, clock_);
  durable_->attach(*this);
  control_ = std::make_unique<Control>(*this, control_loop());
  alarms_ = std::make_unique<Alarms>(*this, control_loop(), configuration_.settings.limits,
                                     durable_->disk());
  stop_timer_ = std::make_unique<boost::asio::steady_timer>(control_loop().io());
}

Broker::~Broker() {
  // Its answers go to the loops.
  store_.reset();
}

void Broker::open_store() {
  const std::string& directory = configuration_.settings.data_dir;
  config::MetadataOptions options;
  options.directory = directory;
  store_ = std::make_unique<config::MetadataDatabase>(options);
  for (const std::string& notice : store_->notices()) {
    const bool harmless = notice.starts_with(config::kMigrationNotice);
    spdlog::log(harmless ? spdlog::level::info : spdlog::level::err, "{}", notice);
  }
  stored_ = store_->take_stored();
  store_->avoid_store_ids(durable_->store().last_id());
  control_->load(stored_, *store_);
}

config::Configuration Broker::configuration_in_force() const {
  config::Configuration all = configuration_;
  config::add_stored(stored_, &all.definitions);
  return all;
}

void Broker::start() {
  open_store();
  const config::Configuration in_force = configuration_in_force();
  publish_settings(in_force);
  if (!source_.file.empty()) control_->follow_file(configuration_.definitions);
  control_->apply(in_force);
  control_->store_now();
  if (store_) {
    store_->start([this](const std::string& error) {
      std::vector<Mail> mails;
      mails.emplace_back(Task([error](Loop& loop) {
        spdlog::critical("definitions can no longer be stored, shutting down: {}", error);
        loop.broker().exit_code_ = 1;
        if (!loop.broker().stopping()) loop.broker().request_stop();
      }));
      control_loop().deliver(std::move(mails));
    });
  }
  // Every queue that there is has taken its messages by then.
  control_->when_installed([this](Loop&) {
    const auto [messages, queues] = durable_->store().drop_unclaimed();
    if (messages > 0) {
      spdlog::warn("{} messages of {} queues that no longer exist were dropped", messages, queues);
    }
    // Files that nothing needs any more go, so that the next start need not read them.
    durable_->store().save_state(true);
  });
  control_->finish_turn();
  control_loop().flush_outboxes();
  listeners_ = open_listeners(*this, control_loop(), configuration_.settings.listeners);
  alarms_->start();
  // An alarm reaches the loops before their first connection.
  control_loop().flush_outboxes();
  durable_->start();
  for (std::uint16_t i = 0; i < loop_count_; ++i) {
    loops_[i]->start("loop-" + std::to_string(i));
  }
  for (const auto& listener : listeners_) {
    listener->start();
    spdlog::info("listening on {}", listener->address());
  }
}

int Broker::run() {
  control_loop().run();
  for (std::uint16_t i = 0; i < loop_count_; ++i) loops_[i]->stop();
  for (std::uint16_t i = 0; i < loop_count_; ++i) loops_[i]->join();
  if (store_) store_->stop();
  durable_->stop();
  return exit_code_.load(std::memory_order_acquire);
}

queue::store::Store& Broker::store() {
  return durable_->store();
}

void Broker::store_failed() {
  exit_code_.store(1, std::memory_order_release);
  for (std::uint16_t i = 0; i < loop_count_; ++i) {
    std::vector<Mail> mail;
    mail.emplace_back(Task([](Loop& loop) { loop.fail_store(); }));
    loops_[i]->deliver(std::move(mail));
  }
  // Behind them: what they have to tell publishers goes out with the closing of the connections.
  std::vector<Mail> mail;
  mail.emplace_back(Task([this](Loop&) { request_stop(); }));
  control_loop().deliver(std::move(mail));
}

void Broker::store_space_changed() {
  std::vector<Mail> mail;
  mail.emplace_back(Task([this](Loop&) {
    const bool full = durable_->full();
    if (!alarms_->set_store_full(full)) return;
    if (full) {
      spdlog::warn("no space for the journal, publishers are blocked");
    } else {
      spdlog::info("there is space for the journal");
    }
    for (std::uint16_t i = 0; i < loop_count_ && !full; ++i) {
      control_loop().send(i, Task([](Loop&) {}));
    }
  }));
  control_loop().deliver(std::move(mail));
}

bool Broker::finish_control_turn() {
  return control_->finish_turn();
}

void Broker::publish_settings(const config::Configuration& configuration) {
  auto settings = std::make_shared<RuntimeSettings>();
  settings->limits = configuration.settings.limits;
  settings->compatibility = configuration.settings.compatibility;
  settings->memory = plan_memory(settings->limits, available_memory());
  settings->limits.max_message_size = settings->memory.message;
  settings->loopback_users = configuration.settings.loopback_users;
  settings->offer.server_properties = server_properties();
  settings->offer.channel_max = settings->limits.channel_max;
  settings->offer.frame_max = settings->limits.frame_max;
  settings->offer.heartbeat_s = settings->limits.heartbeat_s;
  auto access = std::make_shared<const config::AccessTable>(configuration.definitions);
  publish_rates_ = std::make_shared<const PublishRates>(configuration.definitions, *publish_rates_);
  for (std::uint16_t i = 0; i < loop_count_; ++i) {
    control_loop().send(i, Task([settings, access, rates = publish_rates_](Loop& loop) {
                          loop.install_settings(settings);
                          loop.install_publish_rates(*rates);
                          loop.install_access(access);
                        }));
  }
}

void Broker::take_signal(int signal) {
  boost::asio::post(control_loop().io(), [this, signal] {
    if (signal == SIGHUP) return reload();
    spdlog::info("{} received, shutting down", signal == SIGTERM ? "SIGTERM" : "SIGINT");
    request_stop();
  });
}

void Broker::reload() {
  if (source_.file.empty()) {
    spdlog::warn("configuration not reloaded: started without a file");
    return;
  }
  config::Configuration fresh;
  try {
    fresh = config::load_yaml_file(source_.file);
    source_.overrides(&fresh);
  } catch (const std::exception& error) {
    spdlog::error("configuration not reloaded, the old one stays: {}", error.what());
    return;
  }
  for (const std::string& notice : fresh.notices) spdlog::warn("{}", notice);
  for (const std::string& name :
       config::changed_for_restart(source_.started_with, fresh.settings)) {
    spdlog::warn("{} has changed in {}, which takes effect with the next start", name,
                 source_.file);
  }
  set_log_level(fresh.settings.log.level);
  configuration_ = std::move(fresh);
  const config::Configuration in_force = configuration_in_force();
  publish_settings(in_force);
  alarms_->set_limits(in_force.settings.limits);
  alarms_->check_now();
  control_->follow_file(configuration_.definitions);
  control_->apply(in_force);
  // Said once it holds everywhere.
  control_->when_installed(
      [file = source_.file](Loop&) { spdlog::info("configuration reloaded from {}", file); });
}

protocol::AmqpError Broker::shutdown_error() {
  return protocol::make_error(protocol::ReplyCode::kConnectionForced,
                              "broker forced connection closure with reason 'shutdown'");
}

void Broker::request_stop() {
  if (stopping_.exchange(true, std::memory_order_acq_rel)) {
    control_loop().stop();
    return;
  }
  for (const auto& listener : listeners_) listener->stop();
  const auto error = shutdown_error();
  for (std::uint16_t i = 0; i < loop_count_; ++i) {
    control_loop().send(i, Task([error](Loop& loop) {
                          for (const auto& session : loop.sessions()) {
                            session->close_by_server(error);
                          }
                        }));
  }
  wait_for_connections(kStopPolls);
}

void Broker::wait_for_connections(int polls_left) {
  if (control_->connection_count() == 0 || polls_left == 0) {
    spdlog::info("shutdown complete");
    control_loop().stop();
    return;
  }
  stop_timer_->expires_after(kStopPoll);
  stop_timer_->async_wait([this, polls_left](const boost::system::error_code& error) {
    if (!error) wait_for_connections(polls_left - 1);
  });
}

std::vector<std::string> Broker::addresses() const {
  std::vector<std::string> all;
  for (const auto& listener : listeners_) all.push_back(listener->address());
  return all;
}

}  // namespace leveret::server
