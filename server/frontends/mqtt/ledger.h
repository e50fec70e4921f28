#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/field_table.h"
#include "server/core/clients/socket/socket_connection.h"
#include "server/frontends/mqtt/sessions/session_queue.h"

namespace leveret::server::mqtt {

// The stored packet ids of a session's unfinished QoS 2 exchanges. Each is a message in a hidden
// queue, called a marker and named by its seq. The connection consumes that queue, and removes a
// marker by acknowledging it.
//
//   received   The client's own message, with its packet id in a header. The publisher adds id()
//              to the message's queues, so one journal record holds both. Once that is stored,
//              a large or retained one is replaced by a message that has only the header.
//   sent       The packet id, and the seq of the message in the session's queue. While that queue
//              has the message, PUBLISH is repeated. Afterwards PUBREL is.
//   note       A field table of RetainedFeed or SentCopies. A release that knows no notes removes
//              them, because it finds no packet id.
//
// Lifetime: owned by its connection, and used on that loop, which is also the queue's.
class Ledger final : private Receiver {
 public:
  struct Restored {
    MessageSeq marker;
    std::uint16_t packet_id = 0;
    MessageSeq sent;           // 0: a received message
    bool must_retain = false;  // the store of retained messages may not have it
  };
  struct Note {
    std::string_view kind() const { return message->routing_key(); }
    protocol::FieldTable fields() const { return protocol::FieldTable(message->body()); }

    MessageSeq marker;
    queue::MessageRef message;
  };
  // The seq of a sent message that exists only in SentCopies.
  static constexpr MessageSeq kNeverQueued{INT64_MAX};

  // Begins to load the markers.
  Ledger(SocketConnection& connection, const QueueId& queue);

  const QueueId& id() const { return id_; }
  // Returns true once all markers are loaded. Not for the middle of a queue's command.
  bool continue_loading();
  // The loaded notes, oldest first.
  std::vector<Note> take_notes() { return std::exchange(notes_, {}); }
  // Ends the loading. If a packet id appears twice in one direction, only the later marker counts.
  std::vector<Restored> take_restored();

  // The marker that was added last.
  MessageSeq last_marker() const;
  MessageSeq add_sent(std::uint16_t packet_id, MessageSeq message);
  MessageSeq add_note(std::string_view kind, std::string_view fields);
  // Whether a received message takes too much memory to stay a marker.
  static bool is_large(const queue::Message& message);
  // Replaces the marker of a received message by a small one, and returns that.
  // REQUIRES: the message is stored in all its queues.
  MessageSeq shrink(MessageSeq marker, std::uint16_t packet_id, bool must_retain);
  // Does nothing for 0.
  void remove(MessageSeq marker);
  // As when_session_stored(), and also waits for the removals so far.
  void when_stored(std::function<void()> then);

  // To be called before the connection writes.
  void flush();
  // The connection ends. The markers stay for the next one.
  void release();

 private:
  Taken deliver(const queue::Effect& delivery) override;
  SessionQueue stored() const { return {connection_.loop(), id_}; }
  // Returns 0 if the queue does not take it.
  MessageSeq add(const queue::MessageRef& marker);
  void settle(SettleKind kind, const std::vector<MessageSeq>& markers) const;

  SocketConnection& connection_;
  const QueueId id_;
  ConsumerId consumer_;
  bool is_loading_ = true;
  std::vector<Restored> restored_;
  std::vector<Restored> large_;  // loaded, and not replaced yet
  std::vector<Note> notes_;
  std::set<MessageSeq> held_;
  // Markers that were removed before the queue had delivered them, and who waits for those.
  std::set<MessageSeq> removed_early_;
  std::vector<std::function<void()>> waiting_;
};

}  // namespace leveret::server::mqtt
