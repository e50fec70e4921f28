#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "protocol/mqtt/in_flight.h"
#include "protocol/mqtt/packets.h"
#include "queue/ring.h"
#include "server/core/clients/client_consumers.h"
#include "server/frontends/mqtt/delivery.h"
#include "server/frontends/mqtt/publish_writer.h"

namespace leveret::server::mqtt {

// Sends the messages of a session's queues to the client, in order, and settles them.
//
// A delivery is first admitted: it is matched, and gets a packet id within the client's quota. Then
// it is sent. Usually both happen at once. Otherwise it waits here until flush(). With QoS 2 in a
// stored session, two syncs make the exchange safe against a crash:
//
//   marker in the ledger, sync, PUBLISH
//   PUBREC, message removed from its queue, sync, PUBREL
//   PUBCOMP, marker removed
//
// Lifetime: a member of its connection, and used on that loop.
class Outbound {
 public:
  explicit Outbound(MqttConnection& connection) : connection_(connection) {}

  // An earlier connection has begun to send this message of the session's queue with QoS 2.
  void restore(std::uint16_t packet_id, MessageSeq message, MessageSeq marker);
  // CONNACK has been written.
  void start() { is_started_ = true; }
  // The session's queue has a new consumer, which is not paused.
  void note_new_consumer() { is_paused_ = false; }

  Receiver::Taken deliver(const QueueId& queue, const queue::Effect& effect);
  void take_shared(const DeliverMail& mail);
  // PUBACK, PUBREC or PUBCOMP. One that fits no delivery is ignored.
  void on_ack(protocol::mqtt::PacketType type, const protocol::mqtt::Ack& ack);

  // Before the connection writes: settles what is finished, and sends what has waited.
  void flush();
  // Gives all unfinished messages back. REQUIRES: the consumers are cancelled.
  void release(Connection::LoopSet* loops);

 private:
  using Step = protocol::mqtt::InFlight::Step;
  struct Release {
    std::uint16_t packet_id = 0;
    std::uint64_t sync = 0;
  };

  void accept(Delivery&& delivery);
  // False: it has to wait. `may_publish` is false in the middle of a queue's command.
  bool admit(Delivery& delivery, bool may_publish);
  bool take_packet_id(Delivery& delivery, bool may_publish);
  void send(const Delivery& delivery);
  // Returns the number of the next sync, which flush() requests. 0: the session needs none.
  std::uint64_t need_sync();
  PermissionRetry await_permission();
  void on_pubrec(const protocol::mqtt::Ack& ack);
  // Forgets the packet id, and removes its marker.
  void finish(std::uint16_t packet_id);
  // The client does not get the message. With kWanted, it exceeds the client's packet size.
  void drop(const Delivery& delivery, Match match);
  void settle_finished();
  bool is_over_quota() const;
  void pause_session(bool paused);

  // For shared subscriptions, in outbound_shared.cc.

  void move_to_session(const Delivery& delivery);
  void pass_on(const Delivery& delivery, bool may_drop);
  void review_group_pause();

  MqttConnection& connection_;
  PublishWriter writer_;
  protocol::mqtt::InFlight in_flight_;
  queue::Ring<Delivery> waiting_;
  std::size_t admitted_ = 0;  // the first so many of waiting_
  queue::Ring<Release> releases_;
  std::map<MessageSeq, std::uint16_t> reserved_;  // packet ids that await their message
  ClientConsumers::Entries finished_;             // not yet acknowledged to their queues
  std::uint64_t syncs_requested_ = 0;
  std::uint64_t syncs_done_ = 0;
  bool needs_sync_ = false;
  bool is_started_ = false;
  bool is_paused_ = false;
  bool awaits_permission_ = false;
  bool has_moved_ = false;  // a message into the session's queue, since the last flush()
  bool groups_paused_ = false;
};

}  // namespace leveret::server::mqtt
