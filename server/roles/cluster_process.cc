#include "server/roles/cluster_process.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <future>
#include <string_view>
#include <thread>
#include <unistd.h>
#include <utility>

#include "protocol/base/thread.h"
#include "server/management/api/api.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/net/inherited_listeners.h"
#include "server/runtime/net/local_socket.h"
#include "server/runtime/process/log_area.h"
#include "server/runtime/process/logging.h"
#include "server/runtime/process/restart.h"

namespace leveret::server {

ClusterProcess::ClusterProcess(config::Configuration configuration, ConfigurationSource source,
                               std::vector<std::string> arguments, const Clock& clock,
                               Signals& signals, bool joins_by_itself)
    : arguments_(std::move(arguments)),
      joins_by_itself_(joins_by_itself),
      clock_(clock),
      signals_(signals),
      configuration_(std::move(configuration), std::move(source), clock),
      settings_(configuration_.initial_settings()),
      loops_(clock, settings_.data_dir, settings_.cluster->secret, cluster::Node::kTickMs,
             network_callbacks(), /*is_node=*/true),
      forwarder_(loops_),
      node_(loops_.env(), *settings_.cluster, node_events()),
      sockets_(loops_.ports_loop(), settings_, configuration_.credentials(),
               std::bind_front(&ClusterProcess::accept, this)),
      reloader_(
          configuration_.source(), configuration_.current(),
          {loops_.ports_loop(), sockets_, configuration_.credentials(),
           std::bind_front(&ClusterProcess::accept_configuration, this),
           [this](std::int64_t since_ms) { return cluster_reload_.all_have_read_file(since_ms); }}),
      cluster_reload_(reloader_, forwarder_, [this] { return status(); }),
      reporter_(settings_, reloader_, [this] { return status(); }),
      admin_(settings_, clock, sockets_.local_key(),
             {.status = [this] { return status(); },
              .stop = [this] { on_ports_loop([this] { shut_down("SIGTERM received"); }); },
              .ask_broker = std::bind_front(&ClusterProcess::ask_broker, this),
              .reloads = cluster_reload_,
              .reporter = reporter_,
              .answer_node = std::bind_front(&ClusterReload::answer_node, &cluster_reload_),
              .drain_follower = std::bind_front(&ClusterProcess::drain_follower, this),
              .stop_cluster = std::bind_front(&ClusterProcess::stop_cluster, this)}) {
  node_.set_digests(configuration_.summary().digests);
  node_.set_disk_limit(Alarms::disk_limit_of(settings_.limits));
  node_.set_max_store_format(settings_.max_store_format);
  node_.set_joins_by_itself(joins_by_itself);
  node_.set_started_at(clock.now_ms() - process_age_ms());
  loops_.identity().set(node_.identity());
  sockets_.set_space_lender([this](const auto& write) {
    loops_.reserve().lend(queue::store::Reserve::For::kState, 0, write);
  });
}

ClusterProcess::~ClusterProcess() {
  loops_.stop();
}

PeerLoops::Callbacks ClusterProcess::network_callbacks() {
  PeerLoops::Callbacks callbacks;
  callbacks.links.receive = [this](const std::string& route, std::string_view message) {
    node_.receive(route, message);
    update_leader();
  };
  callbacks.links.takes_tunnels = [this](Service service) {
    return service == kNodeService || lifecycle_.is_serving();
  };
  callbacks.links.tunnel = std::bind_front(&ClusterProcess::accept_tunnel, this);
  callbacks.tick = [this] { tick(); };
  callbacks.failed = std::bind_front(&ClusterProcess::on_failed, this);
  return callbacks;
}

cluster::Node::Events ClusterProcess::node_events() {
  cluster::Node::Events events;
  events.elected = std::bind_front(&NodeLifecycle::elected, &lifecycle_);
  events.deposed = std::bind_front(&ClusterProcess::on_deposed, this);
  events.follower_lost = [this](const cluster::Member& lost) {
    loops_.drop_tunnels({lost.name, lost.address});
  };
  events.handover_wanted = std::bind_front(&ClusterProcess::hand_over_without_loss, this);
  events.cluster_stops = std::bind_front(&ClusterProcess::follow_cluster_stop, this);
  return events;
}

void ClusterProcess::run() {
  const config::ClusterSettings& cluster = *settings_.cluster;
  log_of(LogArea::kCluster)
      .info("node {} of the cluster {} listens for other nodes on {}", cluster.node, cluster.name,
            loops_.listen(cluster.listen));
  // Clients are already waiting at the ports that a former leader has kept open.
  if (cluster.proxies_clients && (!joins_by_itself_ || has_inherited_listeners()))
    open_client_ports();
  sockets_.open({Service::kMetrics, Service::kLocal});
  close_inherited_listeners();
  sockets_.start();
  loops_.start();
  reporter_.start({&loops_.ports_loop(), &sockets_, configuration_.source().file,
                   [this](const std::string& figures) {
                     loops_.env().post([this, figures] { node_.set_figures(figures); });
                   }});
  const Signals::Receiver receiver(signals_, [this](int signal) {
    if (signal == SIGHUP) return reloader_.take_signal();
    // The loop may be about to restart the process, and would then never see this signal.
    lifecycle_.request_exit();
    on_ports_loop(
        [this, signal] { shut_down(signal == SIGTERM ? "SIGTERM received" : "SIGINT received"); });
  });
  // The node is ready without a leader, because the other nodes may be away for any time.
  notify_systemd("READY=1");

  const auto disk = lifecycle_.await_election();
  int exit_code = 1;
  try {
    exit_code = run_broker(disk);
    has_broker_stopped_ = true;
    await_successor();
  } catch (const std::exception& error) {
    spdlog::critical("{}", error.what());
    // The node steps down by itself, and fetches the file as a follower.
    while (disk->damaged()) ::pause();
  }
  lifecycle_.broker_stopped(exit_code);
  loops_.env().post([this] {
    node_.hand_over(lifecycle_.successor(),
                    lifecycle_.exits() ? "it stops" : "it was asked to hand over");
  });
  // The handover leads to on_deposed(), and another thread then ends the process.
  while (true) ::pause();
}

int ClusterProcess::run_broker(const std::shared_ptr<cluster::ClusterDisk>& disk) {
  reloader_.start_broker([&]() -> Broker& { return start_broker(disk); });
  broker_ = &*own_broker_;
  reporter_.set_broker(own_broker_->context());
  on_ports_loop([this] { begin_serving(); });
  return own_broker_->run();
}

Broker& ClusterProcess::start_broker(const std::shared_ptr<cluster::ClusterDisk>& disk) {
  std::vector<BrokerContext::Port> ports;
  std::string problem;
  TlsFiles tls_files;
  call_on(loops_.ports_loop(), [&](Loop&) {
    try {
      open_client_ports();
    } catch (const std::runtime_error& error) {
      problem = error.what();
    }
    ports = sockets_.ports();
    tls_files = configuration_.tls_files();
  });
  if (!problem.empty()) throw std::runtime_error(problem);
  const Replication replication{
      {.disk = disk.get(),
       .on_damage =
           [disk](const queue::store::Damage& damage) { disk->report_damage(damage.file); },
       .start_sync =
           [disk](std::function<void()> done) { return disk->start_sync(std::move(done)); }},
      &database_.emplace(*disk),
      {[this] { return status(); }, std::bind_front(&ClusterProcess::command, this),
       &node_.lease_until(), std::bind_front(&ClusterProcess::take_snapshot, this),
       std::bind_front(&ClusterProcess::fetch_again, this)},
      ports,
      &cluster_reload_,
      std::bind_front(&ClusterReload::all_have_read_file, &cluster_reload_),
      /*on_stopping=*/
      [this] {
        // A client that the relay holds would be lost with this run of the process.
        call_on(loops_.ports_loop(), [this](Loop&) { sockets_.pause_for_clients(); });
        lifecycle_.end_serving();
      },
      // Followers cut their clients off soon after this.
      /*on_closed=*/[this] { loops_.env().post([this] { node_.set_serving(false); }); }};
  {
    const TlsFallback fallback(std::move(tls_files));
    own_broker_.emplace(configuration_.current(), configuration_.source(), node_.broker_clock(),
                        replication);
  }
  own_broker_->start();
  return *own_broker_;
}

// A majority has the transient messages that the broker has just stored, but the node that was
// asked for may not be part of it.
void ClusterProcess::await_successor() {
  const std::string name = lifecycle_.successor();
  // Without a name, the short wait gives the node that has restarted last an equal chance.
  const MonotonicMs patience_ms = name.empty() ? 300 : 5000;
  const auto lags = [&name](const replication::PeerStatus& peer) {
    return (name.empty() ? peer.is_current && peer.votes : peer.name == name) && peer.reachable &&
           peer.bytes_behind > 0;
  };
  const MonotonicMs deadline = clock_.now_ms() + patience_ms;
  while (clock_.now_ms() < deadline && std::ranges::any_of(status().peers, lags))
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
}

void ClusterProcess::begin_serving() {
  if (!lifecycle_.begin_serving()) {
    if (lifecycle_.exits()) broker_.load()->stop_for_handover();
    return;
  }
  sockets_.start();
  loops_.env().post([this] {
    node_.set_serving(lifecycle_.is_serving());
    update_leader();
  });
}

void ClusterProcess::tick() {
  node_.tick();
  if (auto own = node_.identity(); own != *loops_.identity().get())
    loops_.identity().set(std::move(own));
  update_leader();
  const ProgressWatch::Stall stall = broker_stall();
  if (!stall.problem.empty()) node_.yield_leadership(stall.problem, /*for_space=*/!stall.is_hang);
  if (!stall.is_hang) watchdog_.feed(clock_.now_ms());
}

ProgressWatch::Stall ClusterProcess::broker_stall() const {
  Broker* broker = broker_;
  return broker == nullptr ? ProgressWatch::Stall() : broker->context().progress().stall();
}

void ClusterProcess::update_leader() {
  const std::string target = node_.serving_target();
  forwarder_.set_leader(target);
  if (target.empty() || has_logged_startup_) return;
  const auto is_ready = [this](const replication::PeerStatus& it) {
    return it.name == settings_.cluster->node && it.votes && it.is_current;
  };
  if (joins_by_itself_ && std::ranges::none_of(node_.status().peers, is_ready)) return;
  has_logged_startup_ = true;
  on_ports_loop([this] { complete_startup(); });
}

void ClusterProcess::open_client_ports() {
  if (!std::exchange(has_client_ports_, true)) sockets_.open_for_clients();
}

void ClusterProcess::complete_startup() {
  if (joins_by_itself_ && lifecycle_.phase() == NodeLifecycle::Phase::kFollowing) {
    try {
      open_client_ports();
      sockets_.start();
    } catch (const std::runtime_error& error) {
      return loops_.env().post([this, what = std::string(error.what())] { on_failed(what); });
    }
  }
  spdlog::info("Server startup complete");
}

void ClusterProcess::report_waiting_handover(const cluster::WantedHandover& wanted,
                                             const std::string& loss) {
  auto& log = log_of(LogArea::kCluster);
  if (wanted.cause == cluster::WantedHandover::Cause::kPreferred) {
    preferred_waits_ = loss;
    preferred_checked_at_ = clock_.now_ms();
    log.warn("cluster.prefer waits with the handover to node {}, because {}", wanted.successor,
             loss);
  } else if (clock_.now_ms() >= log_disk_handover_at_) {
    log_disk_handover_at_ = clock_.now_ms() + 60'000;
    log.warn(
        "this node keeps leading in spite of its disk alarm, because {}. Free disk space, wait for "
        "the consumers, or run `leveretctl cluster handover --force`",
        loss);
  }
}

void ClusterProcess::hand_over_without_loss(const cluster::WantedHandover& wanted) {
  const auto checked = [this, wanted](Loop&, const std::string& loss) {
    loops_.env().post([this, wanted, loss] {
      if (!loss.empty()) return report_waiting_handover(wanted, loss);
      preferred_waits_.clear();
      if (!begin_handover(wanted.successor)) return;
      const bool is_preferred = wanted.cause == cluster::WantedHandover::Cause::kPreferred;
      log_of(LogArea::kCluster)
          .info("handing over to node {}, {}", wanted.successor,
                is_preferred ? "which cluster.prefer names" : "because this node has a disk alarm");
    });
  };
  Broker* broker = broker_;
  broker->loops().control().post([broker, checked](Loop&) { broker->check_handover(checked); });
}

void ClusterProcess::fetch_again(const std::string& file) {
  loops_.env().post([this, file] { node_.give_up_file(file, [this] { begin_handover(""); }); });
}

void ClusterProcess::on_deposed(const std::string& why) {
  // In this time the clients get their connection.close, and the next leader gets this node's vote.
  constexpr MonotonicMs kGraceMs = 60;
  log_of(LogArea::kCluster)
      .log(lifecycle_.exits() ? spdlog::level::info : spdlog::level::warn,
           "this node does not lead any more: {}", why);
  if (broker_ != nullptr && !has_broker_stopped_) {
    log_of(LogArea::kCluster)
        .warn(
            "the leadership ended without a complete handover, so transient messages may be lost");
  }
  on_ports_loop([this] { end_after(kGraceMs); });
}

// A restart can cure the failure: disk space may have been freed, and a start detects damage in the
// log and gets those entries from the leader again.
void ClusterProcess::on_failed(const std::string& what) {
  constexpr MonotonicMs kPauseMs = 1000;
  log_of(LogArea::kCluster).critical("{}: this node restarts", what);
  forwarder_.set_leader("");
  on_ports_loop([this] {
    sockets_.stop();
    end_after(kPauseMs);
  });
}

void ClusterProcess::accept_tunnel(Service service, std::unique_ptr<Transport> tunnel) {
  if (service != Service::kMetrics && service != Service::kLocal)
    return broker_.load()->accept(service, std::move(tunnel));
  // A std::function must be copyable, so it cannot hold the unique_ptr itself.
  const auto holder = std::make_shared<std::unique_ptr<Transport>>(std::move(tunnel));
  on_ports_loop([this, holder] { admin_.accept_forwarded(std::move(*holder)); });
}

void ClusterProcess::accept(Service service, std::unique_ptr<Transport> transport) {
  if (service == Service::kMetrics || service == Service::kLocal) {
    admin_.accept(service, std::move(transport));
  } else if (lifecycle_.is_serving()) {
    broker_.load()->accept(service, std::move(transport));
  } else {
    forwarder_.relay(service, std::move(transport));
  }
}

void ClusterProcess::accept_configuration(const config::Configuration& fresh) {
  configuration_.accept(fresh);
  const std::uint64_t disk_limit = Alarms::disk_limit_of(fresh.settings.limits);
  loops_.env().post([this, disk_limit, max_format = fresh.settings.max_store_format,
                     summary = configuration_.summary()] {
    node_.set_max_store_format(max_format);
    node_.set_disk_limit(disk_limit);
    node_.set_digests(summary.digests);
    node_.set_preferred(summary.preferred);
  });
}

HttpResponse ClusterProcess::stop_cluster(const HttpRequest& request) {
  std::string refusal;
  loops_.call([&] { refusal = node_.why_cannot_stop_cluster(); });
  if (refusal.empty() && !lifecycle_.is_serving()) {
    if (auto answer = forwarder_.forward(request)) return std::move(*answer);
  } else if (refusal.empty() && !request.query.contains("force")) {
    refusal = refusal_for_loss("stop");
  }
  if (!refusal.empty()) return error_response({409, "refused", refusal});
  loops_.call([this] { node_.announce_cluster_stop(); });
  follow_cluster_stop(settings_.cluster->node);
  return HttpResponse(202);
}

void ClusterProcess::follow_cluster_stop(const std::string& sender) {
  lifecycle_.request_exit();
  on_ports_loop([this, sender] {
    // A repeated command must not cut the drain short, as a second signal does.
    if (!has_stop_signal_) shut_down("node " + sender + " stops the cluster");
  });
}

void ClusterProcess::shut_down(const std::string& cause) {
  spdlog::info("{}, shutting down", cause);
  notify_systemd_of_stop(configuration_.current().settings.drain_ms);
  lifecycle_.request_exit();
  sockets_.stop();
  if (std::exchange(has_stop_signal_, true)) {
    if (Broker* broker = broker_) broker->skip_drain();
    return leave_as_follower();
  }
  if (begin_handover("")) return;
  // A broker that is starting stops in begin_serving(). In the later phases the end is under way.
  if (lifecycle_.phase() != NodeLifecycle::Phase::kFollowing) return;
  lifecycle_.begin_ending();
  drain_own_clients();
}

void ClusterProcess::drain_own_clients() {
  // For the last confirms and the close.
  constexpr MonotonicMs kMarginMs = 2000;
  drains_own_clients_ = true;
  // This node must not be elected meanwhile.
  loops_.env().post([this] { node_.prepare_stop([] {}); });
  Loop& loop = loops_.ports_loop();
  loop.call_at(loop.now() + configuration_.current().settings.drain_ms + kMarginMs, [this](Loop&) {
    if (drains_own_clients_)
      log_of(LogArea::kCluster)
          .warn(
              "the clients of this node have not finished in time, and consumers with automatic "
              "acks may lose messages; see shutdown.drain");
    leave_as_follower();
  });
  // The process ends without destroying this object.
  start_thread("drain", [this] {
    HttpRequest request;
    request.method = "POST";
    request.target = "/drain";
    request.body = settings_.cluster->node;
    try {
      forwarder_.forward(request);
    } catch (const std::runtime_error& error) {
      log_of(LogArea::kCluster)
          .info("the leader has not answered the request to close this node's clients: {}",
                error.what());
    }
    loops_.post_to_relay([this](Relay& relay) {
      relay.when_delivered([this] { on_ports_loop([this] { leave_as_follower(); }); });
    });
  }).detach();
}

HttpResponse ClusterProcess::drain_follower(const HttpRequest& request) {
  Broker* broker = broker_;
  if (broker == nullptr || request.body.empty()) return HttpResponse(400);
  await_reply<Done>(broker->loops().control(),
                    [broker, node = request.body](Loop&, const Reply<Done>& reply) {
                      broker->drain_follower(node, reply);
                    });
  return HttpResponse();
}

void ClusterProcess::leave_as_follower() {
  if (!std::exchange(drains_own_clients_, false)) return;
  const auto ready = [this] { on_ports_loop([this] { end_after(0); }); };
  loops_.env().post([this, ready] { node_.prepare_stop(ready); });
}

void ClusterProcess::end_after(MonotonicMs delay_ms) {
  // An exit waits this long for a last checkpoint. Without it the next start only takes longer.
  constexpr MonotonicMs kLastCheckpointMs = 5000;
  lifecycle_.begin_ending();
  if (Broker* broker = broker_) broker->send_clients_away();
  Loop& loop = loops_.ports_loop();
  loop.call_at(loop.now() + delay_ms, [this](Loop& same) {
    if (!lifecycle_.exits()) end();
    const auto on_stopped = [this] { on_ports_loop([this] { end(); }); };
    loops_.env().post([this, on_stopped] { node_.stop(on_stopped); });
    same.call_at(same.now() + kLastCheckpointMs, [this](Loop&) { end(); });
  });
}

void ClusterProcess::end() {
  // A hung disk can delay the end of the process, and clients must not queue up meanwhile.
  if (lifecycle_.exits() || !has_broker_stopped_) sockets_.stop();
  signals_.leave_pending();
  int exit_code = lifecycle_.exit_code();
  if (!lifecycle_.exits()) {
    const std::string failure = configuration_.restart_process(arguments_, sockets_.descriptors());
    spdlog::critical("cannot restart: {}", failure);
    exit_code = 1;
  }
  remove_control_file(settings_.data_dir);
  if (broker_ == nullptr) spdlog::info("shutdown complete");
  flush_log();
  std::_Exit(exit_code);
}

replication::Status ClusterProcess::status() {
  replication::Status report;
  // The check is repeated every minute for as long as the preferred node is ready.
  constexpr MonotonicMs kCheckValidMs = 65'000;
  loops_.call([&] {
    report = node_.status();
    if (clock_.now_ms() - preferred_checked_at_ < kCheckValidMs)
      report.preferred_waits = preferred_waits_;
  });
  const ProgressWatch::Stall stall = broker_stall();
  report.stalled = stall.problem;
  report.hangs = stall.is_hang;
  return report;
}

std::string ClusterProcess::command(const replication::Command& command) {
  std::string refusal;
  loops_.call([&] { refusal = node_.command(command); });
  if (!refusal.empty() || command.type != replication::Command::Type::kHandover) return refusal;
  if (!command.forced) refusal = refusal_for_loss("handover");
  if (refusal.empty()) begin_handover(command.name);
  return refusal;
}

std::string ClusterProcess::refusal_for_loss(const std::string& action) {
  Broker* broker = broker_;
  if (broker == nullptr) return "";
  const auto loss = await_reply<std::string>(
      broker->loops().control(),
      [broker](Loop&, const Reply<std::string>& reply) { broker->check_handover(reply); });
  if (loss.empty()) return "";
  return loss +
         ". Wait for the consumers, raise the limit, free disk space, or run `leveretctl cluster " +
         action + " --force`";
}

std::shared_ptr<backup::Snapshot> ClusterProcess::take_snapshot() {
  const auto checked = std::make_shared<std::promise<std::string>>();
  std::future<std::string> result = checked->get_future();
  loops_.call([&] {
    node_.check_files([checked](const std::string& found) { checked->set_value(found); });
  });
  // If the replica fails meanwhile, no answer comes, and the process ends during this wait.
  if (const std::string difference = result.get(); !difference.empty()) {
    throw backup::BackupError("the leader's files are damaged: " + difference +
                              ". Another node takes over; run the backup again");
  }
  return loops_.take_snapshot();
}

bool ClusterProcess::begin_handover(const std::string& successor) {
  if (!lifecycle_.begin_handover(successor)) return false;
  loops_.env().post([this] { node_.announce_drain(); });
  broker_.load()->stop_for_handover();
  return true;
}

// A request of leveretctl waits for a leader. Metrics always describe this node.
std::optional<HttpResponse> ClusterProcess::ask_broker(Service service,
                                                       const HttpRequest& request) {
  constexpr MonotonicMs kLeaderWaitMs = 5000;
  const MonotonicMs deadline = clock_.now_ms() + kLeaderWaitMs;
  while (!lifecycle_.is_serving()) {
    if (service == Service::kMetrics || clock_.now_ms() >= deadline) return std::nullopt;
    if (auto answer = forwarder_.forward(request)) return answer;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return broker_.load()->answer(service, request);
}

void ClusterProcess::on_ports_loop(const std::function<void()>& task) {
  loops_.ports_loop().post([task](Loop&) { task(); });
}

}  // namespace leveret::server
