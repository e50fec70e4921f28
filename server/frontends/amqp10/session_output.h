#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/core/counters/client_memory.h"
#include "server/frontends/amqp10/link.h"

namespace leveret::server::amqp10 {

// The deliveries of one session. It numbers them, cuts them into frames, and keeps what the
// client's session window has no room for. It is a member of its session, and used on that loop.
class SessionOutput {
 public:
  SessionOutput(Session& session, std::uint32_t window) : session_(session), window_(window) {}

  std::uint32_t next_transfer_id() const { return next_transfer_id_; }
  // In frames.
  std::uint32_t window() const { return window_; }
  // False: senders should stop, because their deliveries would only pile up here.
  bool has_room() const { return window_ > waiting_.size() && waiting_bytes() < kHeldBytesMax; }
  // The memory of what waits.
  std::uint64_t waiting_bytes() const { return memory_.bytes(); }

  void send(OutgoingLink& link, const OutgoingDelivery& delivery);
  void send_flow(OutgoingLink& link, const wire::Flow& flow);
  // Takes the window from the client's flow, and sends what has waited for it.
  void update_window(const wire::Flow& flow);
  // Sends a delivery with `is_held`, unless it was dropped. No queue may be in a command.
  void release(std::uint64_t tag);
  // Lets the consumers go on if there is room.
  void resume_consumers();
  void drop_waiting(OutgoingLink& link);

  // The range of tags that covers the unsettled deliveries with these ids. Empty: there are none.
  std::optional<std::pair<std::uint64_t, std::uint64_t>> tags_of(std::uint32_t first,
                                                                 std::uint32_t last) const;

 private:
  static constexpr std::uint64_t kHeldBytesMax = std::uint64_t{1} << 20;

  // A delivery, or a flow that must not overtake one.
  struct Waiting {
    OutgoingLink* link = nullptr;
    std::optional<wire::Flow> flow;
    OutgoingDelivery delivery;
    queue::MessageRef owner;
    AutoAcked auto_acked;
    std::string copied;
    std::vector<std::string_view> pieces;
    std::size_t sent_bytes = 0;
    std::size_t memory = 0;
    bool is_reply = false;  // no queue can hold such entries back
  };
  // From this delivery on, ids and tags advance together. A dropped delivery has a tag but no id.
  struct Run {
    std::uint64_t id = 0;
    std::uint64_t tag = 0;
  };

  // Writes frames from *sent_bytes on, while the window has room. True: the delivery is complete.
  bool write_frames(const OutgoingLink& link, const OutgoingDelivery& delivery,
                    std::size_t* sent_bytes);
  void number(const OutgoingDelivery& delivery);
  void keep(OutgoingLink& link, const OutgoingDelivery& delivery, std::size_t sent_bytes);
  void send_waiting();
  void count(Waiting& entry);
  void uncount(const Waiting& entry);
  void pause_consumer(const OutgoingLink& link);

  Session& session_;
  std::list<Waiting> waiting_;  // behind a closed window or a held delivery
  std::vector<Run> runs_;
  std::vector<ConsumerKey> paused_;
  OutputShare memory_;
  std::uint64_t reply_bytes_ = 0;
  std::uint64_t next_delivery_id_ = 0;  // the wire has its low 32 bits
  std::uint32_t next_transfer_id_ = 0;
  std::uint32_t window_;
};

}  // namespace leveret::server::amqp10
