#include <chrono>
#include <thread>

#include "protocol/base/words.h"
#include "server/core/retained/retained_store.h"
#include "server/ha/backup/downloads.h"
#include "server/management/api/endpoints.h"

// Online backups. openapi/routes.yaml describes the requests.

namespace leveret::server {
namespace {

// Returns when the files of this node have everything that the cluster had confirmed at the call.
void await_confirmed_changes(Call& call) {
  constexpr MonotonicMs kLeaseWaitMs = 5000;
  // Without its lease this node may have been replaced by a leader that has confirmed more.
  const std::atomic<MonotonicMs>& lease_until = *call.node.replication.lease_until;
  const Clock& clock = call.node.clock();
  while (lease_until <= clock.now_ms()) {
    if (clock.now_ms() - call.started_at > kLeaseWaitMs)
      throw ApiError(503, "no_majority", "the leader cannot reach a majority of the nodes");
    call.check_time();
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  // A leader's disk lists its files only when all earlier changes have been applied to them.
  if (const auto names = call.node.store.disk().list(); !names)
    throw std::runtime_error(names.error().what);
}

// The store of retained messages does not overwrite its file while the snapshot exists.
std::shared_ptr<backup::Snapshot> take_backup_snapshot(Call& call) {
  const auto deferral = retained_store_of(call.node.loops).defer_checkpoints();
  const auto both =
      std::make_shared<std::pair<std::shared_ptr<void>, std::shared_ptr<backup::Snapshot>>>(
          deferral, call.node.replication.take_snapshot());
  return {both, both->second.get()};
}

HttpResponse begin_backup(Call& call) {
  const std::uint64_t idle_seconds = call.body().count_or("idle_timeout", 60, 3600);
  if (idle_seconds == 0) throw std::invalid_argument("idle_timeout is at least 1 second");
  const replication::Controls& controls = call.node.replication;
  if (!controls.take_snapshot) throw std::invalid_argument("this broker cannot take backups");
  if (controls.lease_until != nullptr) await_confirmed_changes(call);
  const auto id = call.management.backups->begin(
      take_backup_snapshot(call), call.node.clock().wall_ms(), std::chrono::seconds(idle_seconds));
  if (!id) {
    throw ApiError(429, "too_many_requests",
                   fmt::format("{} backups are running already; try again later",
                               backup::Downloads::kConcurrentMax));
  }
  return HttpResponse(201, json_object([&](JsonWriter& out) { out.field("id", *id); }));
}

HttpResponse get_backup_part(Call& call) {
  const auto number = whole_number<std::uint64_t>(call["part"]);
  if (!number) throw std::invalid_argument("the part of a backup is a number from 0 on");
  std::optional<std::string> bytes = call.management.backups->part(call["name"], *number);
  if (!bytes) {
    throw ApiError(410, "gone",
                   "the backup has ended early: the broker has restarted, the leader has changed, "
                   "or the client was idle for too long; start a new backup");
  }
  if (bytes->empty()) return HttpResponse(204);
  return HttpResponse(200, std::move(*bytes), "application/octet-stream");
}

HttpResponse end_backup(Call& call) {
  require_found(call.management.backups->end(call["name"]));
  return HttpResponse(204);
}

}  // namespace

Endpoints backup_endpoints() {
  using enum Role;
  return {
      {"POST", "backups", kAdministrator, begin_backup},
      {"GET", "backups/:name/:part", kAdministrator, get_backup_part},
      {"DELETE", "backups/:name", kAdministrator, end_backup},
  };
}

}  // namespace leveret::server
