#include "queue/store/records/message_record.h"

#include <array>

#include "queue/store/records/record.h"

namespace leveret::queue::store {
namespace {

// u64 published, i64 expiration, u32 targets, u32 settles, u32 image size, u8 flags, u8 priority,
// u16 zero
constexpr std::size_t kFixedBytes = 8 + 8 + 4 + 4 + 4 + 4;
constexpr std::size_t kTargetBytes = 8 + 8 + 4;
constexpr std::size_t kSettleBytes = 8 + 8;
constexpr std::size_t kReferenceBytes = 4 + 4 + 4;

// In the word that has a target's delivery count.
constexpr std::uint32_t kDelivered = 1u << 31;

constexpr std::uint32_t kPersistentFlag = 1;
constexpr std::uint32_t kRewrittenFlag = 2;
constexpr std::uint32_t kTransientFlag = 4;
constexpr std::uint32_t kSharedFlag = 8;
constexpr std::uint32_t kChainFlag = 16;
constexpr std::uint32_t kChainFirstFlag = 32;
constexpr std::uint32_t kChainLastFlag = 64;

}  // namespace

std::uint32_t page_record_bytes(const Message& message) {
  return static_cast<std::uint32_t>(
      record_bytes(kFixedBytes + kTargetBytes + message.image_size()));
}

void append_message_record_start(const MessageRecordInfo& info, const Message& message,
                                 const std::vector<MessageTarget>& targets,
                                 const std::vector<QueueSeq>& settles, std::string* into) {
  const std::size_t begin = into->size();
  into->resize(begin + kFixedBytes + targets.size() * kTargetBytes + settles.size() * kSettleBytes);
  char* at = into->data() + begin;
  put_u64(at, static_cast<std::uint64_t>(info.published_wall_ms));
  put_u64(at + 8, static_cast<std::uint64_t>(message.expiration_ms()));
  put_u32(at + 16, static_cast<std::uint32_t>(targets.size()));
  put_u32(at + 20, static_cast<std::uint32_t>(settles.size()));
  put_u32(at + 24, static_cast<std::uint32_t>(message.image_size()));
  std::uint32_t flags = message.persistent() ? kPersistentFlag : 0;
  if (info.rewritten) flags |= kRewrittenFlag;
  if (info.transient) flags |= kTransientFlag;
  if (info.chain) {
    flags |= kChainFlag | (info.chain->is_first ? kChainFirstFlag : 0) |
             (info.chain->is_last ? kChainLastFlag : 0);
  }
  put_u32(at + 28, flags | std::uint32_t{message.priority()} << 8);
  at += kFixedBytes;
  for (const MessageTarget& target : targets) {
    put_u64(at, target.place.queue);
    put_u64(at + 8, target.place.seq);
    put_u32(at + 16, target.delivery_count | (target.delivered ? kDelivered : 0));
    at += kTargetBytes;
  }
  for (const QueueSeq& settle : settles) {
    put_u64(at, settle.queue);
    put_u64(at + 8, settle.seq);
    at += kSettleBytes;
  }
  if (!info.shared) return;
  put_u32(into->data() + begin + 28, get_u32(into->data() + begin + 28) | kSharedFlag);
  std::array<char, kReferenceBytes> reference;
  put_u32(reference.data(), info.shared->place.segment);
  put_u32(reference.data() + 4, info.shared->place.offset);
  put_u32(reference.data() + 8, info.shared->bytes);
  const std::size_t image_at = into->size();
  into->append(reference.data(), reference.size());
  if (!info.shared->has_same_image)
    into->append(message.before_body()).append(message.after_body());
  put_u32(into->data() + begin + 24, static_cast<std::uint32_t>(into->size() - image_at));
}

bool parse_message_record(std::string_view payload, MessageRecord* record) {
  if (payload.size() < kFixedBytes) return false;
  const char* at = payload.data();
  record->info.published_wall_ms = static_cast<std::int64_t>(get_u64(at));
  record->expiration_ms = static_cast<std::int64_t>(get_u64(at + 8));
  const std::uint64_t targets = get_u32(at + 16);
  const std::uint64_t settles = get_u32(at + 20);
  const std::uint64_t image = get_u32(at + 24);
  const std::uint32_t flags = get_u32(at + 28);
  if (kFixedBytes + targets * kTargetBytes + settles * kSettleBytes + image != payload.size()) {
    return false;
  }
  record->persistent = (flags & kPersistentFlag) != 0;
  record->info.rewritten = (flags & kRewrittenFlag) != 0;
  record->info.transient = (flags & kTransientFlag) != 0;
  record->info.chain.reset();
  if ((flags & kChainFlag) != 0)
    record->info.chain = {(flags & kChainFirstFlag) != 0, (flags & kChainLastFlag) != 0};
  record->priority = static_cast<std::uint8_t>(flags >> 8);
  at += kFixedBytes;
  record->targets.clear();
  for (std::uint64_t i = 0; i < targets; ++i, at += kTargetBytes) {
    const std::uint32_t count = get_u32(at + 16);
    record->targets.push_back(
        {{get_u64(at), get_u64(at + 8)}, count & ~kDelivered, (count & kDelivered) != 0});
  }
  record->settles.clear();
  for (std::uint64_t i = 0; i < settles; ++i, at += kSettleBytes) {
    record->settles.push_back({get_u64(at), get_u64(at + 8)});
  }
  record->image = payload.substr(payload.size() - image);
  record->info.shared.reset();
  if ((flags & kSharedFlag) == 0) return true;
  if (image < kReferenceBytes) return false;
  record->image.remove_prefix(kReferenceBytes);
  record->info.shared = BodyRecord{
      {get_u32(at), get_u32(at + 4)}, get_u32(at + 8) & INT32_MAX, record->image.empty()};
  return true;
}

MessageRef restore_message(const MessageRecord& record, std::uint64_t source) {
  if (record.info.shared) return nullptr;
  return Message::restore(record.image, record.persistent, record.priority, record.expiration_ms,
                          source);
}

}  // namespace leveret::queue::store
