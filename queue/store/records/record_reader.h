#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "queue/store/disk/disk.h"
#include "queue/store/records/record.h"

namespace leveret::queue::store {

// Bytes of a file that hold no sound record.
struct Damage {
  std::string file;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
  std::string what;  // "checksum does not match", or the disk's error
};

// Reads the records of a stretch of one file. A record that fails its checksum is passed over and
// reported; reading goes on at the next sound one, wherever that begins.
class RecordReader {
 public:
  // Reads [begin, end) of the file, `begin` being a multiple of 8.
  RecordReader(File& file, const FileName& name, std::uint64_t begin, std::uint64_t end,
               std::function<void(const Damage&)> on_damage);

  // The search for a record behind a gap ends at this offset; see File::unwritten_from().
  void set_unwritten_from(std::uint64_t offset) { unwritten_from_ = offset; }
  // The stretch ends after so many unreadable blocks, each of which may take the disk seconds.
  // With 0, a failed read is not even repeated in blocks.
  void give_up_after(std::uint64_t blocks) { give_up_after_ = blocks; }

  struct Record {
    RecordType type;
    std::uint64_t offset;
    std::string_view payload;  // valid until the next call
    std::string_view padding;  // up to the next record; zeros if all is well
  };
  // Empty: there are no more. Zeros up to the end are space that was never written.
  std::optional<Record> next();

  // Behind the last record that next() returned.
  std::uint64_t sound_end() const { return sound_end_; }
  // After the last next(): bytes behind sound_end() that are neither zero nor a record. They were
  // not reported.
  std::uint64_t tail_bytes() const { return tail_bytes_; }
  // The disk did not give some bytes. They are reported like damage, but may be intact.
  const DiskFailure& read_failure() const { return failure_; }

 private:
  // At least `bytes` from `offset` on in the window; false at the end of the stretch.
  bool fill(std::uint64_t offset, std::uint64_t bytes);
  // As File::read_at(), but blocks that the disk does not give are no obstacle.
  std::size_t read(std::uint64_t offset, std::span<char> into);
  void report_damage();
  const char* at(std::uint64_t offset) const { return window_.get() + (offset - window_begin_); }
  // Where the next header that is sound begins; end_ if there is none.
  std::uint64_t find_header(std::uint64_t from, bool* all_zero);

  File& file_;
  const FileName name_;
  const FileName original_name_ = name_.original();
  const std::uint64_t end_;
  std::function<void(const Damage&)> on_damage_;
  std::unique_ptr<char[]> window_;  // of the file; a string would be zeroed before each read
  std::uint64_t window_room_ = 0;
  std::uint64_t window_begin_ = 0;
  std::uint64_t window_bytes_ = 0;
  std::uint64_t offset_;
  std::uint64_t sound_end_;
  std::uint64_t unwritten_from_ = UINT64_MAX;
  // Damage that is only reported once a sound record follows.
  std::uint64_t damage_begin_ = 0;
  std::uint64_t damage_bytes_ = 0;
  std::uint64_t tail_bytes_ = 0;
  DiskFailure failure_;
  std::uint64_t unreadable_end_ = 0;  // of the last block that the disk did not give
  std::uint64_t unreadable_blocks_ = 0;
  std::uint64_t give_up_after_ = UINT64_MAX;
};

}  // namespace leveret::queue::store
