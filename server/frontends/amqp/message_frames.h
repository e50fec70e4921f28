#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "protocol/amqp_error.h"
#include "protocol/base/ids.h"
#include "protocol/limits.h"
#include "protocol/whole_publish.h"
#include "queue/message/message.h"
#include "server/runtime/net/output_queue.h"

namespace leveret::server {

struct DeliverStart {
  std::string_view consumer_tag;
  std::uint64_t delivery_tag = 0;
  bool redelivered = false;
};

// basic.deliver with its content. A message whose body fits one frame is copied as it lies in
// memory and gets its channel patched in.
void write_message_frames(OutputQueue& output, std::uint32_t frame_max, ChannelId channel,
                          const queue::MessageRef& message, const DeliverStart& start);

// A delivery out of the frames of a publish, without a message in between. For bodies that are not
// worth borrowing and fit the receiver's frames: see may_relay_frames().
void write_relayed_frames(OutputQueue& output, ChannelId channel,
                          const protocol::WholePublish& publish, const DeliverStart& start);
inline bool may_relay_frames(const protocol::WholePublish& publish, std::uint32_t frame_max) {
  return publish.body.size() < OutputQueue::kBorrowFrom &&
         std::max(publish.body.size(), publish.header_size) <= frame_max - protocol::kFrameOverhead;
}

// Undoes write_relayed_frames() for the delivery at the start of *frames, and removes it from
// there.
queue::MessageRef read_relayed_frames(std::string_view* frames);

// Header and body frames alone, behind basic.get-ok or basic.return.
void write_content_frames(OutputQueue& output, std::uint32_t frame_max, ChannelId channel,
                          const queue::MessageRef& message);

}  // namespace leveret::server
