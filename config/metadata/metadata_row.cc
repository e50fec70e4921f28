#include "config/metadata/metadata_row.h"

#include <boost/crc.hpp>

namespace leveret::config {
namespace {

class Checksum {
 public:
  void number(std::uint64_t value) {
    unsigned char bytes[8];
    for (unsigned char& byte : bytes) {
      byte = static_cast<unsigned char>(value);
      value >>= 8;
    }
    crc_.process_bytes(bytes, sizeof bytes);
  }

  void text(std::string_view bytes) {
    number(bytes.size());
    crc_.process_bytes(bytes.data(), bytes.size());
  }

  std::uint32_t value() const { return crc_.checksum(); }

 private:
  boost::crc_32_type crc_;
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

}  // namespace leveret::config
