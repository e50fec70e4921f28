#include "server/core/retained/retained_file.h"

#include <algorithm>
#include <filesystem>
#include <sqlite3.h>
#include <utility>

#include "server/core/retained/topic_scan.h"
#include "server/runtime/process/log_area.h"

namespace leveret::server::retained {
namespace {

using config::sqlite::Database;
using config::sqlite::Statement;

// These bound the time for which one search or clean-up keeps other work waiting.
constexpr std::uint64_t kSkipsPerBatch = 2048;
constexpr std::int64_t kDeletesPerStep = 512;
constexpr int kShrinkPagesPerStep = 512;
// The file keeps up to 8 MiB of unused pages for new messages.
constexpr std::int64_t kFreePagesKept = 2048;

Database open_database(const std::string& path, config::DatabaseFiles& files) {
  if (!std::filesystem::exists(path)) files.create(path);
  Database database(path, files.vfs());
  // With exclusive locking, the index of the write-ahead log is in memory and not in a third file.
  database.execute("PRAGMA locking_mode = EXCLUSIVE");
  database.execute("PRAGMA synchronous = FULL");
  const bool is_new = !has_tables(database);
  if (is_new) database.execute("PRAGMA auto_vacuum = INCREMENTAL");
  const std::string mode = database.ask("PRAGMA journal_mode = WAL");
  if (mode != "wal") throw config::sqlite::Error(SQLITE_ERROR, "journal_mode is '" + mode + "'");
  database.execute("PRAGMA journal_size_limit = 8388608");
  database.execute("PRAGMA cache_size = -4096");
  database.execute("PRAGMA temp_store = MEMORY");
  // Debian's default would write every replaced body a second time, as zeros.
  database.execute("PRAGMA secure_delete = FAST");
  if (is_new) {
    files.sync(std::filesystem::absolute(path).parent_path().string());
    create_tables(database);
  }
  ensure_change_column(database);
  return database;
}

std::string delete_some_sql(const std::string& condition) {
  return "DELETE FROM messages WHERE id IN (SELECT id FROM messages WHERE " + condition +
         " LIMIT " + std::to_string(kDeletesPerStep) + ") RETURNING vhost, size";
}

// The first column of the first row, or `otherwise` without a row.
std::int64_t first_integer(Statement& statement, std::int64_t otherwise) {
  if (!statement.step()) return otherwise;
  const std::int64_t value = statement.integer(0);
  statement.reset();
  return value;
}

// Moves a scan forward to a topic. A seek costs as much as several steps, so it tries a few steps
// first, and fewer of them while they turn out to be in vain.
class ScanSkipper {
 public:
  // Returns false if there is no row at or after `topic`.
  bool skip_to(Statement& scan, std::string_view topic) {
    for (int i = 0; i < steps_; ++i) {
      if (!scan.step()) return false;
      if (scan.bytes(0) < topic) continue;
      steps_ = std::min(steps_ + 1, kStepsMax);
      return true;
    }
    steps_ = std::max(steps_ / 2, 1);
    scan.reset();
    scan.bind_blob(2, topic);
    return scan.step();
  }

