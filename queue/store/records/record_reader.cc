#include "queue/store/records/record_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace leveret::queue::store {
namespace {

// What was read is looked at twice, so it had better stay in the cache of the processor.
constexpr std::uint64_t kWindow = 256 * 1024;
// Where a read fails it is tried again in blocks of this size.
constexpr std::uint64_t kBlock = 4096;
// Each may take the disk seconds: beyond so many the rest counts as damaged.
constexpr std::uint64_t kUnreadableMax = 256;
// Stands for what could not be read: neither a record nor space that was never written.
constexpr char kUnreadableByte = '\xFF';

}  // namespace

RecordReader::RecordReader(File& file, const FileName& name, std::uint64_t begin, std::uint64_t end,
                           std::function<void(const Damage&)> on_damage)
    : file_(file),
      name_(name),
      end_(end),
      on_damage_(std::move(on_damage)),
      window_begin_(begin),
      offset_(begin),
      sound_end_(begin) {}

bool RecordReader::fill(std::uint64_t offset, std::uint64_t bytes) {
  const std::uint64_t window_end = window_begin_ + window_bytes_;
  if (offset >= window_begin_ && offset + bytes <= window_end) return true;
  if (offset + bytes > end_) return false;
  const std::uint64_t wanted = std::min(std::max(bytes, kWindow), end_ - offset);
  const bool overlaps = offset >= window_begin_ && offset < window_end;
  const std::uint64_t kept = overlaps ? window_end - offset : 0;
  // The room for a large record goes when the next one is small.
  if (wanted > window_room_ || (window_room_ > kWindow && wanted <= kWindow)) {
    auto fresh = std::make_unique_for_overwrite<char[]>(wanted);
    if (kept > 0) std::memcpy(fresh.get(), at(offset), kept);
    window_ = std::move(fresh);
    window_room_ = wanted;
  } else if (kept > 0) {
    std::memmove(window_.get(), at(offset), kept);
  }
  window_begin_ = offset;
  window_bytes_ = kept + read(offset + kept, {window_.get() + kept, wanted - kept});
  return window_bytes_ >= bytes;
}

std::size_t RecordReader::read(std::uint64_t offset, std::span<char> into) {
  std::size_t done = 0;
  if (failure_ && unreadable_blocks_ >= give_up_after_) return 0;
  if (unreadable_blocks_ < kUnreadableMax) {
    const auto got = file_.read_at(offset, into);
    if (got) return *got;
    if (give_up_after_ == 0) failure_ = got.error();
  }
  while (done < into.size() && unreadable_blocks_ < give_up_after_) {
    const std::uint64_t at = offset + done;
    const std::size_t size = std::min<std::uint64_t>(kBlock - at % kBlock, into.size() - done);
    const auto part = into.subspan(done, size);
    DiskResult<std::size_t> got = failure_.value_or(DiskError());
    if (unreadable_blocks_ < kUnreadableMax) got = file_.read_at(at, part);
    if (got && *got < size) return done + *got;
    if (!got) {
      ++unreadable_blocks_;
      if (!failure_) failure_ = got.error();
      unreadable_end_ = at + size;
      std::fill(part.begin(), part.end(), kUnreadableByte);
    }
    done += size;
  }
  return done;
}

void RecordReader::report_damage() {
  const bool unreadable = unreadable_end_ > damage_begin_;
  on_damage_({name_.text(), damage_begin_, damage_bytes_,
              unreadable ? failure_->what : "checksum does not match"});
  damage_bytes_ = 0;
}

std::uint64_t RecordReader::find_header(std::uint64_t from, bool* all_zero) {
  static constexpr char kZeros[4096] = {};
  *all_zero = true;
  RecordHeader header;
  for (std::uint64_t offset = from; offset + kRecordHeaderBytes <= end_;) {
    // A file system that has called a record unwritten is not believed.
    if (offset >= unwritten_from_ && sound_end_ <= unwritten_from_ && *all_zero) break;
    if (!fill(offset, kRecordHeaderBytes)) break;
    const std::uint64_t here = window_begin_ + window_bytes_ - offset;
    if (here >= sizeof(kZeros) && std::memcmp(at(offset), kZeros, sizeof(kZeros)) == 0) {
      offset += sizeof(kZeros) - kRecordHeaderBytes;
      continue;
    }
    if (decode_record_header(at(offset), original_name_, offset, &header)) return offset;
    if (std::memcmp(at(offset), kZeros, kRecordAlignment) != 0) *all_zero = false;
    offset += kRecordAlignment;
  }
  return end_;
}

std::optional<RecordReader::Record> RecordReader::next() {
  while (offset_ + kRecordHeaderBytes <= end_) {
    RecordHeader header;
    if (!fill(offset_, kRecordHeaderBytes)) break;
    if (!decode_record_header(at(offset_), original_name_, offset_, &header)) {
      bool all_zero = false;
      const std::uint64_t found = find_header(offset_, &all_zero);
      if (found == end_ && all_zero) {
        offset_ = end_;
        break;
      }
      if (damage_bytes_ == 0) damage_begin_ = offset_;
      damage_bytes_ = found - damage_begin_;
      offset_ = found;
      continue;
    }
    const std::uint64_t size = record_bytes(header.payload_size);
    const std::uint64_t without_padding = kRecordHeaderBytes + header.payload_size;
    const std::uint64_t present = std::min(size, end_ - offset_);
    const bool whole = without_padding <= present && fill(offset_, present);
    const std::string_view payload =
        whole ? std::string_view(at(offset_) + kRecordHeaderBytes, header.payload_size)
              : std::string_view();
    if (!whole || payload_crc(payload) != header.payload_crc) {
      if (damage_bytes_ == 0) damage_begin_ = offset_;
      // A record that reaches beyond the end was cut off; so was, perhaps, one whose payload is
      // wrong, and behind it may be anything.
      offset_ = whole ? std::min(offset_ + size, end_) : end_;
      damage_bytes_ = offset_ - damage_begin_;
      continue;
    }
    if (damage_bytes_ > 0) report_damage();
    const std::string_view padding(at(offset_) + without_padding, present - without_padding);
    const Record record{header.type, offset_, payload, padding};
    offset_ = std::min(offset_ + size, end_);
    sound_end_ = offset_;
    return record;
  }
  tail_bytes_ = damage_bytes_;
  return std::nullopt;
}

}  // namespace leveret::queue::store
