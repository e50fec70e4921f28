#include "config/metadata/metadata_schema.h"

#include <array>
#include <utility>

namespace leveret::config {
namespace {

constexpr const char* kText = "TEXT";
constexpr const char* kInteger = "INTEGER";
constexpr const char* kBlob = "BLOB";

// In the order of Kind.
const std::array<Table, 10>& tables() {
  static const std::array<Table, 10> all{{
      {"vhosts",
       1,
       {{"name", kText},
        {"description", kText},
        {"tags", kText},
        {"max_connections", kInteger},
        {"max_queues", kInteger},
        {"origin", kText}}},
      {"users",
       1,
       {{"name", kText},
        {"password_hash", kText},
        {"hashing_algorithm", kText},
        {"tags", kText},
        {"max_connections", kInteger},
        {"max_channels", kInteger},
        {"origin", kText}}},
      {"permissions",
       2,
       {{"user", kText},
        {"vhost", kText},
        {"configure", kText},
        {"write", kText},
        {"read", kText},
        {"origin", kText}}},
      {"topic_permissions",
       3,
       {{"user", kText},
        {"vhost", kText},
        {"exchange", kText},
        {"write", kText},
        {"read", kText},
        {"origin", kText}}},
      {"exchanges",
       2,
       {{"vhost", kText},
        {"name", kText},
        {"type", kText},
        {"auto_delete", kInteger},
        {"internal", kInteger},
        {"arguments", kBlob},
        {"origin", kText}}},
      {"queues",
       2,
       {{"vhost", kText},
        {"name", kText},
        {"auto_delete", kInteger},
        {"arguments", kBlob},
        {"store_id", kInteger},
        {"origin", kText}}},
      {"bindings",
       6,
       {{"vhost", kText},
        {"source", kText},
        {"destination_kind", kText},
        {"destination", kText},
        {"routing_key", kText},
        {"arguments", kBlob},
        {"ordinal", kInteger},
        {"expires_at_ms", kInteger},
        {"origin", kText}}},
      {"policies",
       2,
       {{"vhost", kText},
        {"name", kText},
        {"pattern", kText},
        {"apply_to", kText},
        {"priority", kInteger},
        {"definition", kBlob},
        {"merge", kInteger},
        {"origin", kText}}},
      {"operator_policies",
       2,
       {{"vhost", kText},
        {"name", kText},
        {"pattern", kText},
        {"apply_to", kText},
        {"priority", kInteger},
        {"definition", kBlob},
        {"merge", kInteger},
        {"origin", kText}}},
      {"parameters",
       3,
       {{"vhost", kText},
        {"component", kText},
        {"name", kText},
        {"value", kBlob},
        {"origin", kText}}},
  }};
  return all;
}

// Version 2: a policy says whether it merges with others. Before, none did.
void add_merge(Contents* contents) {
  constexpr std::size_t kColumnsBefore = 7;
  for (const char* name : {"policies", "operator_policies"}) {
    for (auto& [key, row] : (*contents)[name]) {
      if (row.size() != kColumnsBefore) continue;
      // Before the origin, which is last.
      Value origin = std::exchange(row.back(), std::int64_t{0});
      row.push_back(std::move(origin));
    }
  }
}

// Version 3: a binding has an age, and may have an end. Those that are there count as made in the
// order of their keys, in which they were loaded until now.
void add_binding_age(Contents* contents) {
  constexpr std::size_t kColumnsBefore = 7;
  std::int64_t ordinal = 0;
  for (auto& [key, row] : (*contents)["bindings"]) {
    if (row.size() == kColumnsBefore) row.insert(row.end() - 1, {++ordinal, std::int64_t{0}});
  }
}

}  // namespace

const Table& table_of(Kind kind) {
  return tables()[static_cast<std::size_t>(kind)];
}

std::span<const Table> all_tables() {
  return tables();
}

const Table* find_table(std::string_view name) {
  for (const Table& table : tables()) {
    if (table.name == name) return &table;
  }
  return nullptr;
}

Row key_of(std::string_view name, const Row& row) {
  const Table* table = find_table(name);
  if (table == nullptr || row.size() < table->key_columns) return row;
  return Row(row.begin(), row.begin() + static_cast<std::ptrdiff_t>(table->key_columns));
}

const Table& meta_table() {
  static const Table meta{"meta",
                          1,
                          {{"id", kInteger},
                           {"version", kInteger},
                           {"generation", kInteger},
                           {"next_store_id", kInteger},
                           {"rows", kInteger},
                           {"checksums", kInteger}}};
  return meta;
}

Row meta_row(const Meta& meta) {
  return {std::int64_t{1},    meta.version, meta.generation,
          meta.next_store_id, meta.rows,    meta.checksums};
}

bool read_meta_row(const Row& row, Meta* meta) {
  std::array<std::int64_t, 6> numbers{};
  if (row.size() < numbers.size()) return false;
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    const auto* number = std::get_if<std::int64_t>(&row[i]);
    if (number == nullptr) return false;
    numbers[i] = *number;
  }
  *meta = {numbers[1], numbers[2], numbers[3], numbers[4], numbers[5]};
  return numbers[0] == 1 && meta->version > 0 && meta->next_store_id > 0;
}

void count_rows(const Contents& contents, Meta* meta) {
  meta->rows = 0;
  meta->checksums = 0;
  for (const auto& [table, rows] : contents) {
    meta->rows += static_cast<std::int64_t>(rows.size());
    for (const auto& [key, row] : rows) meta->checksums += row_checksum(table, row);
  }
}

std::string create_statement(const Table& table) {
  std::string sql = "CREATE TABLE " + std::string(table.name) + " (";
  for (const Column& column : table.columns) {
    sql += std::string(column.name) + " " + column.type + " NOT NULL, ";
  }
  sql += "checksum INTEGER NOT NULL, PRIMARY KEY (";
  for (std::size_t i = 0; i < table.key_columns; ++i) {
    sql += std::string(i == 0 ? "" : ", ") + table.columns[i].name;
  }
  return sql + ")) STRICT, WITHOUT ROWID";
}

std::vector<std::string> create_statements() {
  std::vector<std::string> all{create_statement(meta_table())};
  for (const Table& table : tables()) all.push_back(create_statement(table));
  return all;
}

std::span<const Migration> known_migrations() {
  static const std::array<Migration, 2> all{add_merge, add_binding_age};
  return all;
}

}  // namespace leveret::config
