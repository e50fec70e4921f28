#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include <boost/endian/conversion.hpp>

#include "queue/store/disk/file_name.h"

// The frame that every record in every file of the store has. LOG_FORMAT.md draws the bytes.
namespace leveret::queue::store {

enum class RecordType : std::uint8_t {
  kFileHeader = 1,    // first in every file: magic and format version
  kMessage = 2,       // a message and the queues that hold it; see message_record.h
  kSettle = 3,        // messages that are gone; see record_batch.h
  kMark = 4,          // up to where a queue may have delivered
  kState = 5,         // state files: where replay begins
  kQueueState = 6,    // state files: queues and their pages
  kEnd = 7,           // state files: complete
  kSynced = 8,        // up to where the journal was on stable storage; see record_batch.h
  kClosed = 9,        // where an earlier journal file ends; the same
  kFiller = 10,       // journal: nothing, where a power cut left a hole
  kSaved = 11,        // journal: a saved state that is complete
  kSettleAhead = 12,  // as kSettle, by a loop that is not the queue's; that will say so, too
  kChunk = 13,        // segments of streams; see queue/stream/chunk.h
  kEntry = 14,        // the log of a replica; see server/ha/replication/README.md
  kClock = 15,        // journal: the offset of the StoreClock
};

inline constexpr std::size_t kRecordAlignment = 8;
inline constexpr std::size_t kRecordHeaderBytes = 24;
// Larger ones are not written: a message at its limit of 512 MiB, its properties and its queues.
inline constexpr std::uint32_t kRecordPayloadMax = 768u << 20;

inline std::uint64_t record_bytes(std::uint64_t payload) {
  return (kRecordHeaderBytes + payload + kRecordAlignment - 1) / kRecordAlignment *
         kRecordAlignment;
}

struct RecordHeader {
  std::uint32_t payload_crc = 0;
  std::uint32_t payload_size = 0;
  RecordType type = RecordType::kFileHeader;
};

// Writes the 24 bytes of the header of a record at `offset` of the file.
void encode_record_header(const RecordHeader& header, const FileName& file, std::uint64_t offset,
                          char* into);
// False: these bytes are no header of a record at `offset` of this file.
bool decode_record_header(const char* bytes, const FileName& file, std::uint64_t offset,
                          RecordHeader* header);
// Checksum of a payload; `crc` continues one.
std::uint32_t payload_crc(std::string_view bytes, std::uint32_t crc = 0);

// The file header record's payload: "LEVERETJ", "LEVERETS" or "LEVERETM", u32 format version.
// A saved state has the lowest version that describes the store. All other files have version 1,
// except for journal files from kTrailerFormat on.
inline constexpr std::uint32_t kFirstFormat = 1;
inline constexpr std::uint32_t kCompactFormat = 2;  // adds shared images and lists of seqs
inline constexpr std::uint32_t kTrailerFormat = 3;  // adds Message::trailer()
// Adds shared bodies, returns of messages in pages, and the offset of the clock.
inline constexpr std::uint32_t kSharedBodyFormat = 4;
// Also adds pages that lie in journal files.
inline constexpr std::uint32_t kJournalPageFormat = kSharedBodyFormat;
// Also keeps older releases from definitions with rules that they would ignore or drop.
inline constexpr std::uint32_t kRuleFormat = kSharedBodyFormat;
// The same for rules with &, hexadecimal numbers or more UTC offsets. No record changes.
inline constexpr std::uint32_t kMaskRuleFormat = 5;
// Adds pages of kept dead letters, which older releases would take for ready messages.
inline constexpr std::uint32_t kDeadPageFormat = 6;
// The newest that this release reads.
inline constexpr std::uint32_t kFormatVersion = kDeadPageFormat;
// The first release that reads the format. REQUIRES: this release knows it.
const char* first_release_reading(std::uint32_t format);
std::string encode_file_header(FileKind kind, std::uint32_t version = kFirstFormat);
enum class FileHeaderCheck : std::uint8_t { kGood, kNotOurs, kNewer };
FileHeaderCheck check_file_header(std::string_view payload, FileKind kind, std::uint32_t* version);

// Numbers are little-endian.
inline void put_u32(char* at, std::uint32_t value) {
  boost::endian::store_little_u32(reinterpret_cast<unsigned char*>(at), value);
}
inline void put_u64(char* at, std::uint64_t value) {
  boost::endian::store_little_u64(reinterpret_cast<unsigned char*>(at), value);
}
inline std::uint32_t get_u32(const char* at) {
  return boost::endian::load_little_u32(reinterpret_cast<const unsigned char*>(at));
}
inline std::uint64_t get_u64(const char* at) {
  return boost::endian::load_little_u64(reinterpret_cast<const unsigned char*>(at));
}

}  // namespace leveret::queue::store
