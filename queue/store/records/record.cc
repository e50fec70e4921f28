#include "queue/store/records/record.h"

#include <array>
#include <string>

#include "queue/store/records/crc32c.h"

namespace leveret::queue::store {
namespace {

constexpr std::size_t kCrcAt = 0;
constexpr std::size_t kPayloadCrcAt = 4;
constexpr std::size_t kSizeAt = 8;
constexpr std::size_t kOffsetAt = 12;
constexpr std::size_t kFileAt = 16;
constexpr std::size_t kTypeAt = 20;

constexpr std::size_t kMagicBytes = 8;

std::string_view magic(FileKind kind) {
  switch (kind) {
    case FileKind::kJournal:
      return "LEVERETJ";
    case FileKind::kSegment:
      return "LEVERETS";
    case FileKind::kState:
      return "LEVERETM";
  }
  return {};
}

std::uint32_t header_crc(const char* bytes, const FileName& file) {
  std::array<char, 8> salt;
  put_u64(salt.data(), file.salt);
  const std::uint32_t crc = crc32c(0, salt.data(), salt.size());
  return crc32c(crc, bytes + kPayloadCrcAt, kRecordHeaderBytes - kPayloadCrcAt);
}

}  // namespace

void encode_record_header(const RecordHeader& header, const FileName& file, std::uint64_t offset,
                          char* into) {
  put_u32(into + kPayloadCrcAt, header.payload_crc);
  put_u32(into + kSizeAt, header.payload_size);
  put_u32(into + kOffsetAt, static_cast<std::uint32_t>(offset / kRecordAlignment));
  put_u32(into + kFileAt, file.number);
  put_u32(into + kTypeAt, static_cast<std::uint32_t>(header.type));
  put_u32(into + kCrcAt, header_crc(into, file));
}

bool decode_record_header(const char* bytes, const FileName& file, std::uint64_t offset,
                          RecordHeader* header) {
  // Cheap first: this is asked for every eighth byte of a damaged stretch.
  if (get_u32(bytes + kOffsetAt) != static_cast<std::uint32_t>(offset / kRecordAlignment) ||
      get_u32(bytes + kFileAt) != file.number ||
      get_u32(bytes + kCrcAt) != header_crc(bytes, file)) {
    return false;
  }
  const std::uint32_t type = get_u32(bytes + kTypeAt);
  header->payload_crc = get_u32(bytes + kPayloadCrcAt);
  header->payload_size = get_u32(bytes + kSizeAt);
  header->type = static_cast<RecordType>(type);
  return type >= static_cast<std::uint32_t>(RecordType::kFileHeader) &&
         type <= static_cast<std::uint32_t>(RecordType::kClock) &&
         header->payload_size <= kRecordPayloadMax;
}

std::uint32_t payload_crc(std::string_view bytes, std::uint32_t crc) {
  return crc32c(crc, bytes.data(), bytes.size());
}

const char* first_release_reading(std::uint32_t format) {
  constexpr std::array kReleases{"0.1.0", "0.3.0", "0.3.0", "0.4.0", "0.5.0", "0.5.0"};
  static_assert(kReleases.size() == kFormatVersion);
  return kReleases.at(format - kFirstFormat);
}

std::string encode_file_header(FileKind kind, std::uint32_t version) {
  std::string payload(magic(kind));
  payload.resize(kMagicBytes + 4);
  put_u32(payload.data() + kMagicBytes, version);
  return payload;
}

FileHeaderCheck check_file_header(std::string_view payload, FileKind kind, std::uint32_t* version) {
  if (payload.size() < kMagicBytes + 4 || payload.substr(0, kMagicBytes) != magic(kind)) {
    return FileHeaderCheck::kNotOurs;
  }
  *version = get_u32(payload.data() + kMagicBytes);
  return *version > kFormatVersion ? FileHeaderCheck::kNewer : FileHeaderCheck::kGood;
}

}  // namespace leveret::queue::store
