#include "config/metadata/metadata_salvage.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <numeric>
#include <optional>
#include <utility>
#include <vector>

#include "config/metadata/metadata_file.h"

// The parts of SQLite's file format (sqlite.org/fileformat2.html) that matter here. Our tables are
// WITHOUT ROWID: index b-trees, whose leaves and inner pages both hold rows.
//
//   page:  type u8 (2 inner, 10 leaf) | free u16 | cells u16 | content u16 | fragments u8 |
//          right child u32 (inner only) | offset of each cell u16 ...
//   cell:  left child u32 (inner only) | size of payload varint | payload, or the first part of it
//          and the number u32 of the first overflow page
//   overflow page:  number of the next u32 (0: last) | payload
//   payload (a row):  size of header varint | type of each column varint ... | columns ...
//
//   log:   magic u32 | version u32 | page size u32 | sequence u32 | salt u64 | checksum u64 |
//          frames: page number u32 | pages after commit u32 | salt u64 | checksum u64 | page
namespace leveret::config {
namespace {

constexpr std::size_t kPageDefault = 4096;
constexpr std::size_t kLogHeader = 32;
constexpr std::size_t kFrameHeader = 24;
constexpr std::size_t kFileHeader = 100;  // at the start of page 1
constexpr std::size_t kColumnsMax = 64;
constexpr unsigned char kInnerPage = 2;
constexpr unsigned char kLeafPage = 10;

// Reads big-endian numbers; past the end ok() turns false and everything is 0.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : bytes_(bytes) {}

  std::uint64_t number(std::size_t size) {
    const std::string_view taken = take(size);
    std::uint64_t value = 0;
    for (const char byte : taken) value = value << 8 | static_cast<unsigned char>(byte);
    return value;
  }
  std::int64_t signed_number(std::size_t size) {
    const std::uint64_t value = number(size);
    const unsigned unused = 64 - 8 * static_cast<unsigned>(size);
    return size == 0 ? 0 : static_cast<std::int64_t>(value << unused) >> unused;
  }
  std::uint64_t varint() {
    std::uint64_t value = 0;
    for (int i = 0; i < 8; ++i) {
      const std::uint64_t byte = number(1);
      value = value << 7 | (byte & 0x7f);
      if ((byte & 0x80) == 0) return value;
    }
    return value << 8 | number(1);
  }
  std::string_view take(std::size_t size) {
    if (size > bytes_.size()) {
      ok_ = false;
      bytes_ = {};
      return {};
    }
    const std::string_view taken = bytes_.substr(0, size);
    bytes_.remove_prefix(size);
    return taken;
  }
  std::size_t left() const { return bytes_.size(); }
  bool ok() const { return ok_; }

 private:
  std::string_view bytes_;
  bool ok_ = true;
};

bool is_page_size(std::uint64_t size) {
  return size >= 512 && size <= 65536 && (size & (size - 1)) == 0;
}

// Pages by number from 1 on, the log's before the file's.
class Pages {
 public:
  Pages(std::string_view file, std::string_view log) : file_(file), size_(page_size(file, log)) {
    read_log(log);
  }

  std::size_t size() const { return size_; }
  std::size_t bytes() const { return file_.size() + log_pages_.size() * size_; }
  std::vector<std::uint32_t> numbers() const {
    const auto in_file = static_cast<std::uint32_t>((file_.size() + size_ - 1) / size_);
    std::vector<std::uint32_t> all(in_file);
    std::iota(all.begin(), all.end(), 1u);
    for (const auto& [number, page] : log_pages_) {
      if (number > in_file) all.push_back(number);
    }
    return all;
  }
  // Shorter than a page if the file ends in it.
  std::string_view page(std::uint32_t number) const {
    const auto at = log_pages_.find(number);
    if (at != log_pages_.end()) return at->second;
    const std::size_t offset = (std::size_t{number} - 1) * size_;
    return number == 0 || offset >= file_.size() ? std::string_view{} : file_.substr(offset, size_);
  }

 private:
  static std::size_t page_size(std::string_view file, std::string_view log) {
    Reader log_header(log);
    log_header.take(8);
    const std::uint64_t in_log = log_header.number(4);
    if (log_header.ok() && is_page_size(in_log)) return in_log;
    Reader header(file);
    header.take(16);
    const std::uint64_t in_file = header.number(2);
    // We never ask for another size than SQLite's default.
    return header.ok() && in_file == kPageDefault ? in_file : kPageDefault;
  }

  void read_log(std::string_view log) {
    if (log.size() < kLogHeader) return;
    const std::string_view salt = log.substr(16, 8);
    // Frames of a transaction without its commit do not count.
    std::vector<std::pair<std::uint32_t, std::string_view>> open;
    for (std::size_t at = kLogHeader; log.size() - at >= kFrameHeader + size_;
         at += kFrameHeader + size_) {
      Reader frame(log.substr(at));
      const auto number = static_cast<std::uint32_t>(frame.number(4));
      const std::uint64_t pages_after = frame.number(4);
      if (log.substr(at + 8, 8) != salt) break;
      open.emplace_back(number, log.substr(at + kFrameHeader, size_));
      if (pages_after == 0) continue;
      for (const auto& [page, bytes] : open) log_pages_[page] = bytes;
      open.clear();
    }
  }

