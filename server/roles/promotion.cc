#include "server/roles/promotion.h"

#include <chrono>
#include <filesystem>
#include <future>
#include <optional>
#include <stdexcept>
#include <thread>

#include "queue/store/disk/posix_disk.h"
#include "server/ha/cluster/hard_state.h"
#include "server/ha/replication/mirrored_file.h"
#include "server/ha/replication/replica.h"
#include "server/runtime/net/client_stream.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server {
namespace {

constexpr const char* kSourceRecord = "replica.source";
constexpr const char* kIdentityRecord = "replica.identity";
constexpr const char* kPromotionRecord = "promoted";

std::unique_ptr<queue::store::Disk> open_data_disk(const std::string& data_dir) {
  return replication::must(queue::store::open_posix_disk(data_dir));
}

// Returns nothing if the record is damaged, or if an earlier release has created the standby.
std::optional<config::PeerAddress> recorded_source(queue::store::Disk& disk) {
  const auto bytes = replication::read_entire_file(disk, kSourceRecord);
  const auto text = bytes ? replication::unseal(*bytes) : std::nullopt;
  return text ? config::PeerAddress::parse(*text) : std::nullopt;
}

// A broker accepts the connection and waits for the TLS handshake, which this process may lack the
// secret for. A proxy whose broker is gone accepts it too, but closes it at once.
bool holds_connection_open(const config::PeerAddress& source) {
  using std::chrono::milliseconds;
  std::optional<ClientStream> stream;
  try {
    stream.emplace(source.host, source.port, nullptr, WaitTimeout{milliseconds(700)});
    stream->set_timeout({milliseconds(200)});
    stream->receive(stream->deadline());
    return !stream->ended();
  } catch (const TimedOut&) {
    return stream.has_value();
  } catch (const std::runtime_error&) {
    return false;
  }
}

// Resolving a host name has no time limit, so the probe runs on a thread that can be abandoned.
bool source_is_running(const config::PeerAddress& source) {
  std::packaged_task<bool()> probe([source] { return holds_connection_open(source); });
  std::future<bool> result = probe.get_future();
  std::thread thread(std::move(probe));
  if (result.wait_for(std::chrono::milliseconds(1200)) != std::future_status::ready) {
    thread.detach();
    return false;
  }
  thread.join();
  return result.get();
}

}  // namespace

void remember_source(const std::string& data_dir, const config::PeerAddress& source) {
  replication::write_sealed(*open_data_disk(data_dir), kSourceRecord, source.text());
}

void remember_source_identity(const std::string& data_dir, const config::PeerAddress& source,
                              const replication::Identity& identity) {
  std::string bytes;
  replication::Encoder{bytes}(source.text(), identity);
  replication::write_sealed(*open_data_disk(data_dir), kIdentityRecord, bytes);
}

replication::Identity recall_source_identity(const std::string& data_dir,
                                             const config::PeerAddress& source) {
  const auto sealed = replication::read_entire_file(*open_data_disk(data_dir), kIdentityRecord);
  const std::string bytes = sealed ? replication::unseal(*sealed).value_or("") : "";
  std::string address;
  replication::Identity identity;
  replication::Decoder{bytes}(address, identity);
  return address == source.text() ? identity : replication::Identity();
}

void promote_standby(const std::string& data_dir, bool forced, const std::string& file_digest) {
  const auto disk = open_data_disk(data_dir);
  // A standby that has never reached its source has only the record. An older release ignores the
  // record, and may have started a broker next to it.
  const bool is_waiting_standby = replication::open_if_exists(*disk, kSourceRecord) &&
                                  replication::list_replicated(*disk).empty();
  if (!replication::is_replica(*disk) && !is_waiting_standby) return;
  refuse_cluster_node(data_dir);
  spdlog::logger& log = log_of(LogArea::kCluster);
  const std::optional<config::PeerAddress> source = recorded_source(*disk);
  const std::string address = source ? source->text() : "SOURCE";
  const auto object = [&](const std::string& problem, const std::string& advice) {
    if (forced) return log.warn("--force-promote overrides this: {}", problem);
    throw std::runtime_error(
        fmt::format("data directory {}: {}. To keep it a standby, start with --follow {}. {}",
                    data_dir, problem, address, advice));
  };
  if (!replication::has_mirrored(*disk, replication::kCheckpointFile)) {
    object("this warm standby has never synchronised with its source, and has no data",
           "To start an empty broker instead, add --force-promote");
  } else {
    if (!source) {
      log.warn("the standby has no record of its source, and cannot check that it has stopped");
    } else if (source_is_running(*source)) {
      object("the source of this warm standby, " + address + ", is still running",
             "To take over, stop the source first. To run both as separate brokers, add "
             "--force-promote");
    }
    const replication::AppliedLog applied = replication::apply_entire_log(*disk);
    if (!applied.difference.empty()) {
      object("the files of this warm standby are not those of its source: " + applied.difference,
             "To take over with these files, which may lack data, add --force-promote");
    }
    if (applied.had_lost_entries)
      log.error("the standby's log is damaged, and its newest changes are lost");
  }
  replication::write_sealed(*disk, kPromotionRecord, file_digest);
  replication::end_replica(*disk);
  log.info("the data directory was a warm standby, and now belongs to this broker");
}

bool was_promoted_with(const std::string& data_dir, const std::string& file_digest) {
  const auto bytes = replication::read_entire_file(*open_data_disk(data_dir), kPromotionRecord);
  if (!bytes) return false;
  if (replication::unseal(*bytes) == file_digest) return true;
  forget_promotion(data_dir);
  return false;
}

void forget_promotion(const std::string& data_dir) {
  std::error_code ignored;
  std::filesystem::remove(std::filesystem::path(data_dir) / kPromotionRecord, ignored);
}

void refuse_cluster_node(const std::string& data_dir) {
  const auto disk = open_data_disk(data_dir);
  if (!replication::is_replica(*disk) ||
      !replication::has_mirrored(*disk, cluster::HardState::kFileName))
    return;
  throw std::runtime_error(
      "data directory " + data_dir +
      ": belongs to a cluster node; start it with its section cluster, or convert it to a single "
      "broker with `leveret cluster recover --from-this-node`");
}

}  // namespace leveret::server
