#include "server/frontends/amqp/publish_gate.h"

#include "protocol/limits.h"
#include "protocol/methods.h"

namespace leveret::server {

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
