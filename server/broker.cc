#include "server/broker.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <spdlog/spdlog.h>
#include <utility>

#include "config/carry_over.h"
#include "config/ldap/activation.h"
#include "config/rabbitmq/compatible_version.h"
#include "server/broker_progress.h"
#include "server/core/alarms/alarms.h"
#include "server/core/clients/connection_counters.h"
#include "server/core/clients/loop_connections.h"
#include "server/core/clients/publish/loop_gathers.h"
#include "server/core/control/control.h"
#include "server/core/control/loading/file_origins.h"
#include "server/core/control/loading/guest_rule.h"
#include "server/core/control/loading/load.h"
#include "server/core/control/loading/non_durable.h"
#include "server/core/control/queues/discarded_queues.h"
#include "server/core/control/queues/key_queues.h"
#include "server/core/control/queues/queue_deletion.h"
#include "server/core/control/queues/waiting_queues.h"
#include "server/core/control/routes/event_exchange.h"
#include "server/core/control/routes/rule_format.h"
#include "server/core/control/routes/rule_warnings.h"
#include "server/core/control/routes/tails.h"
#include "server/core/control/routes/topic_subscriptions.h"
#include "server/core/counters/discard_budget.h"
#include "server/core/credentials/certificate_renewal.h"
#include "server/core/durability/lost_and_found.h"
#include "server/core/durability/running_store.h"
#include "server/core/events/audit_log.h"
#include "server/core/queues/discards/loss_register.h"
#include "server/core/queues/home_queues.h"
#include "server/core/queues/memory/paging.h"
#include "server/core/queues/publish/loop_routes.h"
#include "server/core/queues/stream_host.h"
#include "server/core/retained/retained_messages.h"
#include "server/core/retained/retained_store.h"
#include "server/core/routers/routers.h"
#include "server/frontends/amqp/server_properties.h"
#include "server/frontends/mqtt/factory.h"
#include "server/frontends/mqtt/sessions/topic_settings.h"
#include "server/links/federation/federation_links.h"
#include "server/links/shovels/shovel_queues.h"
#include "server/management/statistics/low_disks.h"
#include "server/management/statistics/sys_sampler.h"
#include "server/management/ui/texts.h"
#include "server/reload/holds.h"
#include "server/reload/plan_report.h"
#include "server/reload/reloader.h"
#include "server/runtime/process/memory.h"
#include "server/runtime/process/memory_plan.h"
#include "server/runtime/process/processors.h"
#include "server/services.h"
#include "server/sockets.h"

