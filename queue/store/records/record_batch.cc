#include "queue/store/records/record_batch.h"

#include <limits>

#include "protocol/base/assert.h"

namespace leveret::queue::store {
namespace {

// From here on the kernel copies an image out of its message instead of out of the batch.
constexpr std::size_t kLargeImage = 4 * 1024;
// A batch that was this large once gives its memory back.
constexpr std::size_t kKeepBytes = 1024 * 1024;

constexpr std::size_t kRunBytes = 8 + 8 + 4;

}  // namespace

void RecordBatch::begin(RecordType type) {
  records_.push_back({bytes_, buffer_.size(), 0, 0, type});
  buffer_.append(kRecordHeaderBytes, '\0');
}

void RecordBatch::end(const Message* large) {
  Record& record = records_.back();
  const std::size_t begin = record.header_at + kRecordHeaderBytes;
  std::uint32_t crc = payload_crc({buffer_.data() + begin, buffer_.size() - begin});
  std::uint64_t size = buffer_.size() - begin;
  if (large != nullptr) {
    crc = payload_crc(large->after_body(), payload_crc(large->body(), crc));
    size += large->body_size() + large->after_body().size();
    buffer_.append(large->after_body());
  }
  LEVERET_ASSERT(size <= kRecordPayloadMax);
  record.payload_crc = crc;
  record.payload_size = static_cast<std::uint32_t>(size);
  const std::uint64_t whole = record_bytes(size);
  buffer_.append(whole - kRecordHeaderBytes - size, '\0');
  bytes_ += whole;
}

RecordBatch::Index RecordBatch::add_message(const MessageRecordInfo& info,
                                            const MessageRef& message,
                                            const std::vector<MessageTarget>& targets,
                                            const std::vector<QueueSeq>& settles) {
  begin(RecordType::kMessage);
  append_message_record_start(info, *message, targets, settles, &buffer_);
  if (info.shared) {
    end(nullptr);
  } else if (message->image_size() < kLargeImage && !message->borrows_body()) {
    buffer_.append(message->before_body().data(), message->image_size());
    end(nullptr);
  } else {
    buffer_.append(message->before_body());
    large_.push_back({buffer_.size(), message});
    end(message.get());
  }
  return records_.size() - 1;
}

void RecordBatch::add_settles(const std::vector<SettleRun>& runs, RecordType type) {
  begin(type);
  const std::size_t at = buffer_.size();
  buffer_.resize(at + runs.size() * kRunBytes);
  char* into = buffer_.data() + at;
  for (const SettleRun& run : runs) {
    put_u64(into, run.first.queue);
    put_u64(into + 8, run.first.seq);
    put_u32(into + 16, run.length);
    into += kRunBytes;
  }
  end(nullptr);
}

// Older releases would take a new type of record for damage, but they skip runs of length 0.
void RecordBatch::add_return(const ReturnNote& note) {
  const auto retry = static_cast<std::uint64_t>(note.retry_after_ms.value_or(-1) + 1);
  add_settles({{note.place, 0}, {{note.delivery_count, retry}, 0}});
}

void RecordBatch::add_mark(const DeliveryMark& mark) {
  std::array<char, 16> payload;
  put_u64(payload.data(), mark.queue);
  put_u64(payload.data() + 8, mark.up_to);
  add(RecordType::kMark, {payload.data(), payload.size()});
}

void RecordBatch::add_place(RecordType type, const JournalPlace& place) {
  std::array<char, 16> payload{};
  put_u32(payload.data(), place.file);
  put_u64(payload.data() + 8, place.offset);
  add(type, {payload.data(), payload.size()});
}

void RecordBatch::add(RecordType type, std::string_view payload) {
  begin(type);
  buffer_.append(payload);
  end(nullptr);
}

void RecordBatch::clear() {
  records_.clear();
  large_.clear();
  parts_.clear();
  bytes_ = 0;
  if (buffer_.capacity() > kKeepBytes) {
    std::string().swap(buffer_);
    std::vector<Record>().swap(records_);
  } else {
    buffer_.clear();
  }
}

void RecordBatch::seal(const FileName& file, std::uint64_t offset) {
  for (const Record& record : records_) {
    encode_record_header({record.payload_crc, record.payload_size, record.type}, file,
                         offset + record.offset, buffer_.data() + record.header_at);
  }
}

const std::vector<iovec>& RecordBatch::parts() {
  parts_.clear();
  std::size_t at = 0;
  const auto add_bytes = [this](const char* begin, std::size_t size) {
    // iovec has no const; nobody writes through it.
    if (size > 0) parts_.push_back({const_cast<char*>(begin), size});
  };
  for (const Large& large : large_) {
    add_bytes(buffer_.data() + at, large.after - at);
    add_bytes(large.message->body().data(), large.message->body_size());
    at = large.after;
  }
  add_bytes(buffer_.data() + at, buffer_.size() - at);
  return parts_;
}

std::uint64_t RecordBatch::record_size(Index index) const {
  const std::uint64_t next = index + 1 < records_.size() ? records_[index + 1].offset : bytes_;
  return next - records_[index].offset;
}

bool parse_settles(std::string_view payload, std::vector<SettleRun>* runs) {
  if (payload.size() % kRunBytes != 0) return false;
  runs->clear();
  for (const char* at = payload.data(); at != payload.data() + payload.size(); at += kRunBytes) {
    runs->push_back({{get_u64(at), get_u64(at + 8)}, get_u32(at + 16)});
  }
  return true;
}

std::optional<ReturnNote> parse_return(const std::vector<SettleRun>& runs) {
  if (runs.size() != 2 || runs[0].length != 0 || runs[1].length != 0) return std::nullopt;
  const auto [count, retry] = runs[1].first;
  // Thousands of years. Sums of such times do not overflow.
  constexpr std::uint64_t kRetryMax = std::uint64_t{1} << 48;
  if (count > INT32_MAX || retry > kRetryMax) return std::nullopt;
  ReturnNote note{runs[0].first, static_cast<std::uint32_t>(count), std::nullopt};
  if (retry != 0) note.retry_after_ms = static_cast<std::int64_t>(retry - 1);
  return note;
}

std::string encode_clock(const ClockNote& note) {
  std::string payload(16, '\0');
  put_u64(payload.data(), static_cast<std::uint64_t>(note.offset_ms));
  put_u64(payload.data() + 8, static_cast<std::uint64_t>(note.time_ms));
  return payload;
}

std::optional<ClockNote> parse_clock(std::string_view payload) {
  if (payload.size() != 16) return std::nullopt;
  // Thousands of years. Sums of such times do not overflow.
  const auto is_valid = [](std::int64_t ms) { return ms / (std::int64_t{1} << 48) == 0; };
  const ClockNote note{static_cast<std::int64_t>(get_u64(payload.data())),
                       static_cast<std::int64_t>(get_u64(payload.data() + 8))};
  return is_valid(note.offset_ms) && is_valid(note.time_ms) ? std::optional(note) : std::nullopt;
}

bool parse_place(std::string_view payload, JournalPlace* place) {
  if (payload.size() != 16) return false;
  *place = {get_u32(payload.data()), get_u64(payload.data() + 8)};
  return true;
}

bool parse_mark(std::string_view payload, DeliveryMark* mark) {
  if (payload.size() != 16) return false;
  *mark = {get_u64(payload.data()), get_u64(payload.data() + 8)};
  return true;
}

}  // namespace leveret::queue::store
