#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "queue/store/disk/disk.h"
#include "queue/store/disk/file_name.h"
#include "queue/store/records/message_record.h"

namespace leveret::queue::store {

// As restore_message(), for a record of a segment that has its own image. The message shares its
// body with others that were read from there, and later pages can refer to that record.
MessageRef restore_from_segment(const MessageRecord& record, const FileName& file,
                                std::uint64_t offset);

// Makes messages of the records of pages, and follows their references to shared images. It keeps
// the last file open. Used by one thread; it blocks.
class ImageReader {
 public:
  // Returns the name of the segment with that number, or nothing if the file is missing.
  using FindSegment = std::function<std::optional<FileName>(std::uint32_t)>;

  ImageReader(Disk& disk, FindSegment find) : disk_(disk), find_(std::move(find)) {}

  // As restore_message(). An error is always about the record that `record.info.shared` names.
  DiskResult<MessageRef> restore(const MessageRecord& record);

 private:
  DiskFailure open(std::uint32_t segment);

  Disk& disk_;
  const FindSegment find_;
  std::unique_ptr<File> file_;
  FileName name_;
  std::uint64_t size_ = 0;
  MessageRecord original_;
};

}  // namespace leveret::queue::store