namespace leveret::server {
namespace {

constexpr std::size_t kLinkLoopsMax = 4;

std::uint16_t choose_loop_count(const config::Settings& settings) {
  if (settings.loops != 0) return settings.loops;
  const std::uint64_t memory = available_memory();
  return default_loop_count(available_processors(), plan_memory(settings.limits, memory).watermark,
                            memory);
}

// A session adds EXTERNAL once it has seen a client certificate.
std::string password_mechanisms(const config::LoginMethods& methods) {
  std::string names;
  for (const std::string_view name : methods.mechanisms) {
    if (name.ends_with("PLAIN")) names.append(names.empty() ? "" : " ").append(name);
  }
  return names;
}

// The store has given the loop its TurnJournal.
void add_parts(Loop& loop, RunningStore& store, const std::shared_ptr<GatherUsage>& gather_usage,
               const std::string& node, bool is_clustered) {
  add_stream_part(loop, store.streams());
  loop.add_part<LoopRoutes>(loop, node)
      .on_sample([&loop](const std::string& vhost, const std::string& source,
                         const queue::MessageRef& sample) {
        send_to_control(
            loop, [=](Control& control) { log_rule_advice(control, vhost, source, *sample); });
      });
  loop.add_part<Paging>(loop);
  loop.add_part<HomeQueues>(loop, [&loop](const QueueIdentity& queue, bool expired) {
    send_to_control(loop, [queue, expired](Control& control) {
      delete_idle_queue(control, queue.vhost, queue.name, queue.id, expired);
    });
  });
  queues_of(loop).waiting_queues().create_with([&loop](const QueueIdentity& target) {
    send_to_control(loop, [target](Control& control) { create_waiting_queue(control, target); });
  });
  loop.add_part<Users>();
  loop.add_part<RetainedMessages>(loop, retained_store_of(loop.loops()));
  add_mqtt_part(loop, is_clustered);
  // It must outlive the connections, whose transactions may hold gathers.
  loop.add_part<LoopGathers>(loop, gather_usage);
  loop.add_part<LoopConnections>(loop);
}

void update_retained_vhosts(RetainedStore& store, const config::Catalog& before,
                            const config::Catalog& in_force) {
  // At the start, the store may have a vhost whose deletion was interrupted.
  bool may_have_deleted = before.vhosts.empty();
  each_difference(before.vhosts, in_force.vhosts,
                  [&](const auto& key, const auto* old, const auto* fresh) {
                    if (old == nullptr) store.add_vhost(key[0]);
                    may_have_deleted |= fresh == nullptr;
                  });
  if (!may_have_deleted) return;
  std::set<std::string> names;
  for (const auto& [key, vhost] : in_force.vhosts) names.insert(names.end(), vhost.name);
  store.set_vhosts(names);
}

config::MetadataOptions::Borrow small_loans_of(RunningStore& store) {
  return [&reserve = store.store().journal().reserve()](const auto& write) {
    constexpr std::uint64_t kSmallChangeBytes = std::uint64_t{32} * 1024;
    reserve.lend(queue::store::Reserve::For::kDefinitions, kSmallChangeBytes, write);
  };
}

}  // namespace

Broker::Broker(config::Configuration configuration, ConfigurationSource source, const Clock& clock,
               Replication replication)
    : configuration_(std::move(configuration)),
      source_(std::move(source)),
      replication_(std::move(replication)),
      credentials_(configuration_.settings, clock),
      loops_(choose_loop_count(configuration_.settings), clock),
      login_services_(clock) {
  const config::Settings& settings = configuration_.settings;
  const MemoryPlan memory = plan_memory(settings.limits, available_memory());
  fit_allocator(memory.watermark);
  control_loop().add_part<LifecycleEvents>().subscribe(std::make_unique<AuditLog>());
  const RunningStore::Events events{
      .space_changed = [this] { control_loop().post([this](Loop&) { on_store_space_changed(); }); },
      .failed = [this] { on_store_failed(); }};
  store_ = std::make_unique<RunningStore>(loops_, settings.data_dir, settings.durability,
                                          memory.journal, events, replication_.store);
  store_->store().set_max_format(settings.max_store_format);
  store_->store().store_clock_lead(settings.max_store_format);
  control_loop().add_part<RetainedStore>(settings.data_dir, *replication_.database, clock);
  auto& losses = control_loop().add_part<LossRegister>(clock);
  const auto gather_usage = std::make_shared<GatherUsage>();
  for (std::uint16_t i = 0; i < loops_.count(); ++i) {
    add_parts(loops_.at(i), *store_, gather_usage, node_name(settings),
              /*is_clustered=*/replication_.controls.lease_until != nullptr);
    queues_of(loops_.at(i)).set_loss_register(losses);
    queues_of(loops_.at(i)).read_errors().on_lasting(replication_.controls.fetch_again);
    if (const auto* lease = replication_.controls.lease_until)
      queues_of(loops_.at(i)).set_lease(*lease);
  }
  alarms_ = std::make_unique<Alarms>(control_loop(), settings.limits, store_->disk(),
                                     std::bind_front(&Broker::publish_alarm, this),
                                     std::bind_front(&Broker::low_disks, this));
  control_loop().add_part<DiscardBudget>();
  control_loop().add_part<ProgressWatch>();
  alarms_->on_disk_check([&store = store_->store()](std::uint64_t free, std::uint64_t limit) {
    store.budget().note_free(free, limit);
  });
}

Broker::~Broker() {
  control_loop().part<ProgressWatch>().stop();
}

void Broker::open_database() {
  config::MetadataOptions options;
  options.directory = configuration_.settings.data_dir;
  options.files = replication_.database;
  options.borrow_space = small_loans_of(*store_);
  database_ = std::make_unique<config::MetadataDatabase>(options);
  for (const std::string& notice : database_->notices()) {
    const bool harmless = notice.starts_with(config::kMigrationNotice);
    spdlog::log(harmless ? spdlog::level::info : spdlog::level::err, "{}", notice);
  }
}

config::Configuration Broker::carry_over(const config::StoredDefinitions& stored) {
  configuration_.notices.clear();  // they have been logged
  config::Configuration last = config::carry_over_at_start(stored, &configuration_);
  const config::FileIdentity& applied = last.applied.file;
  if (!applied.digest.empty() && applied.digest != configuration_.as_read.digest &&
      (in_cluster() ? !replication_.all_have_read_file(applied.time_ms)
                    : replication_.end_promotion && !configuration_.forgets_last))
    config::keep_applied_configuration(last, &configuration_);
  // Only the data tells whether LDAP may run, so its files may not have been read yet.
  try {
    credentials_.add_directory(configuration_.settings.auth, control_loop().clock());
  } catch (const std::runtime_error& error) {
    if (stored.vhosts.empty() && !in_cluster()) throw;
    config::turn_ldap_off(error.what(), &configuration_);
  }
  for (const std::string& notice : configuration_.notices) spdlog::warn("{}", notice);
  return last;
}

FilePlan Broker::load(config::StoredDefinitions& stored, ReloadReport* report) {
  config::Configuration last = carry_over(stored);
  guest_rule_ = std::make_unique<GuestRule>(stored, last);
  const config::NonDurableRows non_durable = adopt_non_durable(*database_, in_cluster(), &stored);
  adopt_lost_queues(configuration_.settings.data_dir, *store_, *database_, &stored);
  database_->avoid_store_ids(std::max(store_->store().last_id(), store_->streams().last_id()));
  control_loop().add_part<Routers>(control_loop().add_part<Control>(control_loop(), *database_));
  control_loop().add_part<Tails>(control());
  alarms_->watch_objects(control().accounts);
  if (const auto& events = configuration_.settings.event_exchange; events.enabled)
    control().event_vhost = events.vhost;
  control().stores_non_durable = in_cluster();
  control().store_time_shift = store_->store().clock().shift();
  control().rule_format.raise = [this](std::uint32_t format) {
    return store_->store().journal().allow_format(format, /*is_urgent=*/true);
  };
  forget_unused_discarded_queues(control(), configuration_.definitions, store_->store(), &stored);
  const Backlogs backlogs = stored_backlogs(stored, *store_, control_loop().clock().now_ms());
  suspend_stored_limits(control(), stored, last, configuration_);
  load_definitions(control(), stored, non_durable, *database_);
  note_first_queue_giving_way(control(), stored, configuration_.settings,
                              database_->next_store_id());
  registry_ = std::make_unique<Registry>(control(), stored,
                                         source_.file.empty() ? configuration_.file : source_.file,
                                         std::bind_front(&Broker::publish_users, this));
  registry_->seed(configuration_, stored, node_name(configuration_.settings));
  mqtt::follow_sparkplug(control(), stored, configuration_.settings.mqtt);
  literal_dots_default_ = mqtt::load_literal_dots(control(), stored, configuration_.settings,
                                                  !retained_store_of(loops_).usage().empty());
  if (!literal_dots_default_ && !configuration_.settings.mqtt.literal_dots.has_value()) {
    spdlog::info(
        "dots in MQTT topics separate levels, as in the release that created this data; set "
        "mqtt.literal_dots to true to deliver topics unchanged");
  }
  registry_->preset_queue_types(configuration_);
  for (const auto& [vhost, amount] : retained_store_of(loops_).usage()) {
    if (amount.messages > 0) control().origins.retaining_vhosts.insert(vhost);
  }
  if (configuration_.allows_loss)
    spdlog::warn(
        "--allow-loss: changes of the configuration may drop stored messages. Remove this option "
        "before the next start");
  // To an empty data directory, everything is new.
  if (stored.vhosts.empty()) last.definitions = {};
  return plan_start(control(), std::move(last), *registry_->made(), configuration_, backlogs,
                    report);
}

void Broker::start() {
  open_database();
  config::StoredDefinitions stored = database_->take_stored();
  ReloadReport report;
  const FilePlan plan = load(stored, &report);
  node_.reset(new BrokerContext{
      loops_, *registry_, *alarms_, *store_, node_name(configuration_.settings), source_.file,
      control_loop().now(), configuration_.settings, replication_.controls});
  history_ = std::make_unique<History>(*node_);
  sys_sampler_ = std::make_unique<SysSampler>(*node_, *history_);
  link_loops_ = std::make_unique<LinkLoops>(std::min<std::size_t>(loops_.count(), kLinkLoopsMax));
  const LinkServices link_services{loops_, *link_loops_, node_->users,
                                   [this] { return node_->cluster_name(); }};
  shovels_ = std::make_unique<Shovels>(link_services, *registry_, stored);
  control_loop().add_part<ShovelQueues>(control(), *shovels_);
  stored = {};
  federation_ = std::make_unique<FederationLinks>(link_services, control());
  apply(plan);
  restore_key_queues(control(), store_->store());
  if (!control().event_vhost.empty())
    lifecycle_events(control_loop()).subscribe(std::make_unique<EventExchange>(control()));
  if (has_subscription_routers(control())) request_rule_format(control());
  control().complete_turn();
  control().turn.commit_start();
  if (!configuration_.is_empty || configuration_.forgets_last) log_plan("start", report);
  database_->start([this](const std::string& error) {
    control_loop().post([this, error](Loop&) {
      spdlog::critical("definitions can no longer be stored, shutting down: {}", error);
      exit_code_ = 1;
      request_stop();
    });
  });
  // Every queue that there is has taken its messages by then.
  control().turn.when_installed([this](Loop&) {
    const auto [messages, queues] = store_->store().drop_unclaimed();
    if (messages > 0) {
      spdlog::warn("{} messages of {} queues that no longer exist were dropped", messages, queues);
    }
    if (const std::uint64_t dropped = store_->streams().drop_unclaimed(); dropped > 0)
      spdlog::warn("{} messages of streams that no longer exist were dropped", dropped);
    // Files that nothing needs any more go, so that the next start need not read them.
    store_->store().save_state(true);
    control_loop().post([this](Loop&) {
      shovels_->set_running(!loops_.stopping());
      federation_->set_running(!loops_.stopping());
      control_loop().part<ShovelQueues>().start();
    });
  });
  control_loop().take(Step::kWrite);
  control_loop().flush_outboxes();
  open_ports();
  alarms_->start();
  restore_mqtt_wills(control_loop());
  // An alarm and the wills reach the loops before their first connection.
  control_loop().flush_outboxes();
  store_->start();
  for (std::uint16_t i = 0; i < loops_.count(); ++i) {
    loops_.at(i).start("loop-" + std::to_string(i));
  }
  history_->start();
  if (sockets_) sockets_->start();
  watch_broker(node_->progress(), loops_, *store_, configuration_.settings.durability);
}

void Broker::open_ports() {
  const auto note_expiries = [this] { node_->certificates.set(credentials_.certificate_report()); };
  if (replication_.ports) {
    // The process renews the certificates that it serves. This copy keeps the metrics current.
    renewal_ = std::make_unique<CertificateRenewal>(control_loop(), credentials_, note_expiries,
                                                    /*logs=*/false);
    renewal_->start();
  } else {
    sockets_ = std::make_unique<Sockets>(
        control_loop(), configuration_.settings, credentials_,
        [this](Service service, auto transport) {
          services_->accept(service, std::move(transport));
        },
        note_expiries);
    sockets_->set_space_lender(small_loans_of(*store_));
    sockets_->open_for_clients();
    sockets_->open({Service::kMetrics, Service::kLocal});
    reloader_ = std::make_unique<Reloader>(
        source_, configuration_, Reloader::Process{control_loop(), *sockets_, credentials_}, this);
  }
  node_->open_ports.set(sockets_ ? sockets_->ports() : *replication_.ports);
  node_->reloads = reloader_ ? reloader_.get() : replication_.reloads;
  const Management management{*node_, *history_, *shovels_, *federation_,
                              [this] { take_signal(SIGTERM); }};
  services_ = std::make_unique<Services>(management, configuration_.settings,
                                         sockets_ ? sockets_->local_key() : "");
}

void Broker::accept(Service service, std::unique_ptr<Transport> transport) {
  control_loop().post(
      [this, service, shared = std::make_shared<decltype(transport)>(std::move(transport))](Loop&) {
        if (!closes_connections_) services_->accept(service, std::move(*shared));
      });
}

HttpResponse Broker::answer(Service service, const HttpRequest& request) {
  return services_->answer(service, request);
}

int Broker::run() {
  // The process of a cluster node has more to watch, and feeds the watchdog itself.
  node_->progress().start(/*feeds_watchdog=*/!in_cluster());
  control_loop().run();
  node_->progress().stop();
  for (std::uint16_t i = 0; i < loops_.count(); ++i) loops_.at(i).stop();
  for (std::uint16_t i = 0; i < loops_.count(); ++i) loops_.at(i).join();
  loops_.note_ended();
  if (reloader_) reloader_->stop();
  history_->stop();
  sys_sampler_->stop();
  retained_store_of(loops_).stop();
  database_->stop();
  store_->stop();
  link_loops_->stop();
  // The log is the only record of the losses after a restart.
  record_last_exchange_discards(loops_);
  control_loop().part<LossRegister>().dismiss([](const LossSite&) { return true; });
  // Only now, because the threads that have just ended log as well.
  if (shut_down_in_order_) spdlog::info("shutdown complete");
  return exit_code_.load(std::memory_order_acquire);
}

// The loops have heard of the failure before, so their publishers get nacks ahead of the close.
void Broker::on_store_failed() {
  exit_code_.store(1, std::memory_order_release);
  control_loop().post(
      [this](Loop&) { loops_.stopping() ? control_loop().stop() : request_stop(); });
}

void Broker::on_store_space_changed() {
  const bool full = store_->commit_point().full();
  if (!alarms_->set_store_full(full)) return;
  if (full) return spdlog::warn("no space for the journal, publishers are blocked");
  spdlog::info("there is space for the journal");
  // A turn lets each loop write what it has kept.
  loops_.send_to_all(control_loop(), [](Loop&) {});
}

std::vector<LowDisk> Broker::low_disks(std::uint64_t free, std::uint64_t limit) const {
  if (replication_.controls.lease_until == nullptr) return {};
  replication::Status status = replication_.controls.status();
  // The alarm sees this node's disk fill up a moment before the node's own figure does.
  std::error_code error;
  const auto space = std::filesystem::space(configuration_.settings.data_dir, error);
  for (replication::PeerStatus& peer : status.peers) {
    if (!error && peer.name == status.node) peer.free_bytes = space.available;
  }
  return find_low_disks(status, free, limit);
}

void Broker::publish_alarm(const std::string& reason, bool memory_low) {
  emit_alarm_events(control_loop(), std::exchange(alarm_reason_, reason), reason);
  holder_log_.note_alarm(control_loop(), memory_low, alarms_->state().disk_low);
  loops_.send_to_all(control_loop(), [reason, memory_low](Loop& loop) {
    paging_of(loop).set_alarm(!reason.empty(), memory_low);
    connections_of(loop).set_alarm(reason);
  });
}

void Broker::publish_settings() {
  config::Settings in_force = configuration_.settings;
  in_force.mqtt.literal_dots = in_force.mqtt.literal_dots.value_or(literal_dots_default_);
  if (guest_rule_->keeps_local()) in_force.loopback_users.emplace_back("guest");
  in_force.discarded.max_bytes =
      configuration_.applied.held_discard_bytes.value_or(in_force.discarded.max_bytes);
  const std::uint64_t kept_bytes = in_force.discarded.max_bytes;
  in_force.mqtt.sparkplug = node_->started_with.mqtt.sparkplug;
  auto settings = std::make_shared<RuntimeSettings>();
  settings->limits = configuration_.settings.limits;
  settings->compatibility = configuration_.settings.compatibility;
  settings->mqtt = in_force.mqtt;
  settings->stomp = configuration_.settings.stomp;
  settings->amqp10 = configuration_.settings.amqp10;
  settings->stamps = configuration_.settings.stamps;
  settings->memory = plan_memory(settings->limits, available_memory());
  settings->limits.max_message_size = settings->memory.message;
  announced_cluster_name_ = node_->federation_name();
  settings->node_name = node_name(node_->started_with);
  settings->cluster_name = announced_cluster_name_;
  settings->offer.server_properties =
      server_properties(announced_cluster_name_, reported_version(settings->compatibility));
  settings->offer.mechanisms = password_mechanisms(configuration_.settings.auth.methods);
  settings->offer.channel_max = settings->limits.channel_max;
  settings->offer.frame_max = settings->limits.frame_max;
  settings->offer.heartbeat_s = settings->limits.heartbeat_s;
  node_->settings.set(std::move(in_force));
  node_->configuration_findings.set(configuration_.findings);
  retained_store_of(loops_).set_limits(
      {settings->mqtt.retained_max_messages, settings->mqtt.retained_max_bytes});
  node_->certificates.set(credentials_.certificate_report());
  loops_.send_to_all(control_loop(), [settings, kept_bytes](Loop& loop) {
    queues_of(loop).keep_discards(kept_bytes, loop.loops().control().part<DiscardBudget>());
    paging_of(loop).set_plan(settings->memory);
    connections_of(loop).set_settings(settings);
    const MemoryPlan& memory = settings->memory;
    gathers_of(loop).set_limits({.gathers = settings->limits.gather_max,
                                 .bytes = memory.gathers,
                                 .answer_bytes = std::min(memory.message, memory.gathers)});
  });
}

void Broker::publish_users(const config::Catalog& before, const config::Catalog& in_force) {
  if (in_force.vhosts.size() < before.vhosts.size()) {
    control_loop().part<LossRegister>().dismiss(
        [&in_force](const LossSite& site) { return !in_force.vhosts.contains({site.vhost}); });
  }
  const auto table =
      std::make_shared<const config::AccessTable>(in_force, node_->users.get()->table.get());
  if (guest_rule_->update(control(), configuration_, in_force)) publish_settings();
  const Users users{table,
                    node_->settings.get()->loopback_users,
                    &login_services_,
                    table->has_slow_hashes(),
                    credentials_.issuer,
                    credentials_.service,
                    configuration_.settings.auth.methods,
                    credentials_.amqp && credentials_.amqp->settings().login_from ==
                                             config::TlsSettings::LoginFrom::kSubject,
                    credentials_.directory};
  if (node_->federation_name() != announced_cluster_name_) publish_settings();
  update_retained_vhosts(retained_store_of(loops_), before, in_force);
  node_->users.set(users);
  if (config::publish_limits_differ(before, in_force)) {
    publish_rates_ =
        std::make_shared<const PublishRates>(config::definitions_of(in_force), *publish_rates_);
  }
  loops_.send_to_all(control_loop(), [users, rates = publish_rates_](Loop& loop) {
    connections_of(loop).install(users, *rates);
  });
  if (ByteLimits limits = follow_byte_limits(byte_limits_, before, in_force);
      limits != byte_limits_) {
    byte_limits_ = limits;
    loops_.send_to_all(control_loop(), [limits = std::move(limits)](Loop& loop) {
      queues_of(loop).vhost_bytes().install(limits);
      connections_of(loop).set_byte_limits(limits);
    });
  }
  shovels_->follow();
  control_loop().part<ShovelQueues>().follow(before, in_force);
  federation_->follow(in_force, announced_cluster_name_);
}

void Broker::take_signal(int signal) {
  control_loop().post([this, signal](Loop&) {
    if (signal == SIGHUP) return reloader_->take_signal();
    spdlog::info("{} received, shutting down", signal == SIGTERM ? "SIGTERM" : "SIGINT");
    if (loops_.stopping()) return control_loop().stop();
    drain_ ? skip_drain() : begin_drain();
  });
}

void Broker::follow(const FilePlan& plan, const Credentials& credentials) {
  credentials_.replace_with(credentials);
  if (renewal_) renewal_->start();
  apply(plan);
  alarms_->set_limits(configuration_.settings.limits);
  alarms_->check_now();
}

void Broker::apply(const FilePlan& plan) {
  const std::string data_dir = configuration_.settings.data_dir;
  configuration_ = plan.configuration;
  configuration_.settings.data_dir = data_dir;
  store_->store().set_max_format(configuration_.settings.max_store_format);
  if (!configuration_.settings.auth.oauth2) credentials_.issuer.reset();
  if (!configuration_.settings.auth.http) credentials_.service.reset();
  if (!configuration_.settings.auth.ldap) credentials_.directory.reset();
  publish_settings();
  const bool lacks_file =
      configuration_.is_empty && !configuration_.file.empty() && !configuration_.forgets_last;
  control_loop().part<ShovelQueues>().follow_file(
      plan.allows_loss, lacks_file || configuration_.is_outdated,
      [&] { registry_->follow(configuration_, plan.objects, plan.made); });
  node_->file_definitions.set(configuration_.definitions);
  node_->configuration_version.set(configuration_.applied.version);
  log_held_changes(*node_->held_changes.get(), plan.held);
  node_->held_changes.set(plan.held);
  node_->left_objects.set(plan.left);
  if (replication_.end_promotion && !configuration_.is_outdated) replication_.end_promotion();
}

std::vector<std::string> Broker::addresses() const {
  return sockets_->addresses();
}

}  // namespace leveret::server
