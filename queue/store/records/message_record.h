#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/ids.h"
#include "queue/message/message.h"

// Payload of a kMessage record: one message and all queues it went to, so that a crash leaves it in
// all of them or in none.
namespace leveret::queue::store {

// Names a durable queue for as long as its messages may stand anywhere in the store; never reused.
using StoreId = std::uint64_t;

struct QueueSeq {
  StoreId queue = 0;
  std::uint64_t seq = 0;

  friend auto operator<=>(const QueueSeq&, const QueueSeq&) = default;
};

// One queue that holds the message.
struct MessageTarget {
  QueueSeq place;
  std::uint32_t delivery_count = 0;
  bool delivered = false;  // perhaps
};

// The size of a page's record that has the image itself.
std::uint32_t page_record_bytes(const Message& message);

// The position of a record among the consecutive records of one commit. The last has the acks.
struct ChainLink {
  bool is_first = true;
  bool is_last = true;
};

struct MessageRecordInfo {
  std::int64_t published_wall_ms = 0;
  // It stands elsewhere in the store already and is written once more; this one counts.
  bool rewritten = false;
  // In a page: the message must not survive a restart.
  bool transient = false;
  // In a page: the record has this instead of the image, or instead of the body.
  std::optional<BodyRecord> shared = std::nullopt;
  // In the journal: the record counts only together with the others of its commit.
  std::optional<ChainLink> chain = std::nullopt;
};

// Everything before the message's image. With `info.shared`, that is the complete payload.
void append_message_record_start(const MessageRecordInfo& info, const Message& message,
                                 const std::vector<MessageTarget>& targets,
                                 const std::vector<QueueSeq>& settles, std::string* into);

struct MessageRecord {
  MessageRecordInfo info;
  bool persistent = false;
  std::uint8_t priority = 0;
  std::int64_t expiration_ms = -1;
  std::vector<MessageTarget> targets;
  std::vector<QueueSeq> settles;  // messages that this one takes the place of
  std::string_view image;         // Message::image(), without what `info.shared` has
};
// Whether the record can belong to a page. In a journal file, each seq has one such record at most.
inline bool is_page_record(const MessageRecord& record) {
  return record.targets.size() == 1 && !record.info.rewritten;
}
// False: not such a payload.
bool parse_message_record(std::string_view payload, MessageRecord* record);
// Null: the image is none. `source`: see Message::restore().
MessageRef restore_message(const MessageRecord& record, std::uint64_t source = 0);

}  // namespace leveret::queue::store