 private:
  static constexpr int kStepsMax = 8;
  int steps_ = kStepsMax;
};

// A change that does not grow an amount is allowed even above a limit that was lowered.
bool exceeds(std::uint64_t limit, std::uint64_t used, std::int64_t growth) {
  return limit != 0 && growth > 0 && used + static_cast<std::uint64_t>(growth) > limit;
}

}  // namespace

struct RetainedFile::Statements {
  Database& db;
  Statement begin = db.prepare("BEGIN IMMEDIATE");
  Statement commit = db.prepare("COMMIT");
  Statement look_up = db.prepare("SELECT id, size FROM messages WHERE vhost = ? AND topic = ?");
  Statement insert = db.prepare(std::string("INSERT INTO messages (") + kRowColumns +
                                ", change_number) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
  // It leaves vhost and topic alone, so that no page of their index is written.
  Statement update = db.prepare(
      "UPDATE messages SET expires_at = ?3, size = ?4, qos = ?5, persistent = ?6, priority = ?7, "
      "expiration = ?8, checksum = ?9, image = ?10, change_number = ?11 WHERE id = ?12");
  Statement erase = db.prepare("DELETE FROM messages WHERE id = ?");
  Statement erase_expired = db.prepare(delete_some_sql("expires_at > 0 AND expires_at <= ?"));
  Statement erase_in_vhost = db.prepare(delete_some_sql("vhost = ?"));
  Statement scan =
      db.prepare("SELECT topic, id FROM messages WHERE vhost = ? AND topic >= ? ORDER BY topic");
  Statement read = db.prepare(std::string("SELECT ") + kRowColumns +
                              ", change_number FROM messages WHERE id = ?");
  Statement next_expiry = db.prepare(
      "SELECT expires_at FROM messages WHERE expires_at > 0 ORDER BY expires_at LIMIT 1");
  Statement set_amount = db.prepare("UPDATE vhosts SET messages = ?, bytes = ? WHERE id = ?");
  Statement free_pages = db.prepare("PRAGMA freelist_count");
};

RetainedFile::RetainedFile(const std::string& path, config::DatabaseFiles& files)
    : database_(open_database(path, files)), sql_(new Statements{database_}) {
  load_vhosts();
  read_next_expiry();
}

RetainedFile::~RetainedFile() = default;

void RetainedFile::load_vhosts() {
  Statement rows = database_.prepare("SELECT id, name, messages, bytes FROM vhosts");
  while (rows.step()) {
    const std::int64_t id = rows.integer(0);
    amounts_[id] = {static_cast<std::uint64_t>(rows.integer(2)),
                    static_cast<std::uint64_t>(rows.integer(3))};
    if (rows.type(1) == Statement::Type::kBlob) {
      vhost_ids_.emplace(rows.bytes(1), id);
    } else {
      removed_vhosts_.insert(id);
    }
  }
}

void RetainedFile::read_next_expiry() {
  next_expiry_ = first_integer(sql_->next_expiry, INT64_MAX);
}

void RetainedFile::begin() {
  sql_->begin.step();
}

void RetainedFile::commit() {
  for (const std::int64_t id : std::exchange(changed_vhosts_, {})) {
    sql_->set_amount.bind(1, static_cast<std::int64_t>(amounts_[id].messages));
    sql_->set_amount.bind(2, static_cast<std::int64_t>(amounts_[id].bytes));
    sql_->set_amount.bind(3, id);
    sql_->set_amount.step();
  }
  wants_shrinking_ = first_integer(sql_->free_pages, 0) > kFreePagesKept;
  sql_->commit.step();
}

std::int64_t RetainedFile::add_vhost(std::string_view name) {
  const std::int64_t id = amounts_.empty() ? 1 : amounts_.rbegin()->first + 1;
  Statement insert = database_.prepare("INSERT INTO vhosts VALUES (?, ?, 0, 0)");
  insert.bind(1, id);
  insert.bind_blob(2, name);
  insert.step();
  amounts_[id] = {};
  vhost_ids_.emplace(name, id);
  return id;
}

void RetainedFile::remove_vhost(std::string_view name) {
  const auto known = vhost_ids_.find(name);
  if (known == vhost_ids_.end()) return;
  database_.execute("UPDATE vhosts SET name = NULL WHERE id = " + std::to_string(known->second));
  removed_vhosts_.insert(known->second);
  vhost_ids_.erase(known);
}

void RetainedFile::count(std::int64_t vhost_id, std::int64_t messages, std::int64_t bytes) {
  if (messages == 0 && bytes == 0) return;
  RetainedAmount& amount = amounts_[vhost_id];
  amount.messages += static_cast<std::uint64_t>(messages);
  amount.bytes += static_cast<std::uint64_t>(bytes);
  changed_vhosts_.insert(vhost_id);
}

std::optional<RetainedFile::Existing> RetainedFile::look_up(std::int64_t vhost_id,
                                                            std::string_view topic) {
  Statement& statement = sql_->look_up;
  statement.bind(1, vhost_id);
  statement.bind_blob(2, topic);
  if (!statement.step()) return std::nullopt;
  const Existing existing{statement.integer(0), statement.integer(1)};
  statement.reset();
  return existing;
}

void RetainedFile::erase(std::int64_t vhost_id, const Existing& row) {
  sql_->erase.bind(1, row.id);
  sql_->erase.step();
  count(vhost_id, -1, -row.size);
}

bool RetainedFile::put(std::string_view vhost, MessageRow row, const RetainedAmount& limits,
                       std::int64_t now) {
  const bool deletes = !row.message || row.message->body_size() == 0;
  const auto known = vhost_ids_.find(vhost);
  if (deletes && known == vhost_ids_.end()) return true;
  row.vhost_id = known == vhost_ids_.end() ? add_vhost(vhost) : known->second;
  std::optional<Existing> old;
  std::optional<Existing> aliased;
  const auto find_previous = [&] {
    old = look_up(row.vhost_id, row.topic);
    if (!row.alias.empty()) aliased = look_up(row.vhost_id, row.alias);
  };
  find_previous();
  if (deletes) {
    if (old) erase(row.vhost_id, *old);
    if (aliased) erase(row.vhost_id, *aliased);
    return true;
  }
  const auto added_bytes = [&] { return row.size() - (old ? old->size : 0); };
  const RetainedAmount& used = amounts_[row.vhost_id];
  while (exceeds(limits.messages, used.messages, old || aliased ? 0 : 1) ||
         exceeds(limits.bytes, used.bytes, added_bytes() - (aliased ? aliased->size : 0))) {
    // Expired messages must not cause a refusal.
    if (next_expiry_ > now) return false;
    delete_expired(now);
    find_previous();
  }
  if (aliased) erase(row.vhost_id, *aliased);
  Statement& write = old ? sql_->update : sql_->insert;
  bind_row(write, row);
  write.bind(11, static_cast<std::int64_t>(row.change));
  if (old) write.bind(12, old->id);
  write.step();
  count(row.vhost_id, old ? 0 : 1, added_bytes());
  if (row.expires_at > 0) next_expiry_ = std::min(next_expiry_, row.expires_at);
  return true;
}

std::int64_t RetainedFile::delete_rows(Statement& statement, std::int64_t parameter) {
  statement.bind(1, parameter);
  std::int64_t rows = 0;
  for (; statement.step(); ++rows) count(statement.integer(0), -1, -statement.integer(1));
  return rows;
}

void RetainedFile::delete_expired(std::int64_t now) {
  const std::int64_t deleted = delete_rows(sql_->erase_expired, now);
  read_next_expiry();
  // The callers would repeat this forever.
  if (deleted == 0 && next_expiry_ <= now)
    throw config::sqlite::Error(SQLITE_CORRUPT, "the index of expiry times names a missing row");
}

std::int64_t RetainedFile::clean_up_at() const {
  return wants_shrinking_ || !removed_vhosts_.empty() ? 0 : next_expiry_;
}

void RetainedFile::clean_up(std::int64_t now) {
  begin();
  if (next_expiry_ <= now) delete_expired(now);
  if (!removed_vhosts_.empty()) {
    const std::int64_t id = *removed_vhosts_.begin();
    if (delete_rows(sql_->erase_in_vhost, id) < kDeletesPerStep) {
      database_.execute("DELETE FROM vhosts WHERE id = " + std::to_string(id));
      removed_vhosts_.erase(id);
      changed_vhosts_.erase(id);
      amounts_.erase(id);
    }
  }
  if (wants_shrinking_)
    database_.execute("PRAGMA incremental_vacuum(" + std::to_string(kShrinkPagesPerStep) + ")");
  commit();
}

void RetainedFile::limit_log(int pages_max) {
  if (database_.log_pages() > pages_max) database_.checkpoint();
}

RetainedUsage RetainedFile::usage() const {
  RetainedUsage usage;
  for (const auto& [name, id] : vhost_ids_) {
    if (const RetainedAmount& amount = amounts_.at(id); amount.messages > 0) usage[name] = amount;
  }
  return usage;
}

bool RetainedFile::add_match(std::int64_t id, std::int64_t now, RetainedBatch* batch,
                             std::uint64_t* bytes) {
  sql_->read.bind(1, id);
  std::optional<MessageRow> row = sql_->read.step() ? read_row(sql_->read) : std::nullopt;
  if (row) row->change = static_cast<std::uint64_t>(sql_->read.integer(10));
  sql_->read.reset();
  if (!row) {
    log_of(LogArea::kStore)
        .error(
            "the retained message in row {} of {} is damaged and is not delivered; publish it "
            "again, or stop the broker and run `leveret --repair`",
            id, kFileName);
    return false;
  }
  *bytes += static_cast<std::uint64_t>(row->size());
  if (row->expires_at > 0 && row->expires_at <= now) return false;
  // The clock may have been set back since the message was stored.
  const std::int64_t remaining_ms =
      row->expires_at > 0 ? std::min(row->expires_at - now, row->message->expiration_ms()) : -1;
  if (remaining_ms == 0) return false;
  batch->messages.push_back(
      {std::move(row->topic), std::move(row->message), row->qos, remaining_ms, row->change});
  return true;
}

RetainedBatch RetainedFile::find(const RetainedQuery& query, std::int64_t now) {
  RetainedBatch batch;
  const auto vhost = vhost_ids_.find(query.vhost);
  if (vhost == vhost_ids_.end()) return batch;
  Statement& scan = sql_->scan;
  scan.bind(1, vhost->second);
  scan.bind_blob(2, query.cursor);
  std::uint64_t bytes = 0;
  std::uint64_t skips = 0;
  ScanSkipper skipper;
  for (bool has_row = scan.step(); has_row;) {
    const std::string_view topic = scan.bytes(0);
    const ScanStep step = scan_step(query.filter, topic);
    if (step.kind == ScanStep::Kind::kEnd) break;
    if (batch.messages.size() >= query.batch_max.messages || bytes >= query.batch_max.bytes ||
        skips >= kSkipsPerBatch) {
      batch.next = std::string(topic);
      break;
    }
    if (step.kind == ScanStep::Kind::kMatch) {
      if (!add_match(scan.integer(1), now, &batch, &bytes)) ++skips;
      has_row = scan.step();
      continue;
    }
    ++skips;
    has_row = skipper.skip_to(scan, step.seek_to);
  }
  scan.reset();
  return batch;
}

}  // namespace leveret::server::retained
