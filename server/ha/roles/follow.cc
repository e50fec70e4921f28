#include "server/ha/roles/follow.h"

#include <atomic>
#include <csignal>
#include <future>
#include <optional>
#include <utility>

#include "protocol/base/words.h"
#include "queue/stream/check.h"
#include "server/ha/network/peer_loops.h"
#include "server/ha/replication/warm_copy.h"
#include "server/ha/roles/front_desk.h"
#include "server/ha/roles/promotion.h"
#include "server/runtime/process/log_area.h"
#include "server/runtime/process/service_notice.h"
#include "server/sockets.h"

namespace leveret::server {
namespace {

using replication::must;

void verify_copy(queue::store::Disk& disk) {
  spdlog::logger& log = log_of(LogArea::kCluster);
  queue::store::Verification found = must(queue::store::verify(disk, [](auto, auto) {}));
  if (found.refusal) return log.error("the copy cannot be checked: {}", *found.refusal);
  must(queue::stream::verify_streams(disk, &found));
  for (const queue::store::Damage& damage : found.damages)
    log.error("damage in {} at offset {}, as the source has it: {}", damage.file, damage.offset,
              damage.what);
  if (found.sound()) log.info("the copy is checked and sound: {} messages", found.messages());
}

class Follower {
 public:
  Follower(const config::Settings& settings, const config::PeerAddress& source, const Clock& clock)
      : data_dir_(settings.data_dir),
        credentials_(settings, clock),
        loops_(clock, data_dir_,
               settings.replication ? settings.replication->secret : settings.cluster->secret, 10,
               {{[this](const std::string&, std::string_view message) { copy_.receive(message); }},
                [this] { tick(); },
                [this](const std::string& what) { fail(what); }}),
        copy_(loops_.around(), std::string(split_at(node_name({}), '@').second) + ":" + data_dir_,
              source.text(),
              {[this] { verify_copy(loops_.around().disk); },
               [this](const std::string& why) { fail(why); }}),
        sockets_(loops_.ports_loop(), settings, credentials_,
                 [this](Service service, auto transport) {
                   desk_.accept(service, std::move(transport));
                 }),
        desk_(settings, clock, sockets_.local_key(),
              {[this] { return status(); }, [this] { stop(); },
               [](Service, const HttpRequest&) { return std::nullopt; }}) {}
  ~Follower() { loops_.stop(); }

  int run(Signals& signals) {
    sockets_.open({Service::kMetrics, Service::kLocal});
    sockets_.start();
    loops_.start(/*with_relay=*/false);
    const Signals::Receiver receiver(signals, [this](int signal) {
      if (signal != SIGHUP) stop();
    });
    notify_systemd("READY=1");
    return exit_code_.get_future().get();
  }

 private:
  void tick() {
    constexpr MonotonicMs kTellMs = 10'000;
    copy_.tick();
    const MonotonicMs now = loops_.around().clock.now_ms();
    watchdog_.feed(now);
    if (now < tell_at_) return;
    tell_at_ = now + kTellMs;
    const replication::PeerStatus own = copy_.status().peers.back();
    const bool lags = own.ms_behind > 1000;
    if (std::exchange(lagged_, lags) || lags)
      log_of(LogArea::kCluster)
          .log(lags ? spdlog::level::warn : spdlog::level::info,
               "the copy is {} ms and {} bytes behind", own.ms_behind, own.bytes_behind);
  }

  replication::Status status() {
    replication::Status now;
    loops_.call([&] { now = copy_.status(); });
    return now;
  }

  void stop() {
    loops_.around().post([this] { copy_.stop([this] { end(0); }); });
  }

  void fail(const std::string& what) {
    log_of(LogArea::kCluster).critical("data directory {}: {}", data_dir_, what);
    end(1);
  }

  void end(int code) {
    if (!std::exchange(ended_, true)) exit_code_.set_value(code);
  }

  const std::string data_dir_;
  Credentials credentials_;
  PeerLoops loops_;
  replication::WarmCopy copy_;
  Sockets sockets_;
  FrontDesk desk_;
  std::promise<int> exit_code_;
  // At the replica's home:
  Watchdog watchdog_;
  MonotonicMs tell_at_ = 0;
  bool lagged_ = false;
  bool ended_ = false;
};

}  // namespace

int follow(const config::Settings& settings, const config::PeerAddress& source, const Clock& clock,
           Signals& signals) {
  refuse_cluster_node(settings.data_dir);
  // This refuses a broker's own directory, which must not get the record of a source.
  Follower follower(settings, source, clock);
  remember_source(settings.data_dir, source);
  return follower.run(signals);
}

}  // namespace leveret::server
