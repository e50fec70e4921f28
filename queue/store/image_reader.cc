#include "queue/store/image_reader.h"

#include <algorithm>
#include <cerrno>

#include "queue/store/record_reader.h"

namespace leveret::queue::store {

DiskFailure ImageReader::open(std::uint32_t segment) {
  if (file_ && name_.number == segment) return std::nullopt;
  file_.reset();
  const std::optional<FileName> name = find_(segment);
  if (!name) return DiskError(ENOENT, "the file is missing");
  auto file = disk_.open(name->text(), Disk::OpenMode::kRead);
  const auto size = file ? (*file)->size() : file.error();
  if (!size) return size.error();
  file_ = std::move(*file);
  name_ = *name;
  size_ = *size;
  return std::nullopt;
}

DiskResult<MessageRef> ImageReader::restore(const MessageRecord& record) {
  if (!record.info.shared) return restore_message(record);
  const auto [place, bytes] = *record.info.shared;
  if (auto error = open(place.segment)) return *error;
  const std::uint64_t begin = std::min<std::uint64_t>(place.offset, size_);
  RecordReader reader(*file_, name_, begin, std::min(begin + bytes, size_), [](const Damage&) {});
  const auto found = reader.next();
  if (found && found->offset == place.offset && found->type == RecordType::kMessage &&
      parse_message_record(found->payload, &original_)) {
    if (MessageRef message = restore_message(original_)) return message;
  }
  return reader.read_failure().value_or(DiskError(EIO, "checksum does not match"));
}

}  // namespace leveret::queue::store
