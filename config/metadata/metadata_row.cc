#include "config/metadata/metadata_row.h"

#include <zlib.h>

namespace leveret::config {
namespace {

// Collects the bytes first, because zlib is several times faster on one long piece.
class Checksum {
 public:
  Checksum() { bytes_.reserve(512); }
  void number(std::uint64_t value) {
    char bytes[8];
    for (char& byte : bytes) {
      byte = static_cast<char>(value);
      value >>= 8;
    }
    bytes_.append(bytes, sizeof bytes);
  }
  void text(std::string_view bytes) {
    number(bytes.size());
    bytes_.append(bytes);
  }
  std::uint32_t value() const {
    return static_cast<std::uint32_t>(
        ::crc32_z(0, reinterpret_cast<const Bytef*>(bytes_.data()), bytes_.size()));
  }

 private:
  std::string bytes_;
};

}  // namespace

std::uint32_t row_checksum(std::string_view table, std::span<const Value> row) {
  Checksum sum;
  sum.text(table);
  sum.number(row.size());
  for (const Value& value : row) {
    sum.number(value.index());
    if (const auto* number = std::get_if<std::int64_t>(&value)) {
      sum.number(static_cast<std::uint64_t>(*number));
    } else if (const auto* text = std::get_if<std::string>(&value)) {
      sum.text(*text);
    } else {
      sum.text(std::get<Blob>(value).bytes);
    }
  }
  return sum.value();
}

RowSource rows_in(const Contents& contents) {
  return [&contents](const std::string& table, const RowVisitor& visit) {
    const auto rows = contents.find(table);
    if (rows == contents.end()) return;
    for (const auto& [key, row] : rows->second) visit(row, row_checksum(table, row));
  };
}

}  // namespace leveret::config
