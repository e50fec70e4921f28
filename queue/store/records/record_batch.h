#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <sys/uio.h>
#include <vector>

#include "queue/store/records/message_record.h"
#include "queue/store/records/record.h"

namespace leveret::queue::store {

// Messages of one queue with consecutive numbers.
struct SettleRun {
  QueueSeq first;
  std::uint32_t length = 0;
};

// What has changed about a message in the journal that a consumer has returned.
struct ReturnNote {
  QueueSeq place;
  std::uint32_t delivery_count = 0;
  std::optional<std::int64_t> retry_after_ms;  // from the time of the publish
};

// Up to where a queue may have delivered: messages above were not, the others perhaps.
struct DeliveryMark {
  StoreId queue = 0;
  std::uint64_t up_to = 0;  // queue::kEverything: those to come, too
};

// A place in a journal file. kSynced: everything before it, in this file and in earlier ones, was
// on stable storage when the record was written. kClosed: nothing comes behind it in that file.
// kSaved: `file` is the number of a saved state, both of whose copies are on stable storage.
struct JournalPlace {
  std::uint32_t file = 0;
  std::uint64_t offset = 0;

  auto operator<=>(const JournalPlace&) const = default;
};

// A reading of the StoreClock.
struct ClockNote {
  std::int64_t offset_ms = 0;  // from the wall clock
  std::int64_t time_ms = 0;    // 0: unknown
};
std::string encode_clock(const ClockNote& note);
std::optional<ClockNote> parse_clock(std::string_view payload);

bool parse_place(std::string_view payload, JournalPlace* place);
bool parse_settles(std::string_view payload, std::vector<SettleRun>* runs);
// `runs`: those of one kSettle record. Returns nothing for an ordinary settlement.
std::optional<ReturnNote> parse_return(const std::vector<SettleRun>& runs);
bool parse_mark(std::string_view payload, DeliveryMark* mark);

// Records on their way to one file, built before their place in it is known. Reused by its owner.
class RecordBatch {
 public:
  // Where a record begins in this batch; see record_offset().
  using Index = std::size_t;

  Index add_message(const MessageRecordInfo& info, const MessageRef& message,
                    const std::vector<MessageTarget>& targets,
                    const std::vector<QueueSeq>& settles);
  void add_settles(const std::vector<SettleRun>& runs, RecordType type = RecordType::kSettle);
  void add_return(const ReturnNote& note);
  void add_mark(const DeliveryMark& mark);
  // `type`: kSynced, kClosed or kSaved.
  void add_place(RecordType type, const JournalPlace& place);
  void add(RecordType type, std::string_view payload);

  bool empty() const { return records_.empty(); }
  std::uint64_t bytes() const { return bytes_; }
  std::size_t records() const { return records_.size(); }
  void clear();

  // Completes the headers for records from `offset` of `file` on. May be called again for another
  // place.
  void seal(const FileName& file, std::uint64_t offset);
  // What to write; valid until the batch changes.
  const std::vector<iovec>& parts();
  // Of a record, counted from the beginning of the batch.
  std::uint64_t record_offset(Index index) const { return records_[index].offset; }
  std::uint64_t record_size(Index index) const;

 private:
  struct Record {
    std::uint64_t offset;   // in the batch
    std::size_t header_at;  // in bytes_
    std::uint32_t payload_crc;
    std::uint32_t payload_size;
    RecordType type;
  };
  // A large body that is written from its message, behind bytes_ up to `after`.
  struct Large {
    std::size_t after;
    MessageRef message;
  };

  void begin(RecordType type);
  // `large`: if not null, the record continues with its body and the rest of its image.
  void end(const Message* large);

  std::string buffer_;
  std::vector<Record> records_;
  std::vector<Large> large_;
  std::vector<iovec> parts_;
  std::uint64_t bytes_ = 0;
};

}  // namespace leveret::queue::store
