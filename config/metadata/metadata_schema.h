#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/metadata/metadata_row.h"

// Tables of definitions.db. Each has its key first, is kept in the order of that key and without
// rowids, and ends with the column `checksum` (row_checksum of the others). One more table, meta,
// has one row about the whole.
namespace leveret::config {

enum class Kind : std::uint8_t {
  kVhost,
  kUser,
  kPermission,
  kTopicPermission,
  kExchange,
  kQueue,
  kBinding,
  kPolicy,
  kOperatorPolicy,
  kParameter,
};

struct Column {
  const char* name;
  const char* type;  // INTEGER, TEXT or BLOB
};

struct Table {
  const char* name;
  std::size_t key_columns;
  std::vector<Column> columns;  // without the checksum
};

const Table& table_of(Kind kind);
std::span<const Table> all_tables();
// Null: there is no such table.
const Table* find_table(std::string_view name);
// The key of a whole row; the whole row if the table is not known.
Row key_of(std::string_view table, const Row& row);

// The one row of meta.
struct Meta {
  std::int64_t version = 0;
  // Counts the transactions. The sound copy with the higher one is the newer.
  std::int64_t generation = 0;
  std::int64_t next_store_id = 1;
  // Number of rows in all other tables, and the sum of their checksums: a row that is missing or
  // that an old page brought back shows here.
  std::int64_t rows = 0;
  std::int64_t checksums = 0;

  friend bool operator==(const Meta&, const Meta&) = default;
};

inline constexpr std::string_view kMetaTable = "meta";
Row meta_row(const Meta& meta);
// False: not a row of meta. Columns that a later version has added are passed over.
bool read_meta_row(const Row& row, Meta* meta);
// Sets rows and checksums.
void count_rows(const Contents& contents, Meta* meta);

// CREATE TABLE of every table, meta among them.
std::vector<std::string> create_statements();
std::string create_statement(const Table& table);
const Table& meta_table();

// Brings the rows of one version to the next. migrations[0] leads from version 1 to 2. Each leaves
// rows alone that are of a later version already.
using Migration = std::function<void(Contents*)>;
std::span<const Migration> known_migrations();
// How the notice of a migration begins, the only one that tells of no damage.
inline constexpr std::string_view kMigrationNotice = "definitions brought from version ";

}  // namespace leveret::config
