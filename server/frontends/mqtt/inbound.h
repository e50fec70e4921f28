#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "server/core/clients/outcome_queue.h"
#include "server/core/clients/publish/incoming_publish.h"
#include "server/frontends/mqtt/ledger.h"
#include "server/frontends/mqtt/message_mapping.h"

namespace leveret::server::mqtt {

class MqttConnection;

// The reason code that comes closest to an error of the client layer.
Reason reason_for(const protocol::AmqpError& error);

// Publishes the messages of one client, and acknowledges them once they are stored.
//
// Lifetime: owned by its connection, and used on that loop.
class Inbound {
 public:
  explicit Inbound(MqttConnection& connection);

  // These two return false if the packet has had no effect and must be handled again. The
  // connection's input is held until then. on_publish() may throw PermissionUnknown.
  bool on_publish(wire::Publish publish);
  bool on_pubrel(std::uint16_t id);
  // Takes only the topic alias, which later messages may use. False: the connection has ended.
  bool skip(wire::Publish publish) { return resolve_alias(&publish); }
  // A QoS 2 message of an earlier connection awaits its PUBREL.
  void restore(const Ledger::Restored& from) {
    unreleased_[from.packet_id] = {from.marker, true, from.must_retain};
  }
  // The ledger now belongs to another connection. No QoS 2 packet may follow.
  void leave_session() { unreleased_.clear(); }

  // One outcome of the publish with this number has come. The first failure is reported.
  void settle(std::uint64_t number, Reason reason);
  void write_acks();

  void report(ChannelState* state);
  // Adds what was counted since the last call to the totals of the exchange.
  void pass_on_counts() { incoming_.pass_on_counts(); }

 private:
  // A PUBACK, PUBREC or PUBCOMP.
  struct Answer {
    wire::PacketType type;
    wire::Ack ack;
  };
  struct Unreleased {
    MessageSeq marker;  // 0: it is not stored
    bool is_restored = false;
    bool must_retain = false;  // see Ledger::Restored
    std::uint64_t shrink_at =
        0;  // for a large or retained message: the number of its PUBREC in acks_
  };

  // False: the connection has ended.
  bool resolve_alias(wire::Publish* publish);
  // True: input is held, because the packet needs something that is not there yet.
  bool must_wait(const wire::Publish& publish);
  bool holds_for_acks();
  bool holds_for_retained(std::string_view topic);
  void refuse(const wire::Publish& publish, const protocol::AmqpError& error);
  // Returns what on_publish() returns.
  bool refuse_long_topic(const wire::Publish& publish);
  void drop_sys_message(const wire::Publish& publish);
  // `number`: the entry in acks_, or 0.
  void retain(const wire::Publish& publish, const queue::MessageRef& message, std::uint64_t number);
  Reason submit(const wire::Publish& publish, queue::MessageRef message, std::uint64_t number);
  // False: the id was not in use. Otherwise its removal is on its way to the disk.
  bool forget(std::uint16_t id);
  // The first entry of acks_ is a successful PUBREC for this id.
  void shrink_marker(std::uint16_t id);
  // Makes the entry wait until the ledger is stored, if there is one.
  void wait_for_ledger(std::uint64_t number);
  // False: the failure cannot be written yet, or not at all.
  bool prepare_failure(const Answer& entry);

  MqttConnection& connection_;
  IncomingPublish incoming_;
  OutcomeQueue<Answer> acks_;
  // QoS 2 messages between PUBLISH and PUBREL, by packet id.
  boost::unordered_flat_map<std::uint16_t, Unreleased> unreleased_;
  std::uint32_t unreleased_here_ = 0;  // those that this connection has published
  std::vector<std::string> aliases_;   // by alias, from 1; empty: not set
  std::string key_;
  std::string properties_;
  bool has_failed_ = false;
  bool has_logged_refusal_ = false;
};

}  // namespace leveret::server::mqtt
