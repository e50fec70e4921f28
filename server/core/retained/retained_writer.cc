#include "server/core/retained/retained_writer.h"

#include <algorithm>
#include <filesystem>
#include <sqlite3.h>
#include <utility>

#include "server/core/retained/retained_file.h"
#include "server/core/retained/will_vhost.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::retained {
namespace {

// 4 MiB of write-ahead log, and 256 MiB during a backup.
constexpr int kLogPagesUsual = 1000;
constexpr int kLogPagesDeferred = 65536;
// Messages that expire within this time are deleted in one transaction.
constexpr MonotonicMs kCleanUpPauseMs = 1000;
constexpr MonotonicMs kErrorPauseMs = 5000;
// Expiry follows the wall clock, which can be set while the thread sleeps.
constexpr MonotonicMs kSleepMaxMs = 60'000;

}  // namespace

RetainedWriter::RetainedWriter(const std::string& directory, config::DatabaseFiles& files,
                               const Clock& clock)
    : path_((std::filesystem::path(directory) / kFileName).string()),
      files_(files),
      clock_(clock) {}

RetainedWriter::~RetainedWriter() = default;

RetainedFile& RetainedWriter::file() {
  if (!file_) file_ = std::make_unique<RetainedFile>(path_, files_);
  return *file_;
}

bool RetainedWriter::open_existing() {
  if (!std::filesystem::exists(path_)) return false;
  try {
    file();
  } catch (const config::sqlite::Error& error) {
    handle_error("read", error);
  }
  return true;
}

void RetainedWriter::close() {
  file_.reset();
}

RetainResult RetainedWriter::handle_error(const char* action, const std::exception& error) {
  close();
  paused_until_ = clock_.now_ms() + kErrorPauseMs;
  const auto* of_sqlite = dynamic_cast<const config::sqlite::Error*>(&error);
  const int code = of_sqlite != nullptr ? of_sqlite->code() : SQLITE_IOERR;
  const bool is_damage = code == SQLITE_CORRUPT || code == SQLITE_NOTADB;
  log_of(LogArea::kStore)
      .error("cannot {} the retained messages in {}: {}{}", action, path_, error.what(),
             is_damage ? "; stop the broker and run `leveret --repair`" : "");
  return code == SQLITE_FULL ? RetainResult::kDiskFull : RetainResult::kFailed;
}

void RetainedWriter::apply(std::span<Change> changes, const RetainedAmount& limits) {
  RetainedFile& opened = file();
  const std::int64_t now = clock_.wall_ms();
  opened.begin();
  for (const std::string& vhost : vhosts_to_remove_) opened.remove_vhost(vhost);
  for (Change& change : changes) {
    if (change.kind == Change::Kind::kRemoveVhost) opened.remove_vhost(change.vhost);
    const RetainedAmount most = change.vhost == will_vhost() ? RetainedAmount() : limits;
    if (change.kind == Change::Kind::kPut && !opened.put(change.vhost, change.row, most, now))
      change.result = RetainResult::kLimit;
  }
  opened.commit();
  vhosts_to_remove_.clear();
}

void RetainedWriter::write(std::span<Change> changes, const RetainedAmount& limits) {
  for (Change& change : changes) {
    if (change.kind == Change::Kind::kRefused) change.result = RetainResult::kFailed;
  }
  try {
    apply(changes, limits);
  } catch (const std::exception& error) {
    const RetainResult result = handle_error("write", error);
    for (Change& change : changes) {
      if (change.kind == Change::Kind::kRemoveVhost) vhosts_to_remove_.insert(change.vhost);
      if (change.kind != Change::Kind::kRefused) change.result = result;
    }
  }
  const auto refused = std::ranges::find(changes, RetainResult::kLimit, &Change::result);
  if (refused == changes.end()) return;
  log_of(LogArea::kStore)
      .warn(
          "a retained message was refused, because vhost '{}' has reached "
          "mqtt.retained_max_messages or mqtt.retained_max_bytes; raise the limit, or run "
          "`leveretctl delete_retained`",
          refused->vhost);
}

RetainedBatch RetainedWriter::find(const RetainedQuery& query) {
  if (vhosts_to_remove_.contains(query.vhost)) return {};
  try {
    return file().find(query, clock_.wall_ms());
  } catch (const std::exception& error) {
    handle_error("read", error);
    return {{}, std::nullopt, /*failed=*/true};
  }
}

std::optional<RetainedUsage> RetainedWriter::usage() const {
  if (!file_) return std::nullopt;
  return file_->usage();
}

std::chrono::milliseconds RetainedWriter::time_until_maintenance() const {
  std::int64_t due_in = kSleepMaxMs;
  if (file_) due_in = std::min(due_in, file_->clean_up_at() - clock_.wall_ms());
  if (!vhosts_to_remove_.empty()) due_in = 0;
  return std::chrono::milliseconds(
      std::max<std::int64_t>({0, due_in, paused_until_ - clock_.now_ms()}));
}

bool RetainedWriter::maintain(bool defers_checkpoints) {
  const bool is_due = time_until_maintenance().count() == 0;
  try {
    if (is_due && !vhosts_to_remove_.empty()) {
      apply({}, {});
    } else if (is_due) {
      const std::int64_t now = clock_.wall_ms();
      file().clean_up(now);
      if (file().clean_up_at() > now) paused_until_ = clock_.now_ms() + kCleanUpPauseMs;
    }
    if (file_) file_->limit_log(defers_checkpoints ? kLogPagesDeferred : kLogPagesUsual);
  } catch (const std::exception& error) {
    handle_error("clean up", error);
  }
  return is_due;
}

}  // namespace leveret::server::retained
