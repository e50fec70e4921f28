#include <cstdint>
#include <utility>
#include <vector>

#include "server/core/clients/loop_connections.h"
#include "server/frontends/amqp/publisher.h"
#include "server/frontends/amqp/session.h"

// What a publisher learns of its messages: confirms, and the commit of a transaction.
namespace leveret::server {
namespace {

// After this long a client has noted what it has published.
constexpr std::int64_t kPublishNotedUs = 250;

}  // namespace

void Publisher::settle_publish(std::uint64_t tag, bool accepted) {
  session_.loop().assert_home();
  confirms_.settle(tag, accepted);
  mark_confirms();
}

void Publisher::mark_confirms() {
  session_.loop().assert_home();
  if (confirms_.has_replies() && !std::exchange(confirms_marked_, true)) {
    session_.channels().mark_confirms(channel_);
  }
}

bool Publisher::last_publish_is_noted() {
  const auto now = session_.loop().clock().now_us();
  if (std::exchange(last_publish_seen_, confirms_.last()) != confirms_.last()) {
    last_publish_seen_us_ = now;
  } else if (now - last_publish_seen_us_ >= kPublishNotedUs) {
    return true;
  }
  Loop& here = session_.loop();
  here.call_at(here.now() + 1, [to = channel_.address()](Loop& loop) {
    Channel* channel = find_channel(loop, to);
    if (channel != nullptr) channel->publisher().mark_confirms();
  });
  return false;
}

void Publisher::write_confirms(bool all) {
  session_.loop().assert_home();
  confirms_marked_ = false;
  if (!confirms_.has_replies()) return;
  if (!all) all = last_publish_is_noted();
  std::vector<Confirms::Reply> replies;
  confirms_.take_replies(&replies, all);
  incoming_.count_confirmed(confirms_.take_acked());
  for (const Confirms::Reply& reply : replies) {
    if (reply.nack) {
      session_.write(channel_.id(),
                     protocol::BasicNack{
                         .delivery_tag = reply.tag, .multiple = reply.multiple, .requeue = true});
    } else {
      session_.write(channel_.id(),
                     protocol::BasicAck{.delivery_tag = reply.tag, .multiple = reply.multiple});
    }
  }
}

Published Publisher::commit() {
  session_.loop().assert_home();
  return transaction_.commit(1, channel_.consumers(), [this](const queue::MessageRef& message) {
    return_unroutable(message);
  });
}

void Publisher::discard() {
  session_.loop().assert_home();
  transaction_.discard();
  message_.reset();
  incoming_.pass_on_counts();
}

void Publisher::report(ChannelState* state) {
  session_.loop().assert_home();
  incoming_.report(state);
  state->transactional = mode_ == Mode::kTransaction;
  state->unconfirmed = confirms_.unsettled();
  state->uncommitted = transaction_.size();
}

}  // namespace leveret::server
