#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "exchange/route_snapshot.h"
#include "exchange/router.h"
#include "protocol/amqp_error.h"
#include "protocol/properties.h"
#include "protocol/whole_publish.h"
#include "server/core/queues/message_history.h"
#include "server/core/queues/publishing.h"
#include "server/frontends/amqp/confirms.h"
#include "server/frontends/amqp/publish_memo.h"
#include "server/frontends/amqp/route_cache.h"
#include "server/frontends/amqp/session_state.h"

namespace leveret::server {

class Channel;
class Session;

// The publishing half of a channel: from basic.publish through checks and routes to the queues, and
// back as a confirm or a return. In a transaction it collects messages until commit().
//
// Home loop: its session's. Lifetime: a member of its channel.
class Publisher {
 public:
  Publisher(Session& session, Channel& channel) : session_(session), channel_(channel) {}

  enum class Mode : std::uint8_t { kPlain, kConfirm, kTransaction };
  Mode mode() const { return mode_; }
  void set_mode(Mode mode) {
    pass_on_counts();
    mode_ = mode;
  }
  // Fills in its part, and passes its counts on.
  void report(ChannelState* state);
  // Nothing is on its way or collected.
  bool is_quiet() const {
    return confirms_.unsettled() == 0 && !incoming_.message && mode_ != Mode::kTransaction;
  }

  // basic.publish was decoded; the content follows.
  void begin_publish(std::string_view exchange, std::string_view routing_key, bool mandatory);
  void on_content_header(const protocol::ContentHeader& header, bool complete);
  void on_content_body(std::string_view body, bool complete);
  // False: it has to go the general way, frame by frame.
  bool on_whole_publish(const protocol::WholePublish& publish);

  // Confirms and transactions: publisher_outcomes.cc.

  // One of the outcomes of the publish with this number has come.
  void settle_publish(std::uint64_t tag, bool accepted);
  // Has write_confirms() called at the end of the turn if there are any.
  void mark_confirms();
  // False: not that of the last publish, unless the client has had time to note that it has sent
  // it.
  void write_confirms(bool all = true);
  // Publishes what the transaction has collected; returns how many outcomes are still to come.
  std::uint32_t commit(bool* refused);
  // Drops what is collected, and a message that is half here.
  void discard();

 private:
  struct PendingPublish {
    queue::MessageRef message;
    std::vector<QueueId> queues;
    bool mandatory = false;
    bool replied = false;  // a direct reply, which has been handed out
    Histories histories;
    exchange::RouteSnapshotRef routes;
    // Names that the default exchange was given and that no queue had.
    std::vector<std::string> missing;
    bool duplicate = false;
  };
  // A publish whose content is coming in.
  struct Incoming {
    std::string exchange;
    std::string routing_key;
    // With Session::fixed_queue(), the two above lead to that queue, and the message keeps these.
    std::string kept_exchange, kept_routing_key;
    std::string properties;  // only if they had to be rewritten
    bool mandatory = false;
    queue::MessageRef message;
    std::optional<protocol::AmqpError> refusal;  // to be told when all of the content has come
    // CC and BCC keys of this message, if any.
    std::vector<std::string> extra_keys;
    bool require_all = false;
    bool to_control_queue = false;
    bool delayed = false;
    bool duplicate = false;       // for an x-message-deduplication exchange
    bool too_costly = false;      // its rules have exceeded the work limit
    std::uint64_t rule_work = 0;  // what they have spent
    std::string headers;
    Histories histories;  // that are to remember it
    // A message with the same properties would be treated the same.
    bool repeatable = true;
  };

  // Closes the channel or the connection for basic.publish.
  void fail(protocol::AmqpError error);
  void fail_for_disk(std::uint64_t body_size);
  bool lacks_disk_space(const queue::Message& message, const std::vector<QueueId>& queues) const;
  RouteVersions route_versions() const;
  std::optional<protocol::AmqpError> authorize_publish();
  void refuse_publish(protocol::AmqpError error, bool complete);
  std::optional<protocol::AmqpError> authorize_topic(std::string_view routing_key);
  std::optional<protocol::AmqpError> read_properties(std::string_view raw,
                                                     queue::Message::Parts* parts);
  std::optional<protocol::AmqpError> read_header_keys(protocol::FieldTable headers,
                                                      std::string* without_bcc, bool* rewrite);
  // Valid until the next call on this loop.
  // Also finds what incoming_ says about the route.
  const std::vector<QueueId>& find_route(const queue::Message& message);
  // Checks where a message would go when its delay is over. Empties *queues if it is not to wait.
  void probe_after_delay(exchange::RouteRequest request, std::vector<QueueId>* queues);
  void finish_publish();
  void refuse_too_costly();
  // `replied`: a requester has it.
  void route_publish(queue::MessageRef message, bool replied);
  void accept_publish(queue::MessageRef message, const std::vector<QueueId>& queues, bool replied);
  void hand_out(const queue::MessageRef& message, const std::vector<QueueId>& queues,
                bool duplicate = false);
  // Makes the outcome of a duplicate wait until its original is durable. Returns how many outcomes
  // are still to come.
  std::uint32_t await_original(std::uint64_t publish_seq, bool* refused);
  void remember_publish(const queue::Message& message, const std::vector<QueueId>& queues);
  void return_unroutable(const queue::MessageRef& message);
  void follow_route(const std::vector<QueueId>& queues);
  // Sends a reply to a requester's address, and goes on with route_publish().
  void direct_reply(queue::MessageRef message);
  // Gives the message to its queues; returns how many outcomes are still to come.
  std::uint32_t publish_to(const queue::MessageRef& message, std::uint64_t publish_seq,
                           const std::vector<QueueId>& queues, bool* refused);

  // Adds counts_ to those of the channel, the exchange and the loop.
  void pass_on_counts();
  // False: it is looked at again in a moment.
  bool last_publish_is_noted();
  // False: the transaction would take too much memory with this message, and 406 was sent.
  bool charge_transaction(const queue::Message& message, std::size_t queues);
  void note_missing(std::vector<std::string>* names) const;
  void find_queues_again(std::vector<PendingPublish>* publishes) const;

  Session& session_;
  Channel& channel_;
  Incoming incoming_;
  RouteCache route_cache_;
  PublishMemo memo_;
  // Since the exchange last changed or somebody asked, so that a message costs no look-up.
  Counts counts_;
  std::string counted_exchange_;
  Mode mode_ = Mode::kPlain;
  Confirms confirms_;
  bool confirms_marked_ = false;
  std::uint64_t last_publish_seen_ = 0;  // by write_confirms(false), since:
  std::int64_t last_publish_seen_us_ = 0;
  std::vector<PendingPublish> tx_publishes_;
  std::uint64_t tx_bytes_ = 0;  // memory that these take, roughly
};

}  // namespace leveret::server
