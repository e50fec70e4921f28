#include "server/ha/backup/archive.h"

#include <algorithm>
#include <fmt/format.h>

#include "queue/store/disk/format_file.h"
#include "queue/store/records/crc32c.h"
#include "queue/store/records/record.h"

namespace leveret::backup {
namespace {

using queue::store::crc32c, queue::store::get_u32, queue::store::get_u64;

constexpr std::string_view kArchiveMagic = "LEVERETB";
constexpr std::size_t kPreambleBytes = 12;
constexpr std::size_t kRecordHeadBytes = 8;
constexpr std::size_t kRecordChecksumBytes = 4;
constexpr std::size_t kZeroPageBytes = 4096;
constexpr std::size_t kFileNameMax = 255;

std::string u32_bytes(std::uint32_t value) {
  std::string bytes(4, '\0');
  queue::store::put_u32(bytes.data(), value);
  return bytes;
}

std::string u64_bytes(std::uint64_t value) {
  std::string bytes(8, '\0');
  queue::store::put_u64(bytes.data(), value);
  return bytes;
}

bool is_zero_page(std::string_view bytes, std::size_t at) {
  static const std::string kZeros(kZeroPageBytes, '\0');
  return kZeros.starts_with(bytes.substr(at, kZeroPageBytes));
}

}  // namespace

ArchiveWriter::ArchiveWriter(std::int64_t created_ms)
    : output_(std::string(kArchiveMagic) + u32_bytes(kArchiveVersion)),
      checksum_(crc32c(0, output_.data(), output_.size())) {
  add_record(RecordType::kHeader, u64_bytes(static_cast<std::uint64_t>(created_ms)),
             u32_bytes(queue::store::kDirectoryFormat));
}

void ArchiveWriter::begin_file(std::string_view name, std::uint64_t size) {
  add_record(RecordType::kFile, u64_bytes(size), name);
  offset_ = 0;
}

void ArchiveWriter::add_data(std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size(); at += kZeroPageBytes) {
    const std::size_t begin = at;
    while (at < bytes.size() && !is_zero_page(bytes, at)) at += kZeroPageBytes;
    if (at > begin)
      add_record(RecordType::kData, u64_bytes(offset_ + begin), bytes.substr(begin, at - begin));
  }
  offset_ += bytes.size();
}

void ArchiveWriter::finish() {
  add_record(RecordType::kEnd, "");
}

void ArchiveWriter::add_record(RecordType type, std::string_view head, std::string_view rest) {
  const std::size_t begin = output_.size();
  output_.append(u32_bytes(static_cast<std::uint32_t>(type)))
      .append(u32_bytes(static_cast<std::uint32_t>(head.size() + rest.size())))
      .append(head)
      .append(rest);
  checksum_ = crc32c(checksum_, &output_[begin], output_.size() - begin);
  output_ += u32_bytes(checksum_);
}

void ArchiveReader::feed(std::string_view bytes) {
  buffer_ += bytes;
  std::string_view rest = buffer_;
  while (!rest.empty()) {
    require(!is_complete_, "there are bytes after its end");
    const std::size_t used = position_ == 0 ? read_preamble(rest) : read_record(rest);
    if (used == 0) break;
    position_ += used;
    rest.remove_prefix(used);
  }
  buffer_.erase(0, buffer_.size() - rest.size());
}

void ArchiveReader::finish() const {
  if (is_complete_) return;
  throw BackupError(
      fmt::format("the archive is truncated: it ends after {} bytes", position_ + buffer_.size()));
}

std::size_t ArchiveReader::read_preamble(std::string_view bytes) {
  if (bytes.starts_with("\x1f\x8b"))
    throw BackupError("the archive is compressed; use `gunzip -c FILE | leveret --restore -`");
  if (!kArchiveMagic.starts_with(bytes.substr(0, kArchiveMagic.size())))
    throw BackupError("this is not an archive that `leveretctl backup` has written");
  if (bytes.size() < kPreambleBytes) return 0;
  if (const std::uint32_t version = get_u32(&bytes[kArchiveMagic.size()]);
      version != kArchiveVersion) {
    throw BackupError(fmt::format(
        "the archive has version {}, and this Leveret reads version {}; it is damaged, or it needs "
        "a newer Leveret",
        version, kArchiveVersion));
  }
  checksum_ = crc32c(0, bytes.data(), kPreambleBytes);
  return kPreambleBytes;
}

std::size_t ArchiveReader::read_record(std::string_view bytes) {
  if (bytes.size() < kRecordHeadBytes) return 0;
  const std::size_t size = get_u32(&bytes[4]);
  require(size <= 8 + kArchiveDataMax, "a record is too large");
  const std::size_t covered = kRecordHeadBytes + size;
  if (bytes.size() < covered + kRecordChecksumBytes) return 0;
  checksum_ = crc32c(checksum_, bytes.data(), covered);
  require(checksum_ == get_u32(&bytes[covered]), "the checksum does not match");
  take(static_cast<RecordType>(get_u32(bytes.data())), bytes.substr(kRecordHeadBytes, size));
  return covered + kRecordChecksumBytes;
}

void ArchiveReader::take(RecordType type, std::string_view payload) {
  require(has_header_ != (type == RecordType::kHeader), "the header is missing or repeated");
  switch (type) {
    case RecordType::kHeader:
      return take_header(payload);
    case RecordType::kFile:
      return take_file(payload);
    case RecordType::kData:
      return take_data(payload);
    case RecordType::kEnd:
      require(payload.empty() && files_ > 0, "the end record is invalid");
      is_complete_ = true;
      return;
  }
  require(false, "a record has an unknown type");
}

void ArchiveReader::take_header(std::string_view payload) {
  require(payload.size() == 12, "the header is invalid");
  if (const std::uint32_t format = get_u32(&payload[8]); format != queue::store::kDirectoryFormat) {
    throw BackupError(fmt::format(
        "the archive holds a data directory of format {}, which needs a newer Leveret", format));
  }
  created_ms_ = static_cast<std::int64_t>(get_u64(payload.data()));
  has_header_ = true;
}

void ArchiveReader::take_file(std::string_view payload) {
  require(
      payload.size() > 8 && payload.size() <= 8 + kFileNameMax && is_data_file(payload.substr(8)),
      "a file name is not that of a data file");
  require(payload.substr(8) > name_, "a file is repeated or out of order");
  name_ = payload.substr(8);
  size_ = get_u64(payload.data());
  require(size_ <= INT64_MAX, "a file is too large");
  data_end_ = 0;
  ++files_;
  if (callbacks_.file) callbacks_.file(name_, size_);
}

void ArchiveReader::take_data(std::string_view payload) {
  require(payload.size() > 8, "a data record is empty");
  const std::uint64_t offset = get_u64(payload.data());
  const std::string_view bytes = payload.substr(8);
  require(offset >= data_end_ && offset <= size_ && bytes.size() <= size_ - offset,
          "data lies outside of its file, or is out of order");
  data_end_ = offset + bytes.size();
  if (callbacks_.data) callbacks_.data(offset, bytes);
}

void ArchiveReader::require(bool condition, const char* otherwise) const {
  if (!condition)
    throw BackupError(fmt::format("the archive is damaged at byte {}: {}", position_, otherwise));
}

}  // namespace leveret::backup
