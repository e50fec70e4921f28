#include "queue/store/records/image_reader.h"

#include <algorithm>
#include <cerrno>

#include "queue/store/records/record_reader.h"

namespace leveret::queue::store {

MessageRef restore_from_segment(const MessageRecord& record, const FileName& file,
                                std::uint64_t offset) {
  // A reference would keep a whole journal file for one message.
  if (offset > UINT32_MAX || file.original().kind == FileKind::kJournal)
    return restore_message(record);
  MessageRef message =
      restore_message(record, file.salt ^ (std::uint64_t{file.number} << 32 | offset));
  if (message && message->body_owner().paged_at().place.segment == 0) {
    message->body_owner().set_paged_at(
        {{file.number, static_cast<std::uint32_t>(offset)}, page_record_bytes(*message), true});
  }
  return message;
}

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
  const ImagePlace place = record.info.shared->place;
  const std::uint64_t bytes = record.info.shared->bytes;
  if (auto error = open(place.segment)) return *error;
  const std::uint64_t begin = std::min<std::uint64_t>(place.offset, size_);
  RecordReader reader(*file_, name_, begin, std::min(begin + bytes, size_), [](const Damage&) {});
  reader.give_up_after(1);
  const auto found = reader.next();
  if (found && found->offset == place.offset && found->type == RecordType::kMessage &&
      parse_message_record(found->payload, &original_)) {
    MessageRef message = restore_from_segment(original_, name_, place.offset);
    if (message && !record.info.shared->has_same_image) {
      message = Message::restore_around(*message, record.image, record.persistent, record.priority,
                                        record.expiration_ms);
    }
    if (message) return message;
  }
  return reader.read_failure().value_or(DiskError(0, "checksum does not match"));
}

}  // namespace leveret::queue::store
