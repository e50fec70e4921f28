#include "config/metadata/metadata_file.h"

#include <algorithm>
#include <filesystem>
#include <sqlite3.h>
#include <utility>

#include "config/metadata/non_durable_rows.h"

namespace leveret::config {
namespace {

// At most about 4 MiB of log: a checkpoint copies and syncs it in some ten milliseconds.
constexpr int kLogPagesMax = 1000;

std::string placeholders(std::size_t count) {
  std::string text;
  for (std::size_t i = 0; i < count; ++i) text += i == 0 ? "?" : ", ?";
  return text;
}

std::string insert_sql(const Table& table, const char* verb) {
  return std::string(verb) + " INTO " + table.name + " VALUES (" +
         placeholders(table.columns.size() + 1) + ")";
}

std::string remove_sql(const Table& table) {
  std::string sql = "DELETE FROM " + std::string(table.name) + " WHERE ";
  for (std::size_t i = 0; i < table.key_columns; ++i) {
    sql += std::string(i == 0 ? "" : " AND ") + table.columns[i].name + " = ?";
  }
  return sql + " RETURNING checksum";
}

void bind_value(sqlite::Statement& statement, int parameter, const Value& value) {
  if (const auto* number = std::get_if<std::int64_t>(&value)) {
    statement.bind(parameter, *number);
  } else if (const auto* text = std::get_if<std::string>(&value)) {
    statement.bind_text(parameter, *text);
  } else {
    statement.bind_blob(parameter, std::get<Blob>(value).bytes);
  }
}

void insert(sqlite::Statement& statement, const Row& row, std::uint32_t checksum) {
  int parameter = 0;
  for (const Value& value : row) bind_value(statement, ++parameter, value);
  statement.bind(++parameter, std::int64_t{checksum});
  statement.step();
}

}  // namespace

MetadataFile::MetadataFile(const std::string& path, const Meta& meta, std::uint32_t pages_max,
                           const DatabaseFiles& files)
    : path_(path), database_(path, files.vfs()), meta_(meta) {
  // Exclusive before the log is opened: then its index is in memory and not in a third file.
  database_.execute("PRAGMA locking_mode = EXCLUSIVE");
  const std::string mode = database_.ask("PRAGMA journal_mode = WAL");
  if (mode != "wal") throw sqlite::Error(SQLITE_ERROR, "journal_mode is '" + mode + "'");
  database_.execute("PRAGMA synchronous = FULL");
  // Freed pages are zeroed, so that salvage does not find what was deleted.
  database_.execute("PRAGMA secure_delete = ON");
  if (pages_max != 0) database_.execute("PRAGMA max_page_count = " + std::to_string(pages_max));
  begin_ = database_.prepare("BEGIN IMMEDIATE");
  commit_ = database_.prepare("COMMIT");
  rollback_ = database_.prepare("ROLLBACK");
  put_meta_ = database_.prepare(insert_sql(meta_table(), "INSERT OR REPLACE"));
}

void MetadataFile::apply(std::span<const Change> changes, std::int64_t generation) {
  Meta meta = meta_;
  meta.generation = generation;
  begin_->step();
  try {
    for (const Change& change : changes) apply(change, &meta);
    insert(*put_meta_, meta_row(meta), row_checksum(kMetaTable, meta_row(meta)));
    commit_->step();
  } catch (const sqlite::Error&) {
    try {
      rollback_->step();
    } catch (const sqlite::Error&) {
      // SQLite has rolled back by itself; the first error tells why.
    }
    throw;
  }
  meta_ = meta;
}

void MetadataFile::apply(const Change& change, Meta* meta) {
  const Table& table = table_of(change.kind);
  Statements& prepared = statements(change.kind);
  for (std::size_t i = 0; i < table.key_columns; ++i) {
    bind_value(prepared.remove, static_cast<int>(i) + 1, change.row.at(i));
  }
  while (prepared.remove.step()) {
    --meta->rows;
    meta->checksums -= prepared.remove.integer(0);
  }
  if (change.remove) return;
  const std::uint32_t checksum = row_checksum(table.name, change.row);
  insert(prepared.insert, change.row, checksum);
  ++meta->rows;
  meta->checksums += checksum;
  meta->next_store_id = std::max(meta->next_store_id, store_id_in(change) + 1);
}

MetadataFile::Statements& MetadataFile::statements(Kind kind) {
  auto at = statements_.find(kind);
  if (at == statements_.end()) {
    const Table& table = table_of(kind);
    at = statements_
             .emplace(kind, Statements{database_.prepare(remove_sql(table)),
                                       database_.prepare(insert_sql(table, "INSERT"))})
             .first;
  }
  return at->second;
}

RowSource MetadataFile::rows() {
  return rows_in(database_, path_);
}

bool MetadataFile::try_checkpoint() {
  try {
    database_.checkpoint();
    return true;
  } catch (const sqlite::Error& error) {
    if (error.code() != SQLITE_FULL) throw;
    return false;
  }
}

void MetadataFile::tidy() {
  if (database_.log_pages() > kLogPagesMax) database_.checkpoint();
}

namespace {

void write_rows(const std::string& path, const Meta& meta, const RowSource& rows, const char* vfs) {
  sqlite::Database database(path, vfs);
  // The file counts only once it is complete: a journal on disk would be for nothing.
  database.execute("PRAGMA journal_mode = MEMORY");
  database.execute("BEGIN IMMEDIATE");
  for (const std::string& sql : create_statements()) database.execute(sql);
  for (const Table& table : all_tables()) {
    sqlite::Statement put = database.prepare(insert_sql(table, "INSERT"));
    rows(table.name,
         [&put](const Row& row, std::uint32_t checksum) { insert(put, row, checksum); });
  }
  sqlite::Statement put = database.prepare(insert_sql(meta_table(), "INSERT"));
  insert(put, meta_row(meta), row_checksum(kMetaTable, meta_row(meta)));
  database.execute("COMMIT");
}

}  // namespace

void write_file(const std::string& path, const Meta& meta, const RowSource& rows,
                DatabaseFiles& files) {
  const std::string fresh = path + ".new";
  files.remove(fresh);
  files.remove(fresh + "-journal");
  files.create(fresh);
  write_rows(fresh, meta, rows, files.vfs());
  files.sync(fresh);
  files.remove(path + "-wal");
  files.remove(path + "-journal");
  files.rename(fresh, path);
  files.sync(std::filesystem::path(path).parent_path().string());
}

}  // namespace leveret::config
