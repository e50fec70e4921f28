#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "protocol/amqp_error.h"
#include "protocol/properties.h"
#include "protocol/whole_publish.h"
#include "server/core/clients/connection_state.h"
#include "server/core/clients/publish/confirms.h"
#include "server/core/clients/publish/incoming_publish.h"
#include "server/core/clients/publish/publish_transaction.h"
#include "server/frontends/amqp/publish_memo.h"

namespace leveret::server {

class Channel;
class Session;

// The publishing half of a channel: from basic.publish through checks and routes to the queues, and
// back as a confirm or a return. In a transaction it collects messages until commit().
//
// Home loop: its session's. Lifetime: a member of its channel.
class Publisher {
 public:
  Publisher(Session& session, Channel& channel);

  enum class Mode : std::uint8_t { kPlain, kConfirm, kTransaction };
  Mode mode() const { return mode_; }
  void set_mode(Mode mode) {
    incoming_.set_confirming(mode == Mode::kConfirm);
    mode_ = mode;
  }
  // Fills in its part, and passes its counts on.
  void report(ChannelState* state);
  // Nothing is on its way or collected.
  bool is_quiet() const {
    return confirms_.unsettled() == 0 && !message_ && mode_ != Mode::kTransaction;
  }

  // basic.publish was decoded; the content follows.
  void begin_publish(std::string_view exchange, std::string_view routing_key, bool mandatory);
  void on_content_header(const protocol::ContentHeader& header, bool complete);
  void on_content_body(std::string_view body, bool complete);
  std::uint64_t incomplete_bytes() const { return message_ ? message_->body_size() : 0; }
  // In place of on_content_header(). The error is sent when the content is complete.
  void refuse_publish(protocol::AmqpError error, bool complete);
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
  // See PublishTransaction::commit().
  Published commit();
  PublishTransaction& transaction() { return transaction_; }
  // Drops what is collected, and a message that is half here.
  void discard();

 private:
  // Closes the channel or the connection for basic.publish.
  void fail(protocol::AmqpError error);
  void finish_publish();
  // Passes a repeated publish directly to the consumers of its queues, if all of these have an idle
  // no-ack consumer. Returns the queues that still need the message; valid until the next publish.
  const std::vector<QueueId>& relay_fan_out(const protocol::WholePublish& publish);
  void remember_publish(const RoutedPublish& publish);
  // Before and after a message is given to its queues. The number is 0 without confirms.
  std::uint64_t number_publish(const std::vector<QueueId>& queues);
  void await_outcomes(std::uint64_t tag, const Published& published);
  void return_unroutable(const queue::MessageRef& message);
  void follow_route(const std::vector<QueueId>& queues);
  // False: it is looked at again in a moment.
  bool last_publish_is_noted();

  Session& session_;
  Channel& channel_;
  IncomingPublish incoming_;
  queue::MessageRef message_;         // whose content is coming in
  ErrorResult refusal_;               // to be sent when all of the content has come
  std::vector<QueueId> not_relayed_;  // only reused, so that a publish does not allocate
  PublishMemo memo_;
  Mode mode_ = Mode::kPlain;
  Confirms confirms_;
  bool confirms_marked_ = false;
  std::uint64_t last_publish_seen_ = 0;  // by write_confirms(false), since:
  std::int64_t last_publish_seen_us_ = 0;
  PublishTransaction transaction_{incoming_};
};

}  // namespace leveret::server
