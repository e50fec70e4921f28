#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "protocol/mqtt/in_flight.h"
#include "protocol/mqtt/packets.h"
#include "queue/containers/ring.h"
#include "server/core/clients/consume/client_consumers.h"
#include "server/frontends/mqtt/delivery.h"
#include "server/frontends/mqtt/publish_writer.h"
#include "server/frontends/mqtt/retained_feed.h"
#include "server/frontends/mqtt/sent_copies.h"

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
// Messages of RetainedFeed and SentCopies are inserted between those of the session's queue. Their
// deliveries have no seq and no tag.
//
// Lifetime: a member of its connection, and used on that loop.
class Outbound {
 public:
  explicit Outbound(MqttConnection& connection) : connection_(connection) {}

  // Takes the notes of the loaded ledger. It comes before restore().
  void restore_notes();
  // An earlier connection has begun to send this message of the session's queue with QoS 2.
  void restore(std::uint16_t packet_id, MessageSeq message, MessageSeq marker);
  // CONNACK has been written.
  void start();
  // The session's queue has a new consumer, which is not paused.
  void note_new_consumer() { is_paused_ = false; }

  // Creates the feed if there is none. It is valid until the next flush().
  RetainedFeed& retained_feed();
  void cancel_retained(const std::string& filter) {
    if (feed_) feed_->remove(filter);
  }
  // The deliveries that are not admitted yet.
  const queue::Ring<Delivery>& waiting() const { return waiting_; }

  Receiver::Taken deliver(const QueueId& queue, const queue::Effect& effect);
  void take_shared(const DeliverMail& mail);
  // PUBACK, PUBREC or PUBCOMP. One that fits no delivery is ignored.
  void on_ack(protocol::mqtt::PacketType type, const protocol::mqtt::Ack& ack);

  void settle_finished();
  // Before the connection writes: settles what is finished, and sends what has waited.
  void flush(bool is_output_full);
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
  // False: it waits for the auth service.
  bool try_match(Delivery& delivery, Match* match);
  bool has_quota() const;
  bool take_packet_id(Delivery& delivery, bool may_publish);
  void send(const Delivery& delivery);
  // Returns the number of the next sync, which flush() requests. 0: the session needs none.
  std::uint64_t need_sync();
  PermissionRetry await_permission();
  void on_pubrec(const protocol::mqtt::Ack& ack);
  void take_acked(std::uint64_t tag);
  // PUBREL follows the next sync.
  void begin_release(std::uint16_t packet_id);
  // Forgets the packet id, and removes its marker and its copy.
  void finish(std::uint16_t packet_id);
  // The client does not get the message. With kWanted, it exceeds the client's packet size.
  void drop(const Delivery& delivery, Match match);
  bool is_over_quota() const;
  void pause_session(bool paused);

  // For shared subscriptions, in outbound_shared.cc.

  void move_to_session(const Delivery& delivery);
  void pass_on(const Delivery& delivery, bool may_drop);
  void review_group_pause();

  // For inserted messages, in outbound_inserted.cc.

  // Admits those that are due. False: one of them has to wait, and so does the rest of waiting_.
  bool admit_inserted(bool is_output_full);
  // These two return false if the message has to wait.
  bool admit_retained(const queue::MessageRef& message);
  bool admit_copy(const SentCopies::Copy& copy);
  // Whether all earlier messages of the session's queue have been admitted.
  bool has_reached(const QueuePosition& position);
  void flush_later();
  void send_inserted(const Delivery& delivery);
  // These two require a ledger.
  SentCopies& copies();
  void copy_if_expiring(const Delivery& delivery);
  bool has_unsent_copies() const { return copies_ && !copies_->unsent().empty(); }

  MqttConnection& connection_;
  PublishWriter writer_;
  protocol::mqtt::InFlight in_flight_;
  queue::Ring<Delivery> waiting_;
  queue::Ring<Delivery> admitted_;
  std::unique_ptr<RetainedFeed> feed_;
  std::unique_ptr<SentCopies> copies_;
  queue::Ring<Release> releases_;
  std::map<MessageSeq, std::uint16_t> reserved_;  // packet ids that await their message
  ClientConsumers::Entries finished_;             // not yet acknowledged to their queues
  std::uint64_t syncs_requested_ = 0;
  std::uint64_t syncs_done_ = 0;
  bool needs_sync_ = false;
  std::uint8_t retry_ms_ = 1;  // for flush_later()
  bool has_timer_ = false;
  bool is_direct_ = false;  // CONNACK is written, and nothing has to be sent before waiting_
  bool is_paused_ = false;
  bool awaits_permission_ = false;
  bool has_moved_ = false;  // a message into the session's queue, since the last flush()
  bool groups_paused_ = false;
};

}  // namespace leveret::server::mqtt
