#include "server/ha/roles/cluster_process.h"

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <future>
#include <string_view>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utility>

#include "config/yaml/input_files.h"
#include "server/runtime/http/client.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/net/local_socket.h"
#include "server/runtime/process/log_area.h"
#include "server/runtime/process/logging.h"
#include "server/runtime/process/restart.h"

namespace leveret::server {
namespace {

// In this time clients get their connection.close, and the next leader this node's vote.
constexpr MonotonicMs kShutdownGraceMs = 60;
// For the last checkpoint, without which the next start only takes longer.
constexpr MonotonicMs kLastCheckpointMs = 5000;

std::vector<cluster::Digest> digests_of(const config::Configuration& configuration) {
  std::vector<cluster::Digest> digests;
  digests.reserve(configuration.digests.size());
  for (const auto& [key, value] : configuration.digests) digests.push_back({key, value});
  return digests;
}

// Marks the TLS files among the inputs of the configuration, which a restart passes on.
constexpr std::string_view kTlsInput = "tls ";

TlsFiles tls_files_of(const Credentials& credentials) {
  TlsFiles files;
  for (const auto& context : {credentials.amqp, credentials.management, credentials.metrics}) {
    if (context) files.insert(context->files().begin(), context->files().end());
  }
  return files;
}

Credentials first_credentials(const config::Configuration& configuration, const Clock& clock) {
  TlsFiles inherited;
  for (const auto& [key, contents] : configuration.inputs) {
    if (key.starts_with(kTlsInput)) inherited[key.substr(kTlsInput.size())] = contents;
  }
  const TlsFallback fallback(std::move(inherited));
  return {configuration.settings, clock};
}

// Throws std::runtime_error. Empty: that node does not take it, and has seen nothing of it.
std::optional<HttpResponse> ask_leader(const config::PeerAddress& leader,
                                       const std::shared_ptr<const TlsContext>& tls,
                                       const std::string& own_name, const HttpRequest& request) {
  std::optional<ClientStream> stream;
  try {
    stream.emplace(leader.host, leader.port, tls, Patience{std::chrono::seconds(1)});
    append_framed(replication::encode(TunnelRequest{Service::kLocal, {}, {}, own_name}),
                  stream->output());
    stream->receive(stream->deadline());
  } catch (const std::runtime_error&) {
    return std::nullopt;
  }
  if (stream->input().empty()) return std::nullopt;
  stream->input().consume(1);
  stream->set_patience({std::chrono::minutes(10)});
  HttpRequest forwarded;
  forwarded.method = request.method;
  forwarded.target = request.target;
  forwarded.body = request.body;
  for (const auto& [name, value] : request.headers) {
    if (name == "content-type" || name.starts_with("x-")) forwarded.headers[name] = value;
  }
  HttpResponse answer = fetch(*stream, std::move(forwarded), 1U << 30);
  // These describe the connection to the leader. The other headers belong to the answer.
  for (const char* name : {"connection", "content-length", "keep-alive", "transfer-encoding"})
    answer.headers.erase(name);
  return answer;
}

}  // namespace

ClusterProcess::ClusterProcess(config::Configuration configuration, ConfigurationSource source,
                               std::vector<std::string> arguments, const Clock& clock,
                               Signals& signals)
    : source_(std::move(source)),
      arguments_(std::move(arguments)),
      settings_(configuration.settings),
      clock_(clock),
      signals_(signals),
      credentials_(first_credentials(configuration, clock)),
      loops_(
          clock, settings_.data_dir, settings_.cluster->secret, cluster::Node::kTickMs,
          {{[this](const std::string& route, std::string_view message) {
              node_.receive(route, message);
              note_leader();
            },
            [this] { return is_serving_.load(); },
            [this](Service service, std::unique_ptr<Transport> tunnel) {
              if (service == Service::kAmqp || service == Service::kManagement)
                return broker_.load()->accept(service, std::move(tunnel));
              on_ports_loop([this, shared = std::make_shared<decltype(tunnel)>(std::move(tunnel))] {
                admin_.accept_forwarded(std::move(*shared));
              });
            }},
           [this] { tick(); },
           std::bind_front(&ClusterProcess::on_failed, this)}),
      node_(loops_.env(), *settings_.cluster,
            {[this](std::shared_ptr<cluster::ClusterDisk> disk) {
               const Lock lock(mutex_);
               disk_ = std::move(disk);
               elected_.notify_one();
             },
             std::bind_front(&ClusterProcess::on_deposed, this), nullptr,
             [this](const cluster::Member& lost) { loops_.drop_tunnels(lost.name, lost.address); },
             std::bind_front(&ClusterProcess::hand_over_to, this)}),
      sockets_(loops_.ports_loop(), settings_, credentials_,
               std::bind_front(&ClusterProcess::accept, this)),
      admin_(
          settings_, clock, sockets_.local_key(),
          {[this] { return status(); }, [this] { on_ports_loop([this] { take_signal(SIGTERM); }); },
           std::bind_front(&ClusterProcess::ask_broker, this)}),
      configuration_(std::move(configuration)) {
  node_.set_digests(digests_of(configuration_));
  loops_.set_node_name(settings_.cluster->node);
}

ClusterProcess::~ClusterProcess() {
  loops_.stop();
}

void ClusterProcess::run() {
  const config::ClusterSettings& cluster = *settings_.cluster;
  log_of(LogArea::kCluster)
      .info("node {} of the cluster {} takes other nodes on {}", cluster.node, cluster.name,
            loops_.listen(cluster.listen));
  if (cluster.proxies_clients) sockets_.open({Service::kAmqp, Service::kManagement});
  sockets_.open({Service::kMetrics, Service::kLocal});
  sockets_.start();
  loops_.start(/*with_relay=*/true);
  const Signals::Receiver receiver(signals_, [this](int signal) {
    if (signal != SIGHUP) is_stopping_ = true;
    on_ports_loop([this, signal] { take_signal(signal); });
  });
  // It may have to wait for the others for any time.
  notify_systemd("READY=1");
  Lock lock(mutex_);
  elected_.wait(lock.native(), [this]() LV_REQUIRES(mutex_) { return disk_ != nullptr; });
  const auto disk = disk_;
  lock.unlock();
  try {
    lead(disk);
  } catch (const std::exception& error) {
    spdlog::critical("{}", error.what());
    exit_code_ = 1;
  }
  is_serving_ = false;
  if (exit_code_ != 0) is_stopping_ = true;
  lock.lock();
  loops_.env().post([this, successor = successor_] {
    node_.hand_over(successor, is_stopping_ ? "it stops" : "it was asked to hand over");
  });
  lock.unlock();
  while (true) ::pause();
}

void ClusterProcess::lead(const std::shared_ptr<cluster::ClusterDisk>& disk) {
  std::vector<Node::Port> ports;
  std::string problem;
  TlsFiles tls_files;
  call_on(loops_.ports_loop(), [&](Loop&) {
    try {
      if (!settings_.cluster->proxies_clients)
        sockets_.open({Service::kAmqp, Service::kManagement});
    } catch (const std::runtime_error& error) {
      problem = error.what();
    }
    ports = sockets_.ports();
    tls_files = tls_files_of(credentials_);
  });
  if (!problem.empty()) throw std::runtime_error(problem);
  Lock lock(mutex_);
  config::Configuration configuration = configuration_;
  lock.unlock();
  const Replication replication{
      {disk.get(),
       [disk](const queue::store::Damage& damage) { disk->report_damage(damage.file); }},
      &database_.emplace(*disk),
      {[this] { return status(); }, std::bind_front(&ClusterProcess::command, this),
       &node_.lease_until(), std::bind_front(&ClusterProcess::take_snapshot, this)},
      ports};
  {
    const TlsFallback fallback(std::move(tls_files));
    own_broker_.emplace(std::move(configuration), source_, clock_, replication);
  }
  Broker& broker = *own_broker_;
  broker.start();
  broker_ = &broker;
  on_ports_loop([this] {
    if (is_stopping_) return broker_.load()->stop_for_handover();
    is_serving_ = true;
    sockets_.start();
    loops_.env().post([this] {
      node_.set_serving(is_serving_);
      note_leader();
    });
  });
  exit_code_ = broker.run();
}

void ClusterProcess::tick() {
  node_.tick();
  note_leader();
  watchdog_.feed(clock_.now_ms());
}

void ClusterProcess::note_leader() {
  const std::string address = node_.serving_address();
  if (address == *leader_.get()) return;
  leader_.set(address);
  loops_.post_to_relay([address](Relay& relay) { relay.set_leader(address); });
  if (!address.empty() && !std::exchange(was_ready_, true)) spdlog::info("Server startup complete");
}

void ClusterProcess::on_deposed(const std::string& why) {
  log_of(LogArea::kCluster)
      .log(is_stopping_ ? spdlog::level::info : spdlog::level::warn,
           "this node does not lead any more: {}", why);
  on_ports_loop([this] { end_soon(kShutdownGraceMs); });
}

// Space may come back, and the next start finds damage in the log and gets those entries again.
void ClusterProcess::on_failed(const std::string& what) {
  constexpr MonotonicMs kPauseMs = 1000;
  log_of(LogArea::kCluster).critical("{}: this node starts anew", what);
  leader_.set("");
  loops_.post_to_relay([](Relay& relay) { relay.set_leader(""); });
  on_ports_loop([this] {
    sockets_.stop();
    end_soon(kPauseMs);
  });
}

void ClusterProcess::accept(Service service, std::unique_ptr<Transport> transport) {
  if (service == Service::kMetrics || service == Service::kLocal)
    return admin_.accept(service, std::move(transport));
  if (is_serving_) return broker_.load()->accept(service, std::move(transport));
  loops_.post_to_relay([service, client = std::shared_ptr(std::move(transport))](Relay& relay) {
    relay.accept(service, client);
  });
}

void ClusterProcess::take_signal(int signal) {
  Broker* broker = broker_;
  if (signal == SIGHUP) {
    reload();
    if (broker != nullptr) broker->take_signal(signal);
    return;
  }
  spdlog::info("{} received, shutting down", signal == SIGTERM ? "SIGTERM" : "SIGINT");
  notify_systemd("STOPPING=1");
  is_stopping_ = true;
  sockets_.stop();
  if (stop_broker()) return;
  // A broker that is starting, or has stopped, is on its way to the end already.
  const Lock lock(mutex_);
  if (disk_ == nullptr) end_soon(0);
}

// A broker reads the file for itself; this is for the ports, and for a broker to come.
void ClusterProcess::reload() {
  const bool logs = broker_ == nullptr;
  try {
    config::Configuration fresh = source_.read_again(&credentials_, clock_);
    fresh.settings.data_dir = settings_.data_dir;
    const std::string preferred = fresh.settings.cluster ? fresh.settings.cluster->preferred : "";
    fresh.settings.cluster = settings_.cluster;
    fresh.settings.durability = settings_.durability;
    set_log_levels(fresh.settings.log);
    loops_.env().post([this, digests = digests_of(fresh), preferred] {
      node_.set_digests(digests);
      node_.set_preferred(preferred);
    });
    const Lock lock(mutex_);
    configuration_ = std::move(fresh);
    if (logs) spdlog::info("configuration reloaded from {}", source_.file);
  } catch (const std::exception& error) {
    if (logs) spdlog::error("configuration not reloaded, the old one stays: {}", error.what());
  }
}

void ClusterProcess::end_soon(MonotonicMs delay_ms) {
  is_serving_ = false;
  if (Broker* broker = broker_) broker->send_clients_away();
  Loop& loop = loops_.ports_loop();
  loop.call_at(loop.now() + delay_ms, [this](Loop& same) {
    if (!is_stopping_) end();
    loops_.env().post([this] { node_.stop([this] { on_ports_loop([this] { end(); }); }); });
    same.call_at(same.now() + kLastCheckpointMs, [this](Loop&) { end(); });
  });
}

void ClusterProcess::end() {
  // A disk that hangs holds up the end of the process, and clients must not queue for it.
  sockets_.stop();
  signals_.leave_pending();
  if (!is_stopping_) {
    spdlog::critical("cannot restart: {}", restart());
    exit_code_ = 1;
  }
  remove_control_file(settings_.data_dir);
  if (broker_ == nullptr) spdlog::info("shutdown complete");
  flush_log();
  std::_Exit(exit_code_);
}

// The files may be invalid by now, or half edited. The next run gets the contents that this one has
// last accepted, so the configuration changes only with SIGHUP or a new process.
std::string ClusterProcess::restart() {
  Lock lock(mutex_);
  config::InputFiles files = configuration_.inputs;
  lock.unlock();
  for (const auto& [path, contents] : tls_files_of(credentials_))
    files[std::string(kTlsInput) + path] = contents;
  const int inputs = config::store_inputs(files);
  const int error = errno;
  if (inputs < 0) {
    log_of(LogArea::kCluster)
        .warn("the configuration cannot be kept for the restart, and is read from {} again: {}",
              source_.file, std::generic_category().message(error));
  }
  flush_log();
  return execute_anew(arguments_, {config::kInputsVariable, inputs});
}

replication::Status ClusterProcess::status() {
  replication::Status now;
  loops_.call([&] { now = node_.status(); });
  return now;
}

std::string ClusterProcess::command(const replication::Command& command) {
  std::string refusal;
  loops_.call([&] { refusal = node_.command(command); });
  if (!refusal.empty() || command.type != replication::Command::Type::kHandover) return refusal;
  hand_over_to(command.name);
  return "";
}

std::shared_ptr<backup::Snapshot> ClusterProcess::take_snapshot() {
  const auto checked = std::make_shared<std::promise<std::string>>();
  std::future<std::string> result = checked->get_future();
  loops_.call([&] {
    node_.check_files([checked](const std::string& found) { checked->set_value(found); });
  });
  // After a failure of the replica no answer comes, and the process ends.
  if (const std::string difference = result.get(); !difference.empty()) {
    throw backup::BackupError("the leader's files are damaged: " + difference +
                              ". Another node takes over; run the backup again");
  }
  return loops_.take_snapshot();
}

void ClusterProcess::hand_over_to(const std::string& name) {
  const Lock lock(mutex_);
  if (stop_broker()) successor_ = name;
}

bool ClusterProcess::stop_broker() {
  if (!is_serving_.exchange(false)) return false;
  loops_.env().post([this] { node_.set_serving(false); });
  broker_.load()->stop_for_handover();
  return true;
}

std::optional<HttpResponse> ClusterProcess::ask_broker(Service service,
                                                       const HttpRequest& request) {
  for (const MonotonicMs until = clock_.now_ms() + 5000;;
       std::this_thread::sleep_for(std::chrono::milliseconds(20))) {
    if (is_serving_) return broker_.load()->answer(service, request);
    if (service == Service::kMetrics || clock_.now_ms() >= until) return std::nullopt;
    const auto leader = config::PeerAddress::parse(*leader_.get());
    if (auto answer = leader ? ask_leader(*leader, loops_.tls(), settings_.cluster->node, request)
                             : std::nullopt)
      return answer;
  }
}

void ClusterProcess::on_ports_loop(const std::function<void()>& task) {
  loops_.ports_loop().post([task](Loop&) { task(); });
}

}  // namespace leveret::server