  std::string_view file_;
  std::size_t size_;
  std::map<std::uint32_t, std::string_view> log_pages_;
};

// The payload of the cell, put together from its overflow pages. Empty: it is damaged.
std::string read_payload(const Pages& pages, Reader cell) {
  const std::uint64_t size = cell.varint();
  if (!cell.ok() || size == 0 || size > pages.bytes()) return {};
  const std::size_t usable = pages.size();
  const std::size_t local_max = (usable - 12) * 64 / 255 - 23;
  if (size <= local_max) return std::string(cell.take(size));
  const std::size_t local_min = (usable - 12) * 32 / 255 - 23;
  const std::size_t fitting = local_min + (size - local_min) % (usable - 4);
  std::string payload(cell.take(fitting <= local_max ? fitting : local_min));
  auto next = static_cast<std::uint32_t>(cell.number(4));
  while (payload.size() < size) {
    Reader overflow(pages.page(next));
    next = static_cast<std::uint32_t>(overflow.number(4));
    const std::size_t part = std::min<std::size_t>(size - payload.size(), usable - 4);
    payload.append(overflow.take(part));
    if (!overflow.ok()) return {};
  }
  return payload;
}

std::optional<Value> read_value(std::uint64_t type, Reader* body) {
  constexpr std::size_t kSizes[] = {0, 1, 2, 3, 4, 6, 8};
  if (type >= 12) {
    const std::string_view bytes = body->take((type - 12) / 2);
    if (type % 2 == 0) return Blob{std::string(bytes)};
    return std::string(bytes);
  }
  if (type == 8 || type == 9) return static_cast<std::int64_t>(type - 8);
  if (type == 0 || type >= std::size(kSizes)) return std::nullopt;
  return body->signed_number(kSizes[type]);
}

// The columns with the checksum behind them.
std::optional<Row> read_record(std::string_view payload) {
  Reader start(payload);
  const std::uint64_t header_size = start.varint();
  if (!start.ok() || header_size > payload.size()) return std::nullopt;
  const std::size_t prefix = payload.size() - start.left();
  if (header_size < prefix) return std::nullopt;
  Reader types(payload.substr(prefix, header_size - prefix));
  Reader body(payload.substr(header_size));
  Row row;
  while (types.left() > 0 && row.size() < kColumnsMax) {
    std::optional<Value> value = read_value(types.varint(), &body);
    if (!value || !types.ok() || !body.ok()) return std::nullopt;
    row.push_back(*std::move(value));
  }
  return row;
}

void keep(Row row, Salvaged* result) {
  if (row.empty()) return;
  const auto* checksum = std::get_if<std::int64_t>(&row.back());
  if (checksum == nullptr) return;
  const std::int64_t expected = *checksum;
  row.pop_back();
  Meta meta;
  if (row_checksum(kMetaTable, row) == expected && read_meta_row(row, &meta)) {
    if (meta.generation >= result->meta.generation) result->meta = meta;
    return;
  }
  for (const Table& table : all_tables()) {
    if (row_checksum(table.name, row) != expected) continue;
    Row key = key_of(table.name, row);
    result->contents[table.name].insert_or_assign(std::move(key), std::move(row));
    return;
  }
}

// Of our tables, only meta begins with a number.
bool begins_with_number(std::string_view payload) {
  Reader header(payload);
  header.varint();
  return header.varint() < 12;
}

void read_page(const Pages& pages, std::uint32_t number, bool only_meta, Salvaged* result) {
  std::string_view page = pages.page(number);
  const std::size_t start = number == 1 ? kFileHeader : 0;
  if (page.size() <= start) return;
  Reader header(page.substr(start));
  const std::uint64_t type = header.number(1);
  if (type != kInnerPage && type != kLeafPage) return;
  header.take(2);
  const std::uint64_t cells = header.number(2);
  header.take(type == kInnerPage ? 7 : 3);
  for (std::uint64_t i = 0; i < cells && header.ok(); ++i) {
    const std::size_t offset = header.number(2);
    if (offset >= page.size()) continue;
    Reader cell(page.substr(offset));
    if (type == kInnerPage) cell.take(4);
    const std::string payload = read_payload(pages, cell);
    if (only_meta && !begins_with_number(payload)) continue;
    if (std::optional<Row> row = read_record(payload)) {
      keep(*std::move(row), result);
    }
  }
}

std::string read_bytes(const std::string& path, bool must_exist) {
  std::ifstream in(path, std::ios::binary);
  if (!in && must_exist) throw DatabaseError(path + ": cannot be read");
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path, error);
  std::string bytes(error ? 0 : size, '\0');
  in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (in.bad()) throw DatabaseError(path + ": cannot be read");
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  return bytes;
}

}  // namespace

Salvaged salvage(std::string_view file, std::string_view log) {
  Salvaged result;
  const Pages pages(file, log);
  for (const std::uint32_t number : pages.numbers())
    read_page(pages, number, /*only_meta=*/false, &result);
  return result;
}

Salvaged salvage_file(const std::string& path) {
  return salvage(read_bytes(path, true), read_bytes(path + "-wal", false));
}

std::int64_t newest_generation_in_log(const std::string& path) {
  const std::string log = read_bytes(path + "-wal", false);
  const Pages pages({}, log);
  Salvaged found;
  for (const std::uint32_t number : pages.numbers())
    read_page(pages, number, /*only_meta=*/true, &found);
  return found.meta.generation;
}

}  // namespace leveret::config
