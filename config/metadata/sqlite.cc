#include "config/metadata/sqlite.h"

#include <sqlite3.h>

namespace leveret::config::sqlite {
namespace {

// SQLite tells null from an empty value by the pointer.
const char* not_null(std::string_view bytes) {
  return bytes.data() == nullptr ? "" : bytes.data();
}

// For as long somebody may look into the file, or copy it, while the broker starts.
constexpr int kPatienceMs = 5000;

void check_code(sqlite3* database, int code) {
  if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) return;
  throw Error(code, sqlite3_errmsg(database));
}

int count_log_pages(void* counter, sqlite3*, const char*, int pages) {
  *static_cast<int*>(counter) = pages;
  return SQLITE_OK;
}

}  // namespace

void Statement::Finalize::operator()(sqlite3_stmt* statement) const {
  // Repeats the error of the last step, which was reported.
  sqlite3_finalize(statement);
}

Statement::Statement(sqlite3* database, sqlite3_stmt* statement)
    : database_(database), statement_(statement) {}

void Statement::check(int code) const {
  check_code(database_, code);
}

void Statement::bind(int parameter, std::int64_t value) {
  check(sqlite3_bind_int64(statement_.get(), parameter, value));
}

void Statement::bind_text(int parameter, std::string_view text) {
  check(sqlite3_bind_text64(statement_.get(), parameter, not_null(text), text.size(),
                            SQLITE_TRANSIENT, SQLITE_UTF8));
}

void Statement::bind_blob(int parameter, std::string_view bytes) {
  check(sqlite3_bind_blob64(statement_.get(), parameter, not_null(bytes), bytes.size(),
                            SQLITE_TRANSIENT));
}

bool Statement::step() {
  const int code = sqlite3_step(statement_.get());
  if (code == SQLITE_ROW) return true;
  if (code != SQLITE_DONE) {
    const Error error(code, sqlite3_errmsg(database_));
    sqlite3_reset(statement_.get());
    throw error;
  }
  reset();
  return false;
}

void Statement::reset() {
  check(sqlite3_reset(statement_.get()));
}

int Statement::column_count() const {
  return sqlite3_column_count(statement_.get());
}

Statement::Type Statement::type(int column) const {
  switch (sqlite3_column_type(statement_.get(), column)) {
    case SQLITE_INTEGER:
      return Type::kInteger;
    case SQLITE_TEXT:
      return Type::kText;
    case SQLITE_BLOB:
      return Type::kBlob;
    default:
      return Type::kOther;
  }
}

std::int64_t Statement::integer(int column) const {
  return sqlite3_column_int64(statement_.get(), column);
}

std::string_view Statement::bytes(int column) const {
  const void* data = sqlite3_column_blob(statement_.get(), column);
  const int size = sqlite3_column_bytes(statement_.get(), column);
  if (data == nullptr) {
    if (size == 0 && sqlite3_errcode(database_) != SQLITE_NOMEM) return {};
    throw Error(SQLITE_NOMEM, "out of memory");
  }
  return {static_cast<const char*>(data), static_cast<std::size_t>(size)};
}

void Database::Close::operator()(sqlite3* database) const {
  // Moves the log into the file. Should that fail, the log stays, and the next open reads it.
  sqlite3_close_v2(database);
}

Database::Database(const std::string& path, const char* vfs, Log on_close)
    : log_pages_(std::make_unique<int>(0)) {
  sqlite3* opened = nullptr;
  const int code = sqlite3_open_v2(
      path.c_str(), &opened,
      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE,
      vfs);
  database_.reset(opened);
  if (opened == nullptr) throw Error(SQLITE_NOMEM, "out of memory");
  check_code(opened, code);
  sqlite3_busy_timeout(opened, kPatienceMs);
  sqlite3_db_config(opened, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
  sqlite3_db_config(opened, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, nullptr);
  sqlite3_db_config(opened, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
  sqlite3_db_config(opened, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, on_close == Log::kKept, nullptr);
  // Also switches automatic checkpoints off, whose errors SQLite does not tell.
  sqlite3_wal_hook(opened, count_log_pages, log_pages_.get());
}

Statement Database::prepare(const std::string& sql) {
  sqlite3_stmt* prepared = nullptr;
  check_code(database_.get(), sqlite3_prepare_v2(database_.get(), sql.data(),
                                                 static_cast<int>(sql.size()), &prepared, nullptr));
  return Statement(database_.get(), prepared);
}

void Database::execute(const std::string& sql) {
  Statement statement = prepare(sql);
  while (statement.step()) {
  }
}

std::string Database::ask(const std::string& sql) {
  Statement statement = prepare(sql);
  if (!statement.step()) return {};
  std::string text(statement.bytes(0));
  statement.reset();
  return text;
}

bool Database::read_only() const {
  return sqlite3_db_readonly(database_.get(), "main") != 0;
}

void Database::checkpoint() {
  check_code(database_.get(),
             sqlite3_wal_checkpoint_v2(database_.get(), nullptr, SQLITE_CHECKPOINT_PASSIVE, nullptr,
                                       nullptr));
}

}  // namespace leveret::config::sqlite
