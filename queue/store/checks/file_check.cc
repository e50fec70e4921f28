#include "queue/store/checks/file_check.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "protocol/base/zeros.h"
#include "queue/store/queue_state.h"
#include "queue/store/records/message_record.h"
#include "queue/store/records/record.h"
#include "queue/store/records/record_batch.h"
#include "queue/store/saved_state.h"

namespace leveret::queue::store {
namespace {

constexpr std::uint64_t kCheckReportBytes = 1024 * 1024;

bool is_zero(std::string_view bytes) {
  return without_trailing_zeros(bytes).empty();
}

// What is in a record that passed its checksums.
class Contents {
 public:
  explicit Contents(FileKind kind) : kind_(kind) {}

  // "" or what is wrong.
  std::string problem(const RecordReader::Record& record) {
    const bool first = record.offset == 0;
    const bool ended = std::exchange(ended_, record.type == RecordType::kEnd);
    if (!first && raises_format(record)) return "";
    // A power cut has taken the header of a file that was being created, and kept a later record.
    if (first && kind_ == FileKind::kJournal && record.type == RecordType::kFiller) return "";
    if (first != (record.type == RecordType::kFileHeader)) {
      return first ? "the file header is missing" : "a second file header";
    }
    if (ended) return "a record after the end";
    if (!belongs(record.type)) return "a record of another kind of file";
    return sound(record.type, record.payload) ? "" : "cannot be understood";
  }
  bool ended() const { return ended_; }

 private:
  // See Journal::raise_format().
  bool raises_format(const RecordReader::Record& record) const {
    std::uint32_t version = 0;
    return kind_ == FileKind::kJournal && record.type == RecordType::kFileHeader &&
           check_file_header(record.payload, kind_, &version) == FileHeaderCheck::kGood &&
           version >= kTrailerFormat;
  }

  bool belongs(RecordType type) const {
    switch (type) {
      case RecordType::kFileHeader:
        return true;
      case RecordType::kMessage:
        return kind_ != FileKind::kState;
      case RecordType::kSettle:
      case RecordType::kSettleAhead:
      case RecordType::kMark:
      case RecordType::kSynced:
      case RecordType::kClosed:
      case RecordType::kFiller:
      case RecordType::kClock:
      case RecordType::kSaved:
        return kind_ == FileKind::kJournal;
      case RecordType::kChunk:
      case RecordType::kEntry:
        return false;
      case RecordType::kState:
      case RecordType::kQueueState:
      case RecordType::kEnd:
        return kind_ == FileKind::kState;
    }
    return false;
  }

  bool sound(RecordType type, std::string_view payload) {
    std::uint32_t version = 0;
    DeliveryMark mark;
    JournalPlace place;
    switch (type) {
      case RecordType::kFileHeader:
        return check_file_header(payload, kind_, &version) == FileHeaderCheck::kGood;
      case RecordType::kMessage:
        return parse_message_record(payload, &message_) &&
               (message_.info.shared ? kind_ == FileKind::kSegment
                                     : restore_message(message_) != nullptr) &&
               !message_.targets.empty() &&
               (kind_ == FileKind::kJournal ||
                (message_.targets.size() == 1 && message_.settles.empty()));
      case RecordType::kSettle:
      case RecordType::kSettleAhead:
        return parse_settles(payload, &settles_);
      case RecordType::kMark:
        return parse_mark(payload, &mark);
      case RecordType::kState:
        return payload.size() >= kStatePayloadBytes;
      case RecordType::kQueueState:
        states_.clear();
        return parse_queue_states(payload, &states_);
      case RecordType::kSynced:
      case RecordType::kClosed:
      case RecordType::kSaved:
        return parse_place(payload, &place);
      case RecordType::kClock:
        return parse_clock(payload).has_value();
      case RecordType::kChunk:
      case RecordType::kEntry:
      case RecordType::kFiller:
        return is_zero(payload);
      case RecordType::kEnd:
        return true;
    }
    return false;
  }

  const FileKind kind_;
  bool ended_ = false;
  MessageRecord message_;
  std::vector<SettleRun> settles_;
  std::vector<QueueState> states_;
};

// Shrinks the stretch to what is not zero in it; false: all of it is. What cannot be read is not.
bool trim_zeros(File& file, std::uint64_t* begin, std::uint64_t* end) {
  std::uint64_t first = *end;
  std::uint64_t last = *begin;
  std::array<char, 4096> block;
  for (std::uint64_t at = *begin; at < *end; at += block.size()) {
    const std::size_t size = std::min<std::uint64_t>(block.size(), *end - at);
    const auto got = file.read_at(at, {block.data(), size});
    if (got && is_zero({block.data(), *got})) continue;
    for (std::size_t i = 0; i < size; ++i) {
      if (got && (i >= *got || block[i] == '\0')) continue;
      first = std::min(first, at + i);
      last = at + i + 1;
    }
  }
  if (first >= last) return false;
  // The header of a torn record can begin with zeros. A start reports that record from its
  // beginning.
  if (first - *begin >= kRecordHeaderBytes) *begin = first;
  *end = last;
  return true;
}

}  // namespace

void check_file(Disk& disk, const FileName& name, const FileCheck& check) {
  const std::string text = name.text();
  const auto file = disk.open(text, Disk::OpenMode::kRead);
  if (!file) return check.on_damage({text, 0, 0, file.error().what});
  const auto size = (*file)->size();
  if (!size) return check.on_damage({text, 0, 0, size.error().what});

  Contents contents(name.original().kind);
  RecordReader reader(**file, name, 0, *size, check.on_damage);
  std::uint64_t reported = 0;
  while (const auto record = reader.next()) {
    const std::uint64_t without_padding = kRecordHeaderBytes + record->payload.size();
    const std::string problem = contents.problem(*record);
    if (!problem.empty()) {
      check.on_damage({text, record->offset, without_padding, problem});
    } else {
      check.on_record(*record);
    }
    if (!is_zero(record->padding)) {
      check.on_damage({text, record->offset + without_padding, record->padding.size(),
                       "bytes between two records are not zero"});
    }
    if (reader.sound_end() - reported >= kCheckReportBytes) {
      check.on_bytes(reader.sound_end() - reported);
      reported = reader.sound_end();
    }
  }
  check.on_bytes(*size - reported);

  std::uint64_t begin = reader.sound_end();
  std::uint64_t end = *size;
  const bool journal = name.original().kind == FileKind::kJournal;
  // Zeros behind the last record of a journal file are space that was allocated ahead.
  if (journal ? trim_zeros(**file, &begin, &end) : begin < end) {
    check.on_damage(
        {text, begin, end - begin,
         reader.read_failure() ? reader.read_failure()->what : "checksum does not match"});
  } else if (begin == 0 && !journal) {
    check.on_damage({text, 0, end, "the file header is missing"});
  } else if (name.kind == FileKind::kState && !contents.ended()) {
    check.on_damage({text, begin, 0, "the end is missing"});
  }
}

}  // namespace leveret::queue::store
