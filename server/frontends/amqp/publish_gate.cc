#include "server/frontends/amqp/publish_gate.h"

#include "protocol/limits.h"
#include "protocol/methods.h"

namespace leveret::server {
namespace {

// REQUIRES: the frame is complete, and has kMethodStartBytes.
bool prepares_consumer(std::string_view frame) {
  if (begins_with<protocol::QueueDeclare>(frame)) {
    // Publishers poll with passive declares. That flag follows a reserved field and the name.
    constexpr std::size_t kNameAt = kMethodStartBytes + 2;
    if (frame.size() <= kNameAt) return false;
    const std::size_t flags_at = kNameAt + 1 + static_cast<std::uint8_t>(frame[kNameAt]);
    return flags_at < frame.size() && (static_cast<std::uint8_t>(frame[flags_at]) & 1U) == 0;
  }
  return begins_with<protocol::ChannelOpen>(frame) || begins_with<protocol::BasicQos>(frame) ||
         begins_with<protocol::BasicConsume>(frame) || begins_with<protocol::BasicGet>(frame);
}

}  // namespace

bool find_consumer_method(std::string_view input, std::size_t* offset) {
  while (input.size() >= *offset + protocol::kFrameOverhead) {
    const std::size_t size =
        std::size_t{protocol::load_u32(input.data() + *offset + 3)} + protocol::kFrameOverhead;
    if (input.size() < *offset + size) break;
    if (size >= kMethodStartBytes && prepares_consumer(input.substr(*offset, size))) return true;
    *offset += size;
  }
  return false;
}

PublishThrottle::Verdict admit_frame(PublishThrottle& throttle, std::string_view input,
                                     GateChannel channel) {
  constexpr auto kPass = PublishThrottle::Verdict::kPass;
  if (begins_with<protocol::BasicPublish>(input)) {
    // On any other channel a publish is ignored or refused.
    return channel == GateChannel::kReady ? throttle.admit_message() : kPass;
  }
  if (channel == GateChannel::kClosed) return kPass;
  const auto type = static_cast<protocol::FrameType>(input[0]);
  // An incomplete frame passes, and comes here again when more of it has arrived.
  if (type == protocol::FrameType::kHeader) {
    // Type, channel, size; class, weight; then the size of the body.
    constexpr std::size_t kBodySizeAt = 11;
    if (input.size() < kBodySizeAt + sizeof(std::uint64_t)) return kPass;
    return throttle.admit_body_size(protocol::load_u64(input.data() + kBodySizeAt));
  }
  if (type != protocol::FrameType::kBody) return kPass;
  const std::size_t size = protocol::load_u32(input.data() + 3);
  return input.size() < size + protocol::kFrameOverhead ? kPass : throttle.admit_body_part(size);
}

}  // namespace leveret::server
