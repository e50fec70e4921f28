#include <cerrno>
#include <filesystem>
#include <memory>
#include <set>
#include <sqlite3.h>
#include <system_error>
#include <unistd.h>

#include "config/metadata/metadata_file.h"

// Reading and checking of a copy.
namespace leveret::config {
namespace {

struct Damage {
  std::string what;
};

// Keeps the memory of the previous row's column.
template <typename Type>
Type& column_as(Value& value) {
  auto* same = std::get_if<Type>(&value);
  return same != nullptr ? *same : value.emplace<Type>();
}

// Fills all columns of *row. Returns false if one has a type that Leveret never writes.
bool read_row(const sqlite::Statement& statement, Row* row) {
  int i = 0;
  for (Value& value : *row) {
    switch (statement.type(i)) {
      case sqlite::Statement::Type::kInteger:
        value = statement.integer(i);
        break;
      case sqlite::Statement::Type::kText:
        column_as<std::string>(value) = statement.bytes(i);
        break;
      case sqlite::Statement::Type::kBlob:
        column_as<Blob>(value).bytes = statement.bytes(i);
        break;
      case sqlite::Statement::Type::kOther:
        return false;
    }
    ++i;
  }
  return true;
}

// Visits every row, whose checksum is right.
void read_table(sqlite::Database& database, const std::string& name, const RowVisitor& visit) {
  sqlite::Statement all = database.prepare("SELECT * FROM \"" + name + "\"");
  const int columns = all.column_count() - 1;
  Row row(static_cast<std::size_t>(columns));
  while (all.step()) {
    if (!read_row(all, &row) || all.type(columns) != sqlite::Statement::Type::kInteger ||
        all.integer(columns) != std::int64_t{row_checksum(name, row)}) {
      throw Damage{"a row of table " + name + " has a wrong checksum"};
    }
    visit(row, static_cast<std::uint32_t>(all.integer(columns)));
  }
}

// Names and statements of everything in the file. Nothing but plain tables is ours.
std::map<std::string, std::string> read_schema(sqlite::Database& database) {
  std::map<std::string, std::string> schema;
  sqlite::Statement all = database.prepare("SELECT type, name, sql FROM sqlite_schema");
  while (all.step()) {
    if (all.type(0) != sqlite::Statement::Type::kText || all.bytes(0) != "table" ||
        all.type(1) != sqlite::Statement::Type::kText ||
        all.type(2) != sqlite::Statement::Type::kText ||
        !all.bytes(2).starts_with("CREATE TABLE ")) {
      throw Damage{"the schema is not Leveret's"};
    }
    schema.emplace(all.bytes(1), all.bytes(2));
  }
  return schema;
}

void check_schema(const std::map<std::string, std::string>& schema) {
  std::set<std::string> found;
  for (const auto& [name, sql] : schema) found.insert(sql);
  const std::vector<std::string> wanted = create_statements();
  if (found != std::set<std::string>(wanted.begin(), wanted.end())) {
    throw Damage{"the schema does not fit its version"};
  }
}

void read_meta(sqlite::Database& database, Inspection* result) {
  Meta meta;
  std::size_t rows = 0;
  read_table(database, std::string(kMetaTable), [&](const Row& row, std::uint32_t) {
    if (!read_meta_row(row, &meta)) throw Damage{"table meta is wrong"};
    ++rows;
  });
  if (rows != 1) throw Damage{"table meta has " + std::to_string(rows) + " rows"};
  result->meta = meta;
}

sqlite::Database open_to_read(const std::string& path, const char* vfs) {
  // Should the file be damaged, salvage wants the log as it is.
  sqlite::Database database(path, vfs, sqlite::Database::Log::kKept);
  database.execute("PRAGMA locking_mode = EXCLUSIVE");
  database.execute("PRAGMA cell_size_check = ON");
  return database;
}

void read_all(const std::string& path, std::int64_t version, const char* vfs, Inspection* result) {
  sqlite::Database database = open_to_read(path, vfs);
  const auto schema = read_schema(database);
  if (schema.empty()) throw Damage{"the file is empty"};
  if (!schema.contains(std::string(kMetaTable))) throw Damage{"the schema is not Leveret's"};
  if (database.read_only()) throw Damage{"the header marks the file as read-only"};
  read_meta(database, result);
  if (result->meta.version > version) return;
  if (result->meta.version == version) check_schema(schema);
  const std::string check = database.ask("PRAGMA integrity_check(1)");
  if (check != "ok") throw Damage{check};
  Meta counted = result->meta;
  counted.rows = counted.checksums = 0;
  for (const auto& [table, sql] : schema) {
    if (table == kMetaTable) continue;
    read_table(database, table, [&](const Row&, std::uint32_t checksum) {
      constexpr std::uint64_t kOddFactor = 0x9e3779b97f4a7c15;
      ++counted.rows;
      counted.checksums += checksum;
      result->digest = (result->digest + checksum) * kOddFactor;
    });
  }
  if (!(counted == result->meta)) throw Damage{"rows are missing or old"};
}

[[noreturn]] void refuse(const std::string& path, const std::string& why) {
  throw DatabaseError(path + ": " + why);
}

// The copy has been chosen by now, so damage that only a second reading finds ends the start.
template <typename Read>
auto read_or_refuse(const std::string& path, Read read) {
  try {
    return read();
  } catch (const Damage& damage) {
    refuse(path, damage.what);
  } catch (const sqlite::Error& error) {
    refuse(path, std::string("its rows cannot be loaded or copied: ") + error.what());
  }
}

}  // namespace

Inspection inspect_file(const std::string& path, std::int64_t version, const DatabaseFiles& files) {
  Inspection result;
  if (::access(path.c_str(), F_OK) != 0) {
    if (errno != ENOENT) refuse(path, std::generic_category().message(errno));
    return result;
  }
  result.exists = true;
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) refuse(path, "is not a file");
  if (::access(path.c_str(), R_OK | W_OK) != 0) {
    refuse(path, std::generic_category().message(errno));
  }
  try {
    read_all(path, version, files.vfs(), &result);
  } catch (const Damage& damage) {
    result.damage = damage.what;
  } catch (const sqlite::Error& error) {
    switch (error.code()) {
      case SQLITE_BUSY:
      case SQLITE_LOCKED:
        refuse(path, "is in use by another process");
      case SQLITE_NOMEM:
      case SQLITE_FULL:
        refuse(path, error.what());
      default:
        result.damage = error.what();
    }
  }
  if (!result.damage.empty()) {
    // Several lines where SQLite has much to say.
    for (char& c : result.damage) c = c == '\n' ? ' ' : c;
  }
  return result;
}

RowSource rows_in(sqlite::Database& database, const std::string& path) {
  return [&database, path](const std::string& table, const RowVisitor& visit) {
    read_or_refuse(path, [&] { read_table(database, table, visit); });
  };
}

RowSource rows_in_file(const std::string& path, const DatabaseFiles& files) {
  const auto database = std::make_shared<sqlite::Database>(
      read_or_refuse(path, [&] { return open_to_read(path, files.vfs()); }));
  return [database, path](const std::string& table, const RowVisitor& visit) {
    rows_in(*database, path)(table, visit);
  };
}

Contents read_contents(const std::string& path, const DatabaseFiles& files) {
  return read_or_refuse(path, [&] {
    sqlite::Database database = open_to_read(path, files.vfs());
    Contents contents;
    for (const auto& table : read_schema(database)) {
      const std::string& name = table.first;
      if (name == kMetaTable) continue;
      auto& rows = contents[name];
      read_table(database, name, [&](const Row& row, std::uint32_t) {
        rows.insert_or_assign(key_of(name, row), row);
      });
    }
    return contents;
  });
}

}  // namespace leveret::config
