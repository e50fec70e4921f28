#include "server/roles/node_reporter.h"

#include <exception>
#include <utility>

#include "queue/store/disk/posix_disk.h"
#include "server/ha/replication/mirrored_file.h"
#include "server/ha/replication/wire.h"
#include "server/management/prometheus/cluster.h"
#include "server/management/prometheus/node.h"
#include "server/runtime/loop/call.h"
#include "server/runtime/process/log_area.h"
#include "server/sockets.h"

namespace leveret::server {
namespace {

constexpr const char* kClusterLabelsFile = "replica.labels";

std::string encode_record(const auto& record) {
  std::string bytes;
  replication::Encoder{bytes}(record);
  return bytes;
}

}  // namespace

NodeReporter::NodeReporter(const config::Settings& started_with, const Reloader& reloader,
                           std::function<replication::Status()> status)
    : started_with_(started_with), reloader_(reloader), status_(std::move(status)) {
  if (!started_with.cluster) return;
  stored_.name = started_with.cluster->name;
  load_cluster();
  cluster_.set(stored_);
}

void NodeReporter::start(Sampling sampling) {
  sampling_ = std::move(sampling);
  sample_after(0);
}

void NodeReporter::set_broker(const BrokerContext& broker) {
  broker_ = &broker;
  worker_.post([this] { sample(); });
}

HttpResponse NodeReporter::answer_scrape(const HttpRequest& request) {
  const auto file = reloader_.accepted_file();
  const auto view = requested_view(file->settings, request);
  if (!view) return HttpResponse(404);
  const replication::Status status = status_();
  const NodeFigures own = measure(status);
  Exposition out(*view, request.query);
  // Alerts count the nodes by these series, and a warm standby must not hide a missing node.
  if (status.role != "copy") write_identity_metrics(out, own, file->settings.compatibility);
  write_node_metrics(out, own);
  if (out.wants("")) {
    write_cluster_metrics(out, status);
    write_reload_metrics(out, reloader_.status());
  }
  return HttpResponse(200, out.take(), Exposition::kContentType);
}

NodeFigures NodeReporter::measure(const replication::Status& status) {
  if (const BrokerContext* broker = broker_) {
    cluster_.set(cluster_identity(*broker));
  } else {
    for (const replication::PeerStatus& peer : status.peers) {
      if (peer.role != "leader" || peer.name == status.node) continue;
      const NodeFigures leader = figures_of(peer);
      if (!leader.cluster.id.empty()) cluster_.set(leader.cluster);
    }
  }
  NodeFigures own = measure_process(started_with_, reloader_.accepted_file()->settings, status);
  own.cluster = *cluster_.get();
  return own;
}

void NodeReporter::sample_after(MonotonicMs delay_ms) {
  constexpr MonotonicMs kIntervalMs = 1000;
  const auto job = [this] {
    sample();
    sample_after(kIntervalMs);
  };
  sampling_.loop->post([this, job, delay_ms](Loop& loop) {
    loop.call_at(loop.now() + delay_ms, [this, job](Loop&) { worker_.post(job); });
  });
}

void NodeReporter::sample() {
  try {
    NodeFigures own = measure(status_());
    own.config_file = sampling_.config_file;
    call_on(*sampling_.loop,
            [&](Loop&) { own.listeners = describe_ports(sampling_.sockets->ports()); });
    sampling_.send(encode_record(own));
    if (own.cluster != stored_) store_cluster(own.cluster);
  } catch (const std::exception& error) {
    // A full disk and a failed replica are reported elsewhere, and the next sample tries again.
    log_of(LogArea::kCluster).debug("cannot update the figures of this node: {}", error.what());
  }
}

// A missing or damaged file is written again as soon as there is a leader.
void NodeReporter::load_cluster() {
  const auto disk = replication::must(queue::store::open_posix_disk(started_with_.data_dir));
  const auto sealed = replication::read_entire_file(*disk, kClusterLabelsFile);
  if (const auto bytes = sealed ? replication::unseal(*sealed) : std::nullopt)
    replication::Decoder{*bytes}(stored_);
}

void NodeReporter::store_cluster(const NodeFigures::Cluster& cluster) {
  const auto disk = replication::must(queue::store::open_posix_disk(started_with_.data_dir));
  replication::write_sealed(*disk, kClusterLabelsFile, encode_record(cluster));
  stored_ = cluster;
}

}  // namespace leveret::server
