#include "server/roles/standby_process.h"

#include <atomic>
#include <csignal>
#include <future>
#include <optional>
#include <utility>

#include "protocol/base/words.h"
#include "queue/stream/check.h"
#include "server/ha/network/peer_loops.h"
#include "server/ha/replication/warm_standby.h"
#include "server/reload/reloader.h"
#include "server/roles/admin_server.h"
#include "server/roles/node_reporter.h"
#include "server/roles/promotion.h"
#include "server/runtime/process/log_area.h"
#include "server/runtime/process/service_notice.h"
#include "server/sockets.h"

namespace leveret::server {
namespace {

using replication::must;

void verify_standby(queue::store::Disk& disk) {
  spdlog::logger& log = log_of(LogArea::kCluster);
  queue::store::Verification found = must(queue::store::verify(disk, [](auto, auto) {}));
  if (found.refusal) return log.error("the standby's files cannot be checked: {}", *found.refusal);
  must(queue::stream::verify_streams(disk, &found));
  for (const queue::store::Damage& damage : found.damages)
    log.error("damage in {} at offset {}, copied from the source: {}", damage.file, damage.offset,
              damage.what);
  if (found.sound()) log.info("the standby's files are valid: {} messages", found.messages());
}

class StandbyProcess {
 public:
  StandbyProcess(const config::Configuration& configuration, const ConfigurationSource& file,
                 const config::PeerAddress& source, const Clock& clock)
      : settings_(configuration.settings),
        source_(source),
        credentials_(settings_, clock),
        loops_(
            clock, settings_.data_dir,
            settings_.replication ? settings_.replication->secret : settings_.cluster->secret, 10,
            {{[this](const std::string&, std::string_view message) { standby_.receive(message); }},
             [this] { tick(); },
             [this](const std::string& what) { fail(what); }}),
        standby_(loops_.env(),
                 std::string(split_at(node_name({}), '@').second) + ":" + settings_.data_dir,
                 source.text(),
                 {[this] { verify_standby(loops_.env().disk); },
                  [this](const std::string& why) { fail(why); }}),
        sockets_(loops_.ports_loop(), settings_, credentials_,
                 [this](Service service, auto transport) {
                   admin_.accept(service, std::move(transport));
                 }),
        reloader_(file, configuration, {loops_.ports_loop(), sockets_, credentials_}),
        reporter_(settings_, reloader_, [this] { return status(); }),
        admin_(settings_, clock, sockets_.local_key(),
               {[this] { return status(); }, [this] { stop(); },
                [](Service, const HttpRequest&) { return std::nullopt; }, reloader_, reporter_}) {}
  ~StandbyProcess() {
    reloader_.stop();
    loops_.stop();
  }

  int run(Signals& signals) {
    sockets_.open({Service::kMetrics, Service::kLocal});
    sockets_.start();
    stored_identity_ = recall_source_identity(settings_.data_dir, source_);
    loops_.identity().set(stored_identity_);
    loops_.start();
    const Signals::Receiver receiver(
        signals, [this](int signal) { signal == SIGHUP ? reloader_.take_signal() : stop(); });
    notify_systemd("READY=1");
    return exit_code_.get_future().get();
  }

 private:
  void tick() {
    constexpr MonotonicMs kLogIntervalMs = 10'000;
    standby_.tick();
    store_identity();
    const MonotonicMs now = loops_.env().clock.now_ms();
    watchdog_.feed(now);
    if (now < log_lag_at_) return;
    log_lag_at_ = now + kLogIntervalMs;
    const replication::PeerStatus own = standby_.status().peers.back();
    const bool lags = own.ms_behind > 1000;
    const bool has_recovered = lagged_ && !lags;
    lagged_ = lags;
    if (lags || has_recovered)
      log_of(LogArea::kCluster)
          .log(lags ? spdlog::level::warn : spdlog::level::info,
               "the standby is {} ms and {} bytes behind", own.ms_behind, own.bytes_behind);
  }

  void store_identity() {
    const auto identity = loops_.identity().get();
    if (*identity == stored_identity_) return;
    stored_identity_ = *identity;
    loops_.env().run(
        loops_.env().apply_worker,
        [this, identity] { remember_source_identity(settings_.data_dir, source_, *identity); },
        [] {});
  }

  replication::Status status() {
    replication::Status now;
    loops_.call([&] { now = standby_.status(); });
    return now;
  }

  void stop() {
    loops_.env().post([this] { standby_.stop([this] { end(0); }); });
  }

  void fail(const std::string& what) {
    log_of(LogArea::kCluster).critical("data directory {}: {}", settings_.data_dir, what);
    end(1);
  }

  void end(int code) {
    if (!std::exchange(ended_, true)) exit_code_.set_value(code);
  }

  const config::Settings settings_;
  const config::PeerAddress source_;
  Credentials credentials_;
  PeerLoops loops_;
  replication::WarmStandby standby_;
  Sockets sockets_;
  Reloader reloader_;
  NodeReporter reporter_;
  AdminServer admin_;
  std::promise<int> exit_code_;
  // Only the replica's thread uses these.
  Watchdog watchdog_;
  replication::Identity stored_identity_;
  MonotonicMs log_lag_at_ = 0;
  bool lagged_ = false;
  bool ended_ = false;
};

}  // namespace

int run_standby(const config::Configuration& configuration, const ConfigurationSource& file,
                const config::PeerAddress& source, const Clock& clock, Signals& signals) {
  refuse_cluster_node(configuration.settings.data_dir);
  // The constructor refuses a broker's own directory, so it must run before the source is recorded.
  StandbyProcess process(configuration, file, source, clock);
  remember_source(configuration.settings.data_dir, source);
  return process.run(signals);
}

}  // namespace leveret::server
