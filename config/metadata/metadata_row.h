#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// Rows of the metadata store as values, without SQLite.
namespace leveret::config {

// Bytes that are no text: encoded argument tables and the like.
struct Blob {
  std::string bytes;
  friend auto operator<=>(const Blob&, const Blob&) = default;
};

using Value = std::variant<std::int64_t, std::string, Blob>;
// The columns of a row without its checksum, or the first of them: its key.
using Row = std::vector<Value>;

// CRC-32 over the table's name and every column with its type, so that no bit of a row can change
// unnoticed, and no row passes for one of another table.
std::uint32_t row_checksum(std::string_view table, std::span<const Value> row);

// Rows by key, by table.
using Contents = std::map<std::string, std::map<Row, Row>, std::less<>>;

// The row is valid only during the call.
using RowVisitor = std::function<void(const Row& row, std::uint32_t checksum)>;
// Passes the rows of a table to the visitor, one at a time and in the order of their keys.
using RowSource = std::function<void(const std::string& table, const RowVisitor&)>;
// `contents` must outlive the result.
RowSource rows_in(const Contents& contents);

}  // namespace leveret::config
