#pragma once

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

struct sqlite3;
struct sqlite3_stmt;

// SQLite with every error checked: what fails throws Error. One thread at a time uses a database
// and its statements.
namespace leveret::config::sqlite {

class Error : public std::runtime_error {
 public:
  Error(int code, const std::string& text) : std::runtime_error(text), code_(code) {}
  // SQLITE_FULL, SQLITE_IOERR and so on, without the extension of an extended code.
  int code() const { return code_ & 0xff; }

 private:
  int code_;
};

// A prepared statement. Lifetime: must end before its database.
class Statement {
 public:
  enum class Type : std::uint8_t { kInteger, kText, kBlob, kOther };

  // Parameters count from 1. They are copied and stay bound until they are bound again.
  void bind(int parameter, std::int64_t value);
  void bind_text(int parameter, std::string_view text);
  void bind_blob(int parameter, std::string_view bytes);
  // True: there is a row to read. False: the statement is finished, and is reset.
  bool step();
  void reset();

  // Of the row that step() found. Columns count from 0.
  int column_count() const;
  Type type(int column) const;
  std::int64_t integer(int column) const;
  // Valid until the next step() or reset(). REQUIRES: type() is kText or kBlob.
  std::string_view bytes(int column) const;

 private:
  friend class Database;
  struct Finalize {
    void operator()(sqlite3_stmt* statement) const;
  };

  Statement(sqlite3* database, sqlite3_stmt* statement);
  void check(int code) const;

  sqlite3* database_;
  std::unique_ptr<sqlite3_stmt, Finalize> statement_;
};

// One connection. Extensions, triggers of foreign schemas and memory-mapped reading are off.
class Database {
 public:
  enum class Log : std::uint8_t { kIntoFile, kKept };  // what becomes of it on closing

  // Opens the file for reading and writing, and creates it if it is missing. Whatever finds it
  // locked by another process waits for some seconds.
  // `vfs`: see DatabaseFiles.
  explicit Database(const std::string& path, const char* vfs = nullptr,
                    Log on_close = Log::kIntoFile);

  Statement prepare(const std::string& sql);
  // Runs a statement to its end and drops its rows.
  void execute(const std::string& sql);
  // The first column of the first row as text; empty without a row.
  std::string ask(const std::string& sql);
  // Whether the file's header forbids writing. REQUIRES: something was read.
  bool read_only() const;
  // Moves the write-ahead log into the database file as far as it can, and syncs both. The log is
  // used from its beginning then.
  void checkpoint();
  // Pages in the write-ahead log after the last commit.
  int log_pages() const { return *log_pages_; }

 private:
  struct Close {
    void operator()(sqlite3* database) const;
  };
  std::unique_ptr<int> log_pages_;
  std::unique_ptr<sqlite3, Close> database_;
};

}  // namespace leveret::config::sqlite
